#include "apply/ability_requests.h"

#include "base/utf8.h"
#include "base/wire.h"

namespace kvorum::apply {
namespace {

constexpr uint32_t kAbilityField = 101;
constexpr uint32_t kFoundAtField = 102;
constexpr uint32_t kPauseField = 103;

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
  wire::Reader reader(request);
  for (wire::Field field; reader.Next(&field);) {
    if (field.number == kFoundAtField && field.type == wire::Type::kVarint) {
      return AbilitySwitch{.abilities = ParseAbilities(request), .found_at = field.varint};
    }
  }
  return std::nullopt;
}

std::string EncodePause(bool is_paused) {
  std::string request;
  wire::AppendUint(request, kPauseField, is_paused ? 1 : 0);
  return request;
}

std::optional<bool> ParsePause(std::string_view request) {
  wire::Reader reader(request);
  for (wire::Field field; reader.Next(&field);) {
    if (field.number == kPauseField && field.type == wire::Type::kVarint) return field.varint != 0;
  }
  return std::nullopt;
}

}  // namespace kvorum::apply
