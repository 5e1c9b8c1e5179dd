#include "operations/archive/format/base_backup.h"

#include <optional>
#include <utility>
#include <vector>

#include "base/status.h"
#include "consensus/raft/codec.h"
#include "fmt/format.h"
#include "operations/archive/format/pack.h"
#include "operations/archive/format/read_ahead.h"

namespace kvorum::archive {
namespace {

constexpr size_t kPartBytes = size_t{16} << 20;
constexpr size_t kBlockBytes = size_t{1} << 20;
constexpr size_t kPartsAhead = 4;

}  // namespace

absl::StatusOr<BaseBackup> WriteBase(Target& target, const Catalog& timeline, member::StateCopy copy,
                                     const Link& link, int64_t unix_ms, Codec codec,
                                     absl::FunctionRef<absl::Status()> between) {
  const Position at{.index = link.index, .revision = copy.revision, .unix_ms = unix_ms};
  BaseBackup base{.at = at, .folder = FolderOfBase(timeline.folder(), at)};
  kvorumpb::BaseInfo info;
  backend::RecordEncoder encoder(std::move(copy.database));
  std::string part;
  for (bool more = true; more;) {
    KVORUM_ASSIGN_OR_RETURN(const Bytes block, encoder.Next(kBlockBytes));
    more = !block.empty();
    part += block.view();
    if (part.empty() || (more && part.size() < kPartBytes)) continue;
    const std::string object = Pack("", part, codec);
    KVORUM_RETURN_IF_ERROR(target.Write(PartName(base.folder, base.parts++), object));
    base.bytes += object.size();
    info.set_bytes(info.bytes() + part.size());
    part.clear();
    KVORUM_RETURN_IF_ERROR(between());
  }
  info.set_cluster(timeline.cluster.value());
  info.set_snapshot(raft::Encode(copy.snapshot));
  info.set_revision(at.revision);
  info.set_unix_ms(at.unix_ms);
  info.set_parts(base.parts);
  info.set_has_v2_index(true);
  *info.mutable_link() = MessageOf(link);
  KVORUM_RETURN_IF_ERROR(target.Write(base.folder + "info", Pack(info.SerializeAsString(), "")));
  return base;
}

absl::Status RemoveBase(Target& target, const std::string& folder) {
  // Remove "info" first, because that object marks the backup as complete.
  KVORUM_RETURN_IF_ERROR(target.Remove(folder + "info"));
  KVORUM_ASSIGN_OR_RETURN(const std::vector<Target::Object> parts, target.List(folder));
  for (const Target::Object& part : parts) {
    if (IsArchiveObject(part.name)) KVORUM_RETURN_IF_ERROR(target.Remove(part.name));
  }
  return absl::OkStatus();
}

absl::StatusOr<BaseInfo> ReadBaseInfo(Target& target, ClusterId cluster, const BaseBackup& base) {
  KVORUM_ASSIGN_OR_RETURN(const std::string object, target.Read(base.folder + "info"));
  KVORUM_ASSIGN_OR_RETURN(const Unpacked unpacked, Unpack(object));
  kvorumpb::BaseInfo info;
  const bool is_parsed = info.ParseFromString(unpacked.head);
  absl::StatusOr<raft::Snapshot> snapshot = raft::DecodeSnapshot(info.snapshot());
  if (!is_parsed || !snapshot.ok()) return absl::DataLossError("the info file of a base backup is malformed");
  if (ClusterId(info.cluster()) != cluster || snapshot->metadata.index.value() != base.at.index)
    return absl::DataLossError("the content of a base backup does not match its name");
  if (info.parts() != base.parts)
    return absl::DataLossError(fmt::format("a base backup has {} of its {} parts", base.parts, info.parts()));
  Tip tip{.link = LinkOf(info.link()), .at = base.at};
  tip.link.index = base.at.index;
  tip.link.term = snapshot->metadata.term.value();
  if (tip.link.unix_seconds != 0) tip.at.unix_ms = tip.link.unix_seconds * 1000;
  return BaseInfo{.copy = base,
                  .snapshot = *std::move(snapshot),
                  .record_bytes = info.bytes(),
                  .tip = tip,
                  .has_v2_index = info.has_v2_index()};
}

absl::StatusOr<bool> IsOfCompressedDatabase(Target& target, const BaseBackup& base) {
  KVORUM_ASSIGN_OR_RETURN(const std::string part, target.Read(PartName(base.folder, 0)));
  return CodecOf(part) == Codec::kZstd;
}

absl::Status ReadRecords(Target& target, const BaseBackup& base, backend::RecordDecoder::Take take) {
  SharedTarget shared(&target);
  ReadAhead<Unpacked> parts(base.parts, kPartsAhead, [&](size_t part) -> absl::StatusOr<Unpacked> {
    KVORUM_ASSIGN_OR_RETURN(const std::string packed,
                            shared.Read(PartName(base.folder, static_cast<uint32_t>(part))));
    return Unpack(packed);
  });
  backend::RecordDecoder decoder;
  for (;;) {
    KVORUM_ASSIGN_OR_RETURN(const std::optional<Unpacked> part, parts.Next());
    if (!part) break;
    KVORUM_RETURN_IF_ERROR(decoder.Append(part->body, take));
  }
  return decoder.ended() ? absl::OkStatus() : absl::DataLossError("the end of a base backup is missing");
}

}  // namespace kvorum::archive
