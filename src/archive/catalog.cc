#include "archive/catalog.h"

#include <algorithm>
#include <array>
#include <map>
#include <utility>

#include "base/hex.h"
#include "base/status.h"
#include "fmt/format.h"

namespace kvorum::archive {
namespace {

constexpr std::string_view kLogFolder = "log/";
constexpr std::string_view kBaseFolder = "base/";
constexpr std::string_view kClusterPrefix = "cluster-";
constexpr std::string_view kTimelinePrefix = "timeline-";
constexpr size_t kDigits = 16;
constexpr size_t kTimelineDigits = 8;

bool TakePrefix(std::string_view* text, std::string_view prefix) {
  if (!text->starts_with(prefix)) return false;
  text->remove_prefix(prefix.size());
  return true;
}

/// Takes "0123456789abcdef-…" off the front: `N` numbers of so many digits.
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

/// Sorts objects into timelines. It passes over the files of others.
class Sorter {
 public:
  void Add(const Target::Object& object) {
    std::string_view rest = object.name;
    const auto cluster = TakePrefix(&rest, kClusterPrefix) ? TakeNumbers<1>(&rest) : std::nullopt;
    if (!cluster || !TakePrefix(&rest, "/")) return;
    Key key{ClusterId((*cluster)[0]), {}};
    if (TakePrefix(&rest, kTimelinePrefix)) {
      const auto id = TakeNumbers<2>(&rest, kTimelineDigits);
      if (!id || (*id)[0] < 2 || !TakePrefix(&rest, "/")) return;
      key.second = {.number = static_cast<uint32_t>((*id)[0]), .tag = static_cast<uint32_t>((*id)[1])};
    }
    if (TakePrefix(&rest, kLogFolder)) return AddPiece(key, object, rest);
    if (TakePrefix(&rest, kBaseFolder)) AddOfBase(key, object, rest);
  }

  std::vector<Catalog> Finish() {
    std::vector<Catalog> catalogs;
    for (auto& [key, found] : timelines_) {
      Catalog catalog{.cluster = key.first, .timeline = key.second, .log = std::move(found.log)};
      for (auto& [folder, base] : found.bases)
        (base.has_info ? catalog.bases : catalog.unfinished).push_back(std::move(base.copy));
      catalogs.push_back(std::move(catalog));
    }
    return catalogs;
  }

 private:
  using Key = std::pair<ClusterId, TimelineId>;
  struct Base {
    BaseCopy copy;
    bool has_info = false;
  };
  struct Found {
    std::vector<LogPiece> log;
    std::map<std::string, Base> bases;
  };

  void AddPiece(const Key& key, const Target::Object& object, std::string_view rest) {
    const auto numbers = TakeNumbers<4>(&rest);
    if (!numbers || !rest.empty()) return;
    const auto [first, last, revision, unix_ms] = *numbers;
    if (first == 0 || first > last) return;
    timelines_[key].log.push_back({.first = first,
                                   .last = PositionOf(last, revision, unix_ms),
                                   .name = object.name,
                                   .bytes = object.bytes});
  }

  void AddOfBase(const Key& key, const Target::Object& object, std::string_view rest) {
    const auto numbers = TakeNumbers<3>(&rest);
    if (!numbers || !TakePrefix(&rest, "/")) return;
    const std::string folder = object.name.substr(0, object.name.size() - rest.size());
    Base& base = timelines_[key].bases[folder];
    base.copy.at = PositionOf((*numbers)[0], (*numbers)[1], (*numbers)[2]);
    base.copy.folder = folder;
    base.copy.bytes += object.bytes;
    if (rest.starts_with("part-")) ++base.copy.parts;
    if (rest == "info") base.has_info = true;
  }

  std::map<Key, Found> timelines_;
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

absl::StatusOr<std::vector<Catalog>> ReadCatalogs(Target& target, std::optional<ClusterId> cluster) {
  return List(target, {cluster ? FolderOf(*cluster) : std::string(kClusterPrefix)});
}

absl::StatusOr<Catalog> ReadCatalog(Target& target, ClusterId cluster, TimelineId timeline) {
  const std::string folder = FolderOf(cluster, timeline);
  // In this order, as a listing of everything has it: the log up to a base copy is written before the copy.
  KVORUM_ASSIGN_OR_RETURN(std::vector<Catalog> found, List(target, {folder + std::string(kBaseFolder),
                                                                    folder + std::string(kLogFolder)}));
  return found.empty() ? Catalog{.cluster = cluster, .timeline = timeline} : std::move(found.front());
}

uint64_t Catalog::bytes() const {
  uint64_t bytes = 0;
  for (const BaseCopy& base : bases) bytes += base.bytes;
  for (const BaseCopy& base : unfinished) bytes += base.bytes;
  for (const LogPiece& piece : log) bytes += piece.bytes;
  return bytes;
}

std::vector<LogPiece> Catalog::After(uint64_t index) const {
  std::vector<LogPiece> chain;
  const LogPiece* best = nullptr;
  for (const LogPiece& piece : log) {
    if (best != nullptr && piece.first > index + 1) {  // the one that reaches furthest goes on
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

std::vector<Catalog::Stretch> Catalog::Stretches() const {
  std::vector<Stretch> stretches;
  for (const BaseCopy& base : bases) {
    if (!stretches.empty() && base.at.index <= stretches.back().to.index) continue;
    const std::vector<LogPiece> chain = After(base.at.index);
    stretches.push_back({.from = base.at, .to = chain.empty() ? base.at : chain.back().last});
  }
  return stretches;
}

Position Catalog::End() const { return bases.empty() ? Position() : Stretches().back().to; }

uint64_t Catalog::LastIndex() const {
  uint64_t last = bases.empty() ? 0 : bases.back().at.index;
  for (const LogPiece& piece : log) last = std::max(last, piece.last.index);
  return last;
}

bool Catalog::Has(std::string_view name) const {
  return std::ranges::count(log, name, &LogPiece::name) + std::ranges::count(bases, name, &BaseCopy::folder) >
         0;
}

void Catalog::Erase(std::string_view name) {
  std::erase_if(log, [name](const LogPiece& piece) { return piece.name == name; });
  std::erase_if(bases, [name](const BaseCopy& base) { return base.folder == name; });
}

absl::StatusOr<std::optional<ClusterId>> FindCluster(Target& target) {
  KVORUM_ASSIGN_OR_RETURN(const std::vector<Catalog> catalogs, ReadCatalogs(target));
  return catalogs.empty() ? std::nullopt : std::optional(catalogs.front().cluster);
}

}  // namespace kvorum::archive
