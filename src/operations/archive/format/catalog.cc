#include "operations/archive/format/catalog.h"

#include <algorithm>
#include <array>
#include <map>
#include <tuple>
#include <utility>

#include "base/hex.h"
#include "base/status.h"
#include "fmt/format.h"

namespace kvorum::archive {
namespace {

constexpr std::string_view kHead = "head";
constexpr std::string_view kLogFolder = "log/";
constexpr std::string_view kBaseFolder = "base/";
constexpr std::string_view kClusterPrefix = "cluster-";
constexpr std::string_view kTimelinePrefix = "timeline-";
constexpr size_t kDigits = 16;
constexpr size_t kShortDigits = 8;

bool TakePrefix(std::string_view* text, std::string_view prefix) {
  if (!text->starts_with(prefix)) return false;
  text->remove_prefix(prefix.size());
  return true;
}

/// Consumes "0123456789abcdef-…" from the start of `*text`: `N` hexadecimal numbers of `digits` digits each.
template <size_t N>
std::optional<std::array<uint64_t, N>> TakeNumbers(std::string_view* text, size_t digits = kDigits) {
  std::array<uint64_t, N> numbers{};
  for (size_t i = 0; i < N; ++i) {
    if ((i > 0 && !TakePrefix(text, "-")) || text->size() < digits) return std::nullopt;
    const std::optional<uint64_t> number = ParseHex(text->substr(0, digits));
    if (!number) return std::nullopt;
    numbers[i] = *number;
    text->remove_prefix(digits);
  }
  return numbers;
}

Position PositionOf(uint64_t index, uint64_t revision, uint64_t unix_ms) {
  return {
      .index = index, .revision = static_cast<int64_t>(revision), .unix_ms = static_cast<int64_t>(unix_ms)};
}

/// The parsed name of an object.
struct Name {
  enum class Kind : uint8_t { kHead, kPiece, kInfo, kPart, kLeftover };
  Kind kind = Kind::kHead;
  std::pair<ClusterId, TimelineId> timeline;
  uint64_t first = 0;  ///< of a piece
  Position at;         ///< the end of a piece, or the position of a base backup
};

/// Consumes the part of the name that follows the timeline's folder.
bool TakeObject(std::string_view* rest, Name& name) {
  if (TakePrefix(rest, kHead)) return true;
  if (TakePrefix(rest, kLogFolder)) {
    const auto [first, last, revision, unix_ms] = TakeNumbers<4>(rest).value_or(std::array<uint64_t, 4>{});
    name.kind = Name::Kind::kPiece;
    name.first = first;
    name.at = PositionOf(last, revision, unix_ms);
    return first != 0 && first <= last;
  }
  const auto numbers = TakePrefix(rest, kBaseFolder) ? TakeNumbers<3>(rest) : std::nullopt;
  if (!numbers) return false;
  name.at = PositionOf((*numbers)[0], (*numbers)[1], (*numbers)[2]);
  name.kind = TakePrefix(rest, "/info") ? Name::Kind::kInfo : Name::Kind::kPart;
  return name.kind == Name::Kind::kInfo || (TakePrefix(rest, "/part-") && TakeNumbers<1>(rest, kShortDigits));
}

/// Returns nullopt for a file that Kvorum did not write.
std::optional<Name> ParseName(std::string_view rest) {
  const auto cluster = TakePrefix(&rest, kClusterPrefix) ? TakeNumbers<1>(&rest) : std::nullopt;
  if (!cluster || !TakePrefix(&rest, "/")) return std::nullopt;
  Name name;
  name.timeline.first = ClusterId((*cluster)[0]);
  if (TakePrefix(&rest, kTimelinePrefix)) {
    const auto id = TakeNumbers<2>(&rest, kShortDigits);
    if (!id || (*id)[0] < 2 || !TakePrefix(&rest, "/")) return std::nullopt;
    name.timeline.second = {.number = static_cast<uint32_t>((*id)[0]),
                            .tag = static_cast<uint32_t>((*id)[1])};
  }
  if (!TakeObject(&rest, name)) return std::nullopt;
  if (rest.empty()) return name;
  name.kind = Name::Kind::kLeftover;
  return rest.starts_with('.') && rest.ends_with(kUnfinishedSuffix) ? std::optional(name) : std::nullopt;
}

/// Sorts objects into timelines.
class Sorter {
 public:
  void Add(const Target::Object& object) {
    const std::optional<Name> name = ParseName(object.name);
    if (!name) return;
    Found& found = timelines_[name->timeline];
    if (name->kind == Name::Kind::kHead) {
      found.catalog.has_head = true;
    } else if (name->kind == Name::Kind::kLeftover) {
      found.catalog.leftovers.push_back(object.name);
    } else if (name->kind == Name::Kind::kPiece) {
      found.catalog.log.push_back(
          {.first = name->first, .last = name->at, .name = object.name, .bytes = object.bytes});
    } else {
      const std::string folder = object.name.substr(0, object.name.rfind('/') + 1);
      Base& base = found.bases[folder];
      base.copy.at = name->at;
      base.copy.folder = folder;
      base.copy.bytes += object.bytes;
      if (name->kind == Name::Kind::kPart) ++base.copy.parts;
      if (name->kind == Name::Kind::kInfo) base.has_info = true;
    }
  }

