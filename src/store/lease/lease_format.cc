#include "store/lease/lease_format.h"

#include "base/wire.h"
#include "fmt/format.h"

namespace kvorum::lease {
namespace {

constexpr uint32_t kIdField = 1;
constexpr uint32_t kTtlField = 2;
constexpr uint32_t kRemainingTtlField = 3;
constexpr uint32_t kCountdownField = 100;  // of a record and of a checkpoint
constexpr uint32_t kCheckpointsField = 1;
constexpr uint32_t kCheckpointRemainingField = 2;

void AppendUnlessZero(std::string& out, uint32_t field, int64_t value) {
  if (value != 0) wire::AppendUint(out, field, static_cast<uint64_t>(value));
}

}  // namespace

std::string StoredLeaseKey(LeaseId id) {
  std::string key(8, '\0');
  auto v = static_cast<uint64_t>(id.value());
  for (int i = 7; i >= 0; --i, v >>= 8) key[i] = static_cast<char>(v);
  return key;
}

Bytes EncodeStoredLease(const StoredLease& lease) {
  std::string out;
  AppendUnlessZero(out, kIdField, lease.id.value());
  AppendUnlessZero(out, kTtlField, lease.ttl_seconds);
  AppendUnlessZero(out, kRemainingTtlField, lease.remaining_ttl_seconds);
  AppendUnlessZero(out, kCountdownField, lease.countdown_seconds);
  return Bytes::Copy(out);
}

absl::StatusOr<StoredLease> DecodeStoredLease(std::string_view key, std::string_view value) {
  StoredLease lease;
  wire::Reader reader(value);
  for (wire::Field field; reader.Next(&field);) {
    if (field.type != wire::Type::kVarint) continue;
    const auto v = static_cast<int64_t>(field.varint);
    if (field.number == kIdField) lease.id = LeaseId(v);
    if (field.number == kTtlField) lease.ttl_seconds = v;
    if (field.number == kRemainingTtlField) lease.remaining_ttl_seconds = v;
    if (field.number == kCountdownField) lease.countdown_seconds = v;
  }
  if (!reader.ok() || key != StoredLeaseKey(lease.id)) {
    return absl::DataLossError(fmt::format("malformed record of lease {:x}", lease.id));
  }
  return lease;
}

std::string EncodeCheckpoints(std::span<const Checkpoint> checkpoints) {
  std::string request;
  for (const Checkpoint& checkpoint : checkpoints) {
    std::string one;
    AppendUnlessZero(one, kIdField, checkpoint.id.value());
    AppendUnlessZero(one, kCheckpointRemainingField, checkpoint.remaining_ttl_seconds);
    AppendUnlessZero(one, kCountdownField, checkpoint.countdown_seconds);
    wire::AppendBytes(request, kCheckpointsField, one);
  }
  return request;
}

std::optional<std::vector<Checkpoint>> DecodeCheckpoints(std::string_view request) {
  std::vector<Checkpoint> checkpoints;
  wire::Reader list(request);
  for (wire::Field item; list.Next(&item);) {
    if (item.number != kCheckpointsField || item.type != wire::Type::kLength) continue;
    Checkpoint& checkpoint = checkpoints.emplace_back();
    wire::Reader reader(item.bytes);
    for (wire::Field field; reader.Next(&field);) {
      if (field.type != wire::Type::kVarint) continue;
      const auto v = static_cast<int64_t>(field.varint);
      if (field.number == kIdField) checkpoint.id = LeaseId(v);
      if (field.number == kCheckpointRemainingField) checkpoint.remaining_ttl_seconds = v;
      if (field.number == kCountdownField) checkpoint.countdown_seconds = v;
    }
    if (!reader.ok()) return std::nullopt;
  }
  return list.ok() ? std::optional(std::move(checkpoints)) : std::nullopt;
}

}  // namespace kvorum::lease
