#include "operations/archive/format/link.h"

#include <utility>

#include "base/crc32c.h"
#include "fmt/format.h"
#include "operations/archive/format/redaction.h"
#include "store/apply/log_clock.h"

namespace kvorum::archive {
namespace {

uint32_t Digest(uint32_t before, raft::EntryType type, uint64_t term, std::string_view data) {
  return Crc32c(Crc32c(before, fmt::format("{} {} ", static_cast<int>(type), term)), data);
}

}  // namespace

Link LinkOf(const kvorumpb::LogLink& message) {
  return {.index = message.index(),
          .term = message.term(),
          .witness = message.witness(),
          .digest = message.digest(),
          .unix_seconds = message.unix_seconds()};
}

kvorumpb::LogLink MessageOf(const Link& link) {
  kvorumpb::LogLink message;
  message.set_index(link.index);
  message.set_term(link.term);
  message.set_witness(link.witness);
  message.set_digest(link.digest);
  message.set_unix_seconds(link.unix_seconds);
  return message;
}

HistoryMatch Compare(const Link& a, const Link& b) {
  if (a.term != 0 && b.term != 0 && a.term != b.term) return HistoryMatch::kDifferent;
  if (a.witness == 0 || b.witness == 0) return HistoryMatch::kUnknown;
  const bool has_same_digest =
      a.digest == b.digest || a.unredacted_digest == b.digest || b.unredacted_digest == a.digest;
  return a.witness == b.witness && has_same_digest ? HistoryMatch::kSame : HistoryMatch::kDifferent;
}

void Chain::Add(raft::EntryType type, raft::Term term, std::string_view data) {
  if (apply::IsRequest(type, data)) {
    witness_ = data;
    link_.witness = link_.index + 1;
  } else if (link().witness != 0) {
    link_.digest = Digest(link_.digest, type, term.value(), data);
    if (link_.unredacted_digest)
      link_.unredacted_digest = Digest(*link_.unredacted_digest, type, term.value(), data);
  }
  apply::LogClock clock{.term = link_.term, .unix_seconds = link_.unix_seconds};
  clock.Advance(term, type, data);
  ++link_.index;
  link_.term = clock.term;
  link_.unix_seconds = clock.unix_seconds;
}

void Chain::Add(std::span<const raft::Entry> entries) {
  for (const raft::Entry& entry : entries) Add(entry.type, entry.term, entry.data.view());
  link();
}

const Link& Chain::link() {
  if (witness_.empty()) return link_;
  const std::optional<std::string> redacted = Redacted(raft::EntryType::kNormal, witness_);
  const uint32_t original = Digest(0, raft::EntryType::kNormal, link_.term, std::exchange(witness_, {}));
  link_.digest = redacted ? Digest(0, raft::EntryType::kNormal, link_.term, *redacted) : original;
  link_.unredacted_digest = link_.digest == original ? std::nullopt : std::optional(original);
  return link_;
}

}  // namespace kvorum::archive