  std::vector<Catalog> Finish() {
    std::vector<Catalog> catalogs;
    for (auto& [key, found] : timelines_) {
      Catalog& catalog = catalogs.emplace_back(std::move(found.catalog));
      std::tie(catalog.cluster, catalog.timeline) = key;
      for (auto& [folder, base] : found.bases)
        (base.has_info ? catalog.bases : catalog.unfinished).push_back(std::move(base.copy));
    }
    return catalogs;
  }

 private:
  struct Base {
    BaseBackup copy;
    bool has_info = false;
  };
  struct Found {
    Catalog catalog;
    std::map<std::string, Base> bases;
  };

  std::map<std::pair<ClusterId, TimelineId>, Found> timelines_;
};

absl::StatusOr<std::vector<Catalog>> List(Target& target, const std::vector<std::string>& prefixes) {
  Sorter sorter;
  for (const std::string& prefix : prefixes) {
    KVORUM_ASSIGN_OR_RETURN(const std::vector<Target::Object> objects, target.List(prefix));
    for (const Target::Object& object : objects) sorter.Add(object);
  }
  return sorter.Finish();
}

}  // namespace

std::string TimelineId::Name() const { return number == 1 ? "1" : fmt::format("{}-{:08x}", number, tag); }

std::string FolderOf(ClusterId cluster, TimelineId timeline) {
  const std::string below =
      timeline.number == 1 ? ""
                           : fmt::format("{}{:08x}-{:08x}/", kTimelinePrefix, timeline.number, timeline.tag);
  return fmt::format("{}{:016x}/{}", kClusterPrefix, cluster.value(), below);
}

std::string NameOfLog(const std::string& folder, uint64_t first, const Position& last) {
  return fmt::format("{}{}{:016x}-{:016x}-{:016x}-{:016x}", folder, kLogFolder, first, last.index,
                     last.revision, last.unix_ms);
}

std::string FolderOfBase(const std::string& folder, const Position& at) {
  return fmt::format("{}{}{:016x}-{:016x}-{:016x}/", folder, kBaseFolder, at.index, at.revision, at.unix_ms);
}

std::string PartName(const std::string& base_folder, uint32_t part) {
  return fmt::format("{}part-{:08}", base_folder, part);
}

bool IsArchiveObject(const std::string& name) { return ParseName(name).has_value(); }

bool IsFolder(const std::string& name) {
  const Position any{.index = 1};
  const std::string folder = name + "/";
  return IsArchiveObject(folder + std::string(kHead)) || IsArchiveObject(PartName(folder, 0)) ||
         IsArchiveObject(folder + NameOfLog("", 1, any).substr(kLogFolder.size())) ||
         IsArchiveObject(PartName(folder + FolderOfBase("", any).substr(kBaseFolder.size()), 0));
}

absl::StatusOr<std::vector<Catalog>> ReadCatalogs(Target& target, std::optional<ClusterId> cluster) {
  return List(target, {cluster ? FolderOf(*cluster) : std::string(kClusterPrefix)});
}

absl::StatusOr<Catalog> ReadCatalog(Target& target, ClusterId cluster, TimelineId timeline) {
  const std::string folder = FolderOf(cluster, timeline);
  // List in the same order as a full listing: the log up to a base backup is written before that backup.
  KVORUM_ASSIGN_OR_RETURN(std::vector<Catalog> found,
                          List(target, {folder + std::string(kBaseFolder), folder + std::string(kHead),
                                        folder + std::string(kLogFolder)}));
  return found.empty() ? Catalog{.cluster = cluster, .timeline = timeline} : std::move(found.front());
}

std::vector<Catalog> Existing(std::vector<Catalog> timelines) {
  std::erase_if(timelines, [](const Catalog& catalog) { return catalog.empty() && !catalog.has_head; });
  std::map<ClusterId, TimelineId> newest;
  for (const Catalog& catalog : timelines)
    newest[catalog.cluster] = std::max(newest[catalog.cluster], catalog.timeline);
  // Pruning removes the head first and the log last.
  std::erase_if(timelines, [&newest](const Catalog& catalog) {
    return !catalog.has_head && catalog.bases.empty() && catalog.timeline < newest[catalog.cluster];
  });
  return timelines;
}

absl::StatusOr<bool> WasPruned(Target& target, const Catalog& listed, uint64_t index) {
  KVORUM_ASSIGN_OR_RETURN(const Catalog now, ReadCatalog(target, listed.cluster, listed.timeline));
  return now.bases.empty() ? !now.has_head : now.bases.front().at.index > index;
}

uint64_t Catalog::bytes() const {
  uint64_t bytes = 0;
  for (const BaseBackup& base : bases) bytes += base.bytes;
  for (const BaseBackup& base : unfinished) bytes += base.bytes;
  for (const LogPiece& piece : log) bytes += piece.bytes;
  return bytes;
}

std::vector<LogPiece> Catalog::After(uint64_t index) const {
  std::vector<LogPiece> chain;
  const LogPiece* best = nullptr;
  for (const LogPiece& piece : log) {
    if (best != nullptr && piece.first > index + 1) {  // continue with the piece that reaches furthest
      chain.push_back(*best);
      index = best->last.index;
      best = nullptr;
    }
    if (piece.first > index + 1) return chain;
    if (piece.last.index > index && (best == nullptr || piece.last.index > best->last.index)) best = &piece;
  }
  if (best != nullptr) chain.push_back(*best);
  return chain;
}

std::vector<Catalog::RestorableRange> Catalog::RestorableRanges() const {
  std::vector<RestorableRange> ranges;
  for (const BaseBackup& base : bases) {
    if (!ranges.empty() && base.at.index <= ranges.back().to.index) continue;
    const std::vector<LogPiece> chain = After(base.at.index);
    ranges.push_back({.from = base.at, .to = chain.empty() ? base.at : chain.back().last});
  }
  return ranges;
}

Position Catalog::End() const { return bases.empty() ? Position() : RestorableRanges().back().to; }

uint64_t Catalog::LastIndex() const {
  uint64_t last = bases.empty() ? 0 : bases.back().at.index;
  for (const LogPiece& piece : log) last = std::max(last, piece.last.index);
  return last;
}

bool Catalog::Has(std::string_view name) const {
  return std::ranges::count(log, name, &LogPiece::name) +
             std::ranges::count(bases, name, &BaseBackup::folder) >
         0;
}

void Catalog::Erase(std::string_view name) {
  std::erase_if(log, [name](const LogPiece& piece) { return piece.name == name; });
  std::erase_if(bases, [name](const BaseBackup& base) { return base.folder == name; });
}

absl::StatusOr<std::optional<ClusterId>> FindCluster(Target& target) {
  KVORUM_ASSIGN_OR_RETURN(const std::vector<Catalog> catalogs, ReadCatalogs(target));
  const auto newest = std::ranges::max_element(catalogs, {}, [](const Catalog& catalog) {
    return catalog.bases.empty() ? 0 : std::max(catalog.bases.back().at.unix_ms, catalog.End().unix_ms);
  });
  return newest == catalogs.end() ? std::nullopt : std::optional(newest->cluster);
}

}  // namespace kvorum::archive
