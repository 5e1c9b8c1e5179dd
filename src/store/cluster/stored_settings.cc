#include "store/cluster/stored_settings.h"

#include <charconv>

#include "base/status.h"
#include "store/cluster/cluster.h"
#include "store/settings/descriptors.h"

namespace kvorum::cluster {
namespace {

constexpr backend::Bucket kBucket = backend::Bucket::kCluster;
constexpr std::string_view kPausedRecord = "kvorumPaused";

/// 0 if the record is another cluster's.
uint32_t VotersIn(std::string_view record, ClusterId cluster) {
  const std::string prefix = IdText(cluster.value()) + ":";
  uint32_t voters = 0;
  if (record.starts_with(prefix))
    std::from_chars(record.data() + prefix.size(), record.data() + record.size(), voters, 16);
  return voters;
}

}  // namespace

absl::StatusOr<settings::Settings> ReadSettings(backend::ReadView& view, ClusterId cluster) {
  KVORUM_ASSIGN_OR_RETURN(const auto encoded, view.Get(kBucket, kSettingsKey));
  std::optional<settings::Settings> stored = settings::Decode(encoded.value_or(""));
  if (!stored) return absl::DataLossError("the cluster settings cannot be read");
  if (encoded) return *std::move(stored);
  KVORUM_ASSIGN_OR_RETURN(const auto paused, view.Get(kBucket, kPausedRecord));
  if (paused) stored->Set(settings::kPaused, {.number = 1, .is_by_command = true});
  KVORUM_ASSIGN_OR_RETURN(const auto record, view.Get(kBucket, kVotersKey));
  if (const uint32_t voters = VotersIn(record.value_or(""), cluster); voters != 0)
    stored->Set(settings::kVoters, {.number = voters});
  return *std::move(stored);
}

void WriteSettings(backend::Backend& backend, ClusterId cluster, const settings::Settings& settings) {
  backend.Put(kBucket, kSettingsKey, Bytes::Copy(settings::Encode(settings)));
  settings.Number(settings::kPaused) != 0 ? backend.Put(kBucket, kPausedRecord, Bytes::Copy("true"))
                                          : backend.Delete(kBucket, kPausedRecord);
  const auto voters = static_cast<uint64_t>(settings.Number(settings::kVoters));
  voters != 0 ? backend.Put(kBucket, kVotersKey, Bytes::Copy(IdText(cluster.value()) + ":" + IdText(voters)))
              : backend.Delete(kBucket, kVotersKey);
}

settings::Settings KeptByRestore(settings::Settings kept) {
  for (const settings::Descriptor& setting : settings::AllDescriptors()) {
    const auto value = kept.values.find(setting.name);
    if (value == kept.values.end() || setting.after_restore == settings::AfterRestore::kKept) continue;
    if (setting.after_restore == settings::AfterRestore::kKeptAsFlag && value->second.flag.value_or(0) != 0) {
      value->second.is_by_command = false;
    } else {
      kept.values.erase(value);
    }
  }
  return kept;
}

absl::StatusOr<backend::CompressionChoice> ReadCompressionChoice(backend::ReadView& view) {
  KVORUM_ASSIGN_OR_RETURN(const settings::Settings stored, ReadSettings(view, ClusterId(0)));
  return backend::CompressionChoice{.setting = settings::CompressionOf(stored),
                                    .was_compressed = view.is_compressed_file(),
                                    .quota = StoredBytes(stored.Number(settings::kQuota))};
}

absl::Status FollowStoredSettings(backend::Backend& backend) {
  KVORUM_ASSIGN_OR_RETURN(const backend::CompressionChoice stored,
                          ReadCompressionChoice(*backend.NewReadView()));
  backend.compression().SetEnabled(stored.setting);
  backend.SetQuota(stored.quota);
  return absl::OkStatus();
}

}  // namespace kvorum::cluster
