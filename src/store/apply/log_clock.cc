#include "store/apply/log_clock.h"

#include <algorithm>
#include <string>
#include <utility>

#include "base/wire.h"

namespace kvorum::apply {
namespace {

/// The tag of field 9500, a varint. The stamp starts the entry, so user data cannot imitate one.
constexpr std::string_view kStampTag = "\xe0\xd1\x04";
/// The year 2262: nanoseconds cannot count further.
constexpr int64_t kLastSecond = INT64_MAX / 1'000'000'000 - 1;

}  // namespace

Bytes Stamped(const Bytes& data, int64_t unix_seconds) {
  std::string stamp(kStampTag);
  wire::AppendVarint(stamp, static_cast<uint64_t>(std::max<int64_t>(unix_seconds, 0)));
  return Bytes::Build(stamp.size() + data.size(),
                      [&](char* out) { data.view().copy(std::ranges::copy(stamp, out).out, data.size()); });
}

std::optional<int64_t> StampOf(std::string_view data) {
  if (!data.starts_with(kStampTag)) return std::nullopt;
  data.remove_prefix(kStampTag.size());
  uint64_t seconds = 0;
  if (!wire::TakeVarint(&data, &seconds) || seconds > uint64_t{kLastSecond}) return 0;
  return static_cast<int64_t>(seconds);
}

bool LogClock::Advance(raft::Term entry_term, raft::EntryType type, std::string_view data) {
  const bool begins_term = std::exchange(term, entry_term.value()) != entry_term.value();
  if (begins_term) unix_seconds = 0;
  const std::optional<int64_t> stamp = type == raft::EntryType::kNormal ? StampOf(data) : std::nullopt;
  if (stamp) unix_seconds = *stamp;
  return begins_term || stamp.has_value();
}

}  // namespace kvorum::apply
