#include "bootstrap/notes.h"

#include <algorithm>

#include "absl/functional/function_ref.h"
#include "base/crc32c.h"
#include "base/status.h"
#include "base/wire.h"

namespace kvorum::bootstrap {
namespace {

constexpr const char* kIdentityName = "/identity";
constexpr const char* kPeersName = "/peers";
constexpr const char* kRepairName = "/repair";
constexpr const char* kOriginName = "/origin";

enum FileField : uint8_t { kChecksum = 1, kData };
enum IdentityField : uint8_t {
  kOwnStage = 1,
  kOwnId,
  kOwnCluster,
  kOwnUrl,
  kBirthmark,
  kPromise,
  kMember,
  kOwesRestore
};
enum PeersField : uint8_t { kPeersCluster = 1, kPeersId, kPeer };
enum PeerField : uint8_t { kPeerId = 1, kUrl, kVotes, kMark, kRepairs };
enum RepairField : uint8_t {
  kStage = 1,
  kCause,
  kCount,
  kSeconds,
  kReason,
  kInterrupts,
  kCluster,
  kId,
  kTerm,
  kFloorTerm,
  kFloorIndex,
};

bool ForEachField(std::string_view message, absl::FunctionRef<void(const wire::Field&)> take) {
  wire::Reader reader(message);
  for (wire::Field field; reader.Next(&field);) take(field);
  return reader.ok();
}

std::string Seal(std::string_view data) {
  std::string content;
  wire::AppendUint(content, kChecksum, Crc32c(0, data));
  wire::AppendBytes(content, kData, data);
  return content;
}

std::optional<std::string_view> Unseal(std::string_view content) {
  std::string_view data;
  ForEachField(content, [&data](const wire::Field& field) {
    if (field.number == kData) data = field.bytes;
  });
  return Seal(data) == content ? std::optional(data) : std::nullopt;
}

absl::Status Replace(Env& env, const std::string& path, std::string_view content) {
  KVORUM_ASSIGN_OR_RETURN(const auto file, env.OpenForWriting(path + ".tmp", Env::Create::kTruncate));
  KVORUM_RETURN_IF_ERROR(file->Append(content));
  KVORUM_RETURN_IF_ERROR(file->Sync());
  KVORUM_RETURN_IF_ERROR(env.Rename(path + ".tmp", path));
  return env.SyncDirectory(ParentDirectory(path));
}

}  // namespace

std::string EncodeNote(const IdentityNote& note) {
  std::string data;
  wire::AppendUint(data, kOwnStage, static_cast<uint64_t>(note.stage));
  wire::AppendUint(data, kOwnId, note.id.value());
  wire::AppendUint(data, kOwnCluster, note.cluster.value());
  for (const std::string& url : note.peer_urls) wire::AppendBytes(data, kOwnUrl, url);
  wire::AppendUint(data, kBirthmark, note.birthmark);
  wire::AppendUint(data, kPromise, note.promise.value());
  for (const cluster::Member& member : note.members)
    wire::AppendBytes(data, kMember, cluster::ToJson(member));
  if (note.owes_restore) wire::AppendUint(data, kOwesRestore, 1);
  return Seal(data);
}

std::optional<IdentityNote> DecodeIdentityNote(std::string_view content) {
  IdentityNote note;
  bool is_sound = true;
  const auto take = [&](const wire::Field& field) {
    if (field.number == kOwnStage) {
      is_sound = is_sound && field.varint <= static_cast<uint64_t>(IdentityNote::Stage::kLeaving);
      note.stage = static_cast<IdentityNote::Stage>(field.varint);
    }
    if (field.number == kOwnId) note.id = MemberId(field.varint);
    if (field.number == kOwnCluster) note.cluster = ClusterId(field.varint);
    if (field.number == kOwnUrl) note.peer_urls.emplace_back(field.bytes);
    if (field.number == kBirthmark) note.birthmark = field.varint;
    if (field.number == kPromise) note.promise = ClusterId(field.varint);
    if (field.number == kOwesRestore) note.owes_restore = field.varint != 0;
    if (field.number != kMember) return;
    note.members.push_back(cluster::MemberFromJson(field.bytes).value_or(cluster::Member()));
    is_sound = is_sound && note.members.back().id != MemberId(0);
  };
  const std::optional<std::string_view> data = Unseal(content);
  return data && ForEachField(*data, take) && is_sound ? std::optional(note) : std::nullopt;
}

std::string EncodeNote(const PeerNote& note) {
  std::string data;
  wire::AppendUint(data, kPeersCluster, note.cluster.value());
  wire::AppendUint(data, kPeersId, note.id.value());
  for (const auto& [id, peer] : note.others) {
    std::string one;
    wire::AppendUint(one, kPeerId, id.value());
    for (const std::string& url : peer.urls) wire::AppendBytes(one, kUrl, url);
    wire::AppendUint(one, kVotes, peer.votes ? 1 : 0);
    wire::AppendUint(one, kMark, peer.mark);
    wire::AppendUint(one, kRepairs, peer.repairs);
    wire::AppendBytes(data, kPeer, one);
  }
  return Seal(data);
}

std::optional<PeerNote> DecodePeerNote(std::string_view content) {
  PeerNote note;
  const auto take = [&note](const wire::Field& field) {
    if (field.number == kPeersCluster) note.cluster = ClusterId(field.varint);
    if (field.number == kPeersId) note.id = MemberId(field.varint);
    if (field.number != kPeer) return;
    MemberId id;
    PeerNote::Peer peer;
    ForEachField(field.bytes, [&](const wire::Field& part) {
      if (part.number == kPeerId) id = MemberId(part.varint);
      if (part.number == kUrl) peer.urls.emplace_back(part.bytes);
      if (part.number == kVotes) peer.votes = part.varint != 0;
      if (part.number == kRepairs) peer.repairs = part.varint;
      if (part.number == kMark) peer.mark = part.varint;
    });
    note.others[id] = std::move(peer);
  };
  const std::optional<std::string_view> data = Unseal(content);
  return data && ForEachField(*data, take) ? std::optional(note) : std::nullopt;
}

std::string EncodeNote(const RepairNote& note) {
  std::string data;
  wire::AppendUint(data, kStage, static_cast<uint64_t>(note.stage));
  wire::AppendUint(data, kCause, static_cast<uint64_t>(note.cause));
  wire::AppendUint(data, kCount, note.repair.count);
  wire::AppendUint(data, kSeconds,
                   static_cast<uint64_t>(note.repair.time.time_since_epoch() / std::chrono::seconds(1)));
  wire::AppendBytes(data, kReason, note.repair.reason);
  wire::AppendUint(data, kInterrupts, note.interrupts ? 1 : 0);
  wire::AppendUint(data, kCluster, note.cluster.value());
  wire::AppendUint(data, kId, note.id.value());
  wire::AppendUint(data, kTerm, note.term.value());
  wire::AppendUint(data, kFloorTerm, note.floor.term.value());
  wire::AppendUint(data, kFloorIndex, note.floor.index.value());
  return Seal(data);
}

std::optional<RepairNote> DecodeRepairNote(std::string_view content) {
  constexpr uint64_t kLastSecond = INT64_MAX / 1'000'000'000;  // that nanoseconds can count
  std::map<uint32_t, wire::Field> fields;
  const std::optional<std::string_view> data = Unseal(content);
  if (!data || !ForEachField(*data, [&fields](const wire::Field& field) { fields[field.number] = field; })) {
    return std::nullopt;
  }
  const auto number = [&fields](RepairField field) { return fields[field].varint; };
  if (number(kStage) > static_cast<uint64_t>(RepairNote::Stage::kDone)) return std::nullopt;
  return RepairNote{
      .stage = static_cast<RepairNote::Stage>(number(kStage)),
      .cause = number(kCause) == 0 ? RepairNote::Cause::kDatabase : RepairNote::Cause::kLog,
      .repair = {.count = number(kCount),
                 .time = WallTime(std::chrono::seconds(std::min(number(kSeconds), kLastSecond))),
                 .reason = std::string(fields[kReason].bytes)},
      .interrupts = number(kInterrupts) != 0,
      .cluster = ClusterId(number(kCluster)),
      .id = MemberId(number(kId)),
      .term = raft::Term(number(kTerm)),
      .floor = {.term = raft::Term(number(kFloorTerm)), .index = raft::Index(number(kFloorIndex))}};
}

std::optional<IdentityNote> ReadIdentityNote(Env& env, const std::string& member_dir) {
  return DecodeIdentityNote(env.ReadFile(member_dir + kIdentityName).value_or(""));
}

absl::Status WriteNote(Env& env, const std::string& member_dir, const IdentityNote& note) {
  return Replace(env, member_dir + kIdentityName, EncodeNote(note));
}

absl::Status RemoveNotes(Env& env, const std::string& member_dir) {
  for (const char* name : {kPeersName, kRepairName}) {
    if (env.Exists(member_dir + name)) KVORUM_RETURN_IF_ERROR(env.RemoveFile(member_dir + name));
  }
  return env.SyncDirectory(member_dir);
}

std::optional<PeerNote> ReadPeerNote(Env& env, const std::string& member_dir) {
  return DecodePeerNote(env.ReadFile(member_dir + kPeersName).value_or(""));
}

absl::StatusOr<RepairNote> ReadRepairNote(Env& env, const std::string& member_dir) {
  const std::string path = member_dir + kRepairName;
  if (!env.Exists(path)) return RepairNote();
  KVORUM_ASSIGN_OR_RETURN(const std::string content, env.ReadFile(path));
  return DecodeRepairNote(content).value_or(RepairNote{
      .stage = RepairNote::Stage::kFound, .repair = {.reason = path + " is damaged"}, .interrupts = true});
}

absl::Status WriteNote(Env& env, const std::string& member_dir, const PeerNote& note) {
  return Replace(env, member_dir + kPeersName, EncodeNote(note));
}

absl::Status WriteNote(Env& env, const std::string& member_dir, const RepairNote& note) {
  if (note.stage != RepairNote::Stage::kNone) return Replace(env, member_dir + kRepairName, EncodeNote(note));
  return env.RemoveFile(member_dir + kRepairName);
}

std::string ReadOrigin(Env& env, const std::string& member_dir) {
  const std::string content = env.ReadFile(member_dir + kOriginName).value_or("");
  return std::string(Unseal(content).value_or(""));
}

absl::Status WriteOrigin(Env& env, const std::string& member_dir, std::string_view origin) {
  return Replace(env, member_dir + kOriginName, Seal(origin));
}

}  // namespace kvorum::bootstrap
