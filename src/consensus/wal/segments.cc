#include "consensus/wal/segments.h"

#include <algorithm>

#include "base/damaged_files.h"
#include "base/hex.h"
#include "base/status.h"
#include "consensus/wal/wal.h"
#include "fmt/format.h"

namespace kvorum::wal {
namespace {

constexpr std::string_view kSuffix = ".wal";
constexpr size_t kNumberDigits = 16;

}  // namespace

std::string SegmentName(uint64_t sequence, raft::Index index) {
  return fmt::format("{:016x}-{:016x}{}", sequence, index.value(), kSuffix);
}

std::optional<Segment> ParseSegmentName(std::string_view name) {
  if (name.size() != 2 * kNumberDigits + 1 + kSuffix.size() || !name.ends_with(kSuffix) ||
      name[kNumberDigits] != '-') {
    return std::nullopt;
  }
  const std::optional<uint64_t> sequence = ParseHex(name.substr(0, kNumberDigits));
  const std::optional<uint64_t> index = ParseHex(name.substr(kNumberDigits + 1, kNumberDigits));
  if (!sequence || !index) return std::nullopt;
  return Segment{.sequence = *sequence, .index = raft::Index(*index), .name = std::string(name)};
}

bool IsOwnFile(std::string_view name) {
  constexpr std::string_view kBrokenSuffix = ".broken";
  if (name.ends_with(kBrokenSuffix))
    return ParseSegmentName(name.substr(0, name.size() - kBrokenSuffix.size())).has_value();
  // Releases up to 0.3 made the first segment in the directory "new.tmp".
  return ParseSegmentName(name) || name == "0.tmp" || name == "1.tmp" || name == "new.tmp";
}

std::string PathOf(const std::string& directory, std::string_view name) {
  return fmt::format("{}/{}", directory, name);
}

absl::StatusOr<std::vector<Segment>> ListSegments(Env& env, const std::string& directory, Logger& logger) {
  KVORUM_ASSIGN_OR_RETURN(const std::vector<std::string> names, env.ListDirectory(directory));
  std::vector<Segment> segments;
  for (const std::string& name : names) {
    if (std::optional<Segment> segment = ParseSegmentName(name)) {
      segments.push_back(*std::move(segment));
    } else if (name != kDamagedDirectory && !name.ends_with(".tmp") && !name.ends_with(".broken")) {
      KVORUM_LOG(logger, kWarn, "ignored file in WAL directory", {"path", name});
    }
  }
  if (segments.empty()) return absl::NotFoundError(fmt::format("wal: file not found: in {}", directory));
  return segments;
}

absl::StatusOr<std::vector<Segment>> SelectSegments(std::vector<Segment> segments, raft::Index index) {
  auto first = std::find_if(segments.rbegin(), segments.rend(),
                            [&](const Segment& segment) { return segment.index <= index; });
  if (first == segments.rend()) {
    return absl::NotFoundError(
        fmt::format("wal: file not found which matches the snapshot index '{}'", index));
  }
  segments.erase(segments.begin(), std::prev(first.base()));
  for (size_t i = 1; i < segments.size(); ++i) {
    if (segments[i].sequence != segments[i - 1].sequence + 1) {
      return absl::DataLossError(fmt::format(
          "wal: file sequence numbers (starting from {}) do not increase continuously: {} after {}",
          segments[0].sequence, segments[i].name, segments[i - 1].name));
    }
  }
  return segments;
}

absl::StatusOr<bool> Exists(Env& env, const std::string& directory) {
  const auto names = env.ListDirectory(directory);
  if (!names.ok() && !absl::IsNotFound(names.status())) return names.status();
  return names.ok() && std::any_of(names->begin(), names->end(), [](const std::string& name) {
           return ParseSegmentName(name).has_value();
         });
}

absl::StatusOr<std::vector<std::string>> Purge(Env& env, const std::string& directory, size_t keep) {
  std::vector<std::string> removed;
  if (keep == 0) return removed;
  KVORUM_ASSIGN_OR_RETURN(const std::vector<Segment> segments, ListSegments(env, directory, NullLogger()));
  for (size_t i = 0; i + keep < segments.size(); ++i) {
    const std::string path = PathOf(directory, segments[i].name);
    // Held until the file is gone, so that nobody begins to read it meanwhile.
    const auto lock = env.LockFile(path);
    if (absl::IsUnavailable(lock.status())) break;
    KVORUM_RETURN_IF_ERROR(lock.status());
    KVORUM_RETURN_IF_ERROR(env.RemoveFile(path));
    // With a long backlog, space matters more than the latency of writes.
    constexpr size_t kShortBacklog = 8;
    if (segments.size() - keep - i <= kShortBacklog) (*lock)->FreeRemovedFile();
    removed.push_back(segments[i].name);
  }
  return removed;
}

}  // namespace kvorum::wal
