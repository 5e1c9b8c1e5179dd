#include "apply/ability_requests.h"

#include "base/utf8.h"
#include "base/wire.h"

namespace kvorum::apply {
namespace {

constexpr uint32_t kAbilityField = 101;
constexpr uint32_t kFoundAtField = 102;
constexpr uint32_t kPauseField = 103;
constexpr uint32_t kVotersField = 104;
constexpr uint32_t kHoldField = 105;
constexpr uint32_t kRollbackField = 106;
constexpr uint32_t kDigestField = 107;
constexpr uint32_t kHistoryField = 108;

std::string EncodeNumber(uint32_t number, uint64_t value) {
  std::string request;
  wire::AppendUint(request, number, value);
  return request;
}

template <typename T>
std::optional<T> ParseNumber(uint32_t number, std::string_view request) {
  wire::Reader reader(request);
  for (wire::Field field; reader.Next(&field);) {
    if (field.number == number && field.type == wire::Type::kVarint) return static_cast<T>(field.varint);
  }
  return std::nullopt;
}

}  // namespace

void AppendAbilities(std::string& request, const cluster::Abilities& abilities) {
  for (const std::string& name : abilities) wire::AppendBytes(request, kAbilityField, name);
}

cluster::Abilities ParseAbilities(std::string_view request) {
  cluster::Abilities abilities;
  wire::Reader reader(request);
  for (wire::Field field; reader.Next(&field);) {
    if (field.number == kAbilityField && field.type == wire::Type::kLength) {
      abilities.insert(ToUtf8(field.bytes));
    }
  }
  return abilities;
}

std::string EncodeAbilitySwitch(const AbilitySwitch& decision) {
  std::string request;
  AppendAbilities(request, decision.abilities);
  wire::AppendUint(request, kFoundAtField, decision.found_at);
  return request;
}

std::optional<AbilitySwitch> ParseAbilitySwitch(std::string_view request) {
  const std::optional<uint64_t> found_at = ParseNumber<uint64_t>(kFoundAtField, request);
  if (!found_at) return std::nullopt;
  return AbilitySwitch{.abilities = ParseAbilities(request), .found_at = *found_at};
}

std::string EncodePause(bool is_paused) { return EncodeNumber(kPauseField, is_paused ? 1 : 0); }
std::optional<bool> ParsePause(std::string_view request) { return ParseNumber<bool>(kPauseField, request); }

std::string EncodeVoters(uint32_t voters) { return EncodeNumber(kVotersField, voters); }
std::optional<uint32_t> ParseVoters(std::string_view request) {
  return ParseNumber<uint32_t>(kVotersField, request);
}

std::string EncodeHistory(const identity::HistoryId& history) {
  std::string request;
  wire::AppendBytes(request, kHistoryField, identity::Encode(history));
  return request;
}

std::optional<identity::HistoryId> ParseHistory(std::string_view request) {
  wire::Reader reader(request);
  for (wire::Field field; reader.Next(&field);) {
    if (field.number == kHistoryField && field.type == wire::Type::kLength)
      return identity::ParseHistoryId(field.bytes);
  }
  return std::nullopt;
}

// The number says how the state is hashed: a release that does it differently takes another.
std::string EncodeDigestRequest() { return EncodeNumber(kDigestField, 1); }
bool IsDigestRequest(std::string_view request) { return ParseNumber<uint64_t>(kDigestField, request) == 1; }

std::string EncodeHold(const Hold& hold) {
  return EncodeNumber(kHoldField, static_cast<uint64_t>(hold.revision)) +
         EncodeNumber(kRollbackField, static_cast<uint64_t>(hold.rollback));
}

std::optional<Hold> ParseHold(std::string_view request) {
  const std::optional<int64_t> revision = ParseNumber<int64_t>(kHoldField, request);
  if (!revision) return std::nullopt;
  return Hold{*revision,
              ParseNumber<Hold::Rollback>(kRollbackField, request).value_or(Hold::Rollback::kNone)};
}

}  // namespace kvorum::apply
