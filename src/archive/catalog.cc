#include "archive/catalog.h"

#include <algorithm>
#include <array>
#include <charconv>
#include <map>
#include <optional>
#include <set>
#include <utility>

#include "base/status.h"
#include "fmt/format.h"

namespace kvorum::archive {
namespace {

constexpr std::string_view kLogFolder = "log/";
constexpr std::string_view kBaseFolder = "base/";
constexpr std::string_view kClusterPrefix = "cluster-";
constexpr size_t kDigits = 16;

/// The numbers of "0123456789abcdef-…", `N` of them.
template <size_t N>
std::optional<std::array<uint64_t, N>> ParseNumbers(std::string_view text) {
  if (text.size() != N * (kDigits + 1) - 1) return std::nullopt;
  std::array<uint64_t, N> numbers{};
  for (size_t i = 0; i < N; ++i) {
    const char* begin = text.data() + i * (kDigits + 1);
    const char* end = begin + kDigits;
    if (std::from_chars(begin, end, numbers[i], 16).ptr != end || (i + 1 < N && *end != '-'))
      return std::nullopt;
  }
  return numbers;
}

}  // namespace

std::string FolderOf(ClusterId cluster) { return fmt::format("{}{:016x}/", kClusterPrefix, cluster.value()); }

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

absl::StatusOr<std::vector<std::string>> ListClusters(Target& target) {
  KVORUM_ASSIGN_OR_RETURN(const std::vector<Target::Object> objects,
                          target.List(std::string(kClusterPrefix)));
  std::set<std::string> folders;
  for (const Target::Object& object : objects)
    folders.insert(object.name.substr(0, object.name.find('/') + 1));
  return std::vector<std::string>(folders.begin(), folders.end());
}

absl::StatusOr<Catalog> ReadCatalog(Target& target, const std::string& cluster_folder) {
  Catalog catalog;
  const std::string logs = cluster_folder + std::string(kLogFolder);
  KVORUM_ASSIGN_OR_RETURN(const std::vector<Target::Object> pieces, target.List(logs));
  for (const Target::Object& object : pieces) {
    const auto numbers = ParseNumbers<4>(std::string_view(object.name).substr(logs.size()));
    if (!numbers || (*numbers)[0] > (*numbers)[1]) continue;  // somebody else's file
    catalog.log.push_back({.first = (*numbers)[0],
                           .last = {.index = (*numbers)[1],
                                    .revision = static_cast<int64_t>((*numbers)[2]),
                                    .unix_ms = static_cast<int64_t>((*numbers)[3])},
                           .name = object.name,
                           .bytes = object.bytes});
  }
  const std::string bases = cluster_folder + std::string(kBaseFolder);
  KVORUM_ASSIGN_OR_RETURN(const std::vector<Target::Object> parts, target.List(bases));
  std::map<std::string, BaseCopy> found;
  std::set<std::string> complete;
  for (const Target::Object& object : parts) {
    const size_t slash = object.name.find('/', bases.size());
    if (slash == std::string::npos) continue;
    const auto numbers =
        ParseNumbers<3>(std::string_view(object.name).substr(bases.size(), slash - bases.size()));
    if (!numbers) continue;
    const std::string folder = object.name.substr(0, slash + 1);
    BaseCopy& base = found[folder];
    base.folder = folder;
    base.bytes += object.bytes;
    base.at = {.index = (*numbers)[0],
               .revision = static_cast<int64_t>((*numbers)[1]),
               .unix_ms = static_cast<int64_t>((*numbers)[2])};
    if (object.name == folder + "info") complete.insert(folder);
  }
  for (const auto& [folder, base] : found)
    (complete.contains(folder) ? catalog.bases : catalog.unfinished).push_back(base);
  std::ranges::sort(catalog.bases, {}, [](const BaseCopy& base) { return base.at.index; });
  return catalog;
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

Position Catalog::End() const {
  if (bases.empty()) return {};
  const std::vector<LogPiece> chain = After(bases.back().at.index);
  return chain.empty() ? bases.back().at : chain.back().last;
}

}  // namespace kvorum::archive
