#include "operations/archive/format/log_object.h"

#include <map>
#include <utility>

#include "base/check.h"
#include "base/status.h"
#include "base/wire.h"
#include "consensus/raft/codec.h"
#include "operations/archive/format/pack.h"
#include "operations/archive/format/redaction.h"
#include "proto/archive.pb.h"
#include "store/apply/log_clock.h"

namespace kvorum::archive {
namespace {

/// Copies the chunk only if an entry has a credential.
std::shared_ptr<const LogChunk> WithoutCredentials(std::shared_ptr<const LogChunk> chunk) {
  std::map<uint64_t, std::string> redacted;  // by index
  uint64_t index = chunk->first;
  chunk->ForEach(chunk->last, [&](raft::EntryType type, raft::Term /*term*/, std::string_view data) {
    if (std::optional<std::string> clean = Redacted(type, data)) redacted[index] = *std::move(clean);
    ++index;
  });
  if (redacted.empty()) return chunk;
  auto copy = std::make_shared<LogChunk>();
  index = chunk->first;
  chunk->ForEach(chunk->last, [&](raft::EntryType type, raft::Term term, std::string_view data) {
    raft::Entry entry;
    entry.type = type;
    entry.term = term;
    entry.index = raft::Index(index++);
    const auto clean = redacted.find(entry.index.value());
    if (!data.empty()) entry.data = Bytes::Copy(clean == redacted.end() ? data : clean->second);
    copy->Append(entry);
  });
  return copy;
}

}  // namespace

Link LogPart::LinkAt(uint64_t index) const {
  const uint64_t before = entries.front().index.value() - 1;
  Chain chain(previous.value_or(Link{.index = before}));
  chain.Add(std::span(entries).first(index - before));
  return chain.link();
}

void LogChunk::Append(const raft::Entry& entry) {
  KVORUM_CHECK(first == 0 || entry.index.value() == last + 1, "entry {} after {}", entry.index, last);
  if (first == 0) first = entry.index.value();
  last = entry.index.value();
  wire::AppendVarint(encoded, wire::Tag(1, wire::Type::kLength));
  wire::AppendVarint(encoded, raft::EncodedSize(entry));
  raft::AppendEncoded(encoded, entry);
}

bool LogChunk::IsFull() const { return encoded.size() >= kCodecBlockBytes; }

void LogChunk::DropTo(uint64_t index) {
  KVORUM_CHECK(index < last, "dropping up to {} empties a chunk that ends at {}", index, last);
  wire::Reader reader(encoded);
  for (wire::Field field; first <= index && reader.Next(&field);) ++first;
  encoded.erase(0, encoded.size() - reader.rest().size());
}

void LogChunk::ForEach(uint64_t index,
                       absl::FunctionRef<void(raft::EntryType, raft::Term, std::string_view)> visit) const {
  wire::Reader entries(encoded);
  wire::Field entry;
  for (uint64_t at = first; at <= index && entries.Next(&entry); ++at) {
    // Decode the fields here, because raft::DecodeEntry would copy the data.
    auto type = raft::EntryType::kNormal;
    raft::Term term;
    std::string_view data;
    wire::Reader fields(entry.bytes);
    for (wire::Field field; fields.Next(&field);) {
      if (field.number == 1) type = static_cast<raft::EntryType>(field.varint);
      if (field.number == 2) term = raft::Term(field.varint);
      if (field.number == 4) data = field.bytes;
    }
    visit(type, term, data);
  }
}

Chunks ToChunks(std::span<const raft::Entry> entries) {
  Chunks chunks;
  std::shared_ptr<LogChunk> chunk;
  for (const raft::Entry& entry : entries) {
    if (chunk == nullptr || chunk->IsFull()) {
      chunk = std::make_shared<LogChunk>();
      chunks.push_back(chunk);
    }
    chunk->Append(entry);
  }
  return chunks;
}

EncodedLog Continue(Tip* tip, Chunks chunks, int64_t revision) {
  KVORUM_CHECK(!chunks.empty() && chunks.front()->first == tip->link.index + 1, "no entry follows");
  for (std::shared_ptr<const LogChunk>& chunk : chunks) chunk = WithoutCredentials(std::move(chunk));
  EncodedLog log{.chunks = std::move(chunks), .marks = {}, .previous = tip->link};
  Chain chain(tip->link);
  Position at = tip->at;
  for (const std::shared_ptr<const LogChunk>& chunk : log.chunks) {
    chunk->ForEach(chunk->last, [&](raft::EntryType type, raft::Term term, std::string_view data) {
      chain.Add(type, term, data);
      ++at.index;
      // The other entries change nothing that is restored, and keep the time of the request before them.
      if (apply::IsRequest(type, data)) at.unix_ms = chain.unix_seconds() * 1000;
      if (log.marks.empty() || log.marks.back().unix_ms != at.unix_ms) log.marks.emplace_back();
      log.marks.back() = at;
    });
  }
  log.marks.back().revision = revision;
  *tip = {.link = chain.link(), .at = log.marks.back()};
  return log;
}

kvorumpb::Mark MessageOf(const Position& at) {
  kvorumpb::Mark mark;
  mark.set_index(at.index);
  mark.set_unix_ms(at.unix_ms);
  mark.set_revision(at.revision);
  return mark;
}

Position PositionOf(const kvorumpb::Mark& mark) {
  return {.index = mark.index(), .revision = mark.revision(), .unix_ms = mark.unix_ms()};
}

std::string EncodeLog(ClusterId cluster, const EncodedLog& log, Codec codec) {
  KVORUM_CHECK(!log.chunks.empty() && !log.marks.empty(), "nothing to archive");
  // DecodeLog would reject such an object, long after the WAL has lost its entries.
  uint64_t end = log.previous ? log.previous->index : log.chunks.front()->first - 1;
  for (const auto& chunk : log.chunks) {
    KVORUM_CHECK(chunk->first == end + 1, "entry {} after {}", chunk->first, end);
    end = chunk->last;
  }
  KVORUM_CHECK(log.marks.back().index == end, "the marks end at {}, not at {}", log.marks.back().index, end);
  kvorumpb::LogHead head;
  head.set_cluster(cluster.value());
  head.set_first(log.chunks.front()->first);
  head.set_last(log.chunks.back()->last);
  for (const Position& at : log.marks) *head.add_marks() = MessageOf(at);
  if (log.previous) *head.mutable_previous() = MessageOf(*log.previous);
  size_t bytes = 0;
  for (const auto& chunk : log.chunks) bytes += chunk->encoded.size();
  Packer packer(head.SerializeAsString(), bytes, codec);
  for (const auto& chunk : log.chunks) packer.Append(chunk->encoded);
  return packer.Finish();
}

absl::StatusOr<LogPart> DecodeLog(ClusterId cluster, std::string_view object) {
  KVORUM_ASSIGN_OR_RETURN(const Unpacked unpacked, Unpack(object));
  kvorumpb::LogHead head;
  if (!head.ParseFromString(unpacked.head))
    return absl::DataLossError("the header of an archived log piece is malformed");
  if (ClusterId(head.cluster()) != cluster)
    return absl::DataLossError("an archived log piece belongs to another cluster");
  LogPart part;
  for (const kvorumpb::Mark& mark : head.marks()) part.marks.push_back(PositionOf(mark));
  if (head.has_previous()) part.previous = LinkOf(head.previous());
  wire::Reader reader(unpacked.body);
  uint64_t next = head.first();
  for (wire::Field field; reader.Next(&field); ++next) {
    KVORUM_ASSIGN_OR_RETURN(raft::Entry entry, raft::DecodeEntry(field.bytes));
    if (entry.index.value() != next) return absl::DataLossError("an archived log piece has a gap");
    part.entries.push_back(std::move(entry));
  }
  if (!reader.ok() || part.entries.empty() || next != head.last() + 1 || part.marks.empty() ||
      part.marks.back().index != head.last() || head.first() == 0 ||
      (part.previous && part.previous->index + 1 != head.first())) {
    return absl::DataLossError("the content of an archived log piece does not match its header");
  }
  return part;
}

absl::StatusOr<LogPart> DecodeLog(ClusterId cluster, const LogPiece& piece, std::string_view object) {
  KVORUM_ASSIGN_OR_RETURN(LogPart part, DecodeLog(cluster, object));
  if (part.entries.front().index.value() != piece.first ||
      part.entries.back().index.value() != piece.last.index)
    return absl::DataLossError("the content of an archived log piece does not match its name");
  return part;
}

}  // namespace kvorum::archive
