#include "store/apply/control_entry.h"

#include "base/utf8.h"
#include "base/wire.h"

namespace kvorum::apply {
namespace {

constexpr uint32_t kAbilityField = 101;
constexpr uint32_t kFoundAtField = 102;
// Only entries of releases 0.2 and 0.3 need the next two fields.
constexpr uint32_t kPauseField = 103;
constexpr uint32_t kVotersField = 104;
constexpr uint32_t kHoldField = 105;
constexpr uint32_t kRollbackField = 106;
constexpr uint32_t kDigestField = 107;
constexpr uint32_t kHistoryField = 108;
constexpr uint32_t kSettingsField = 109;
constexpr uint32_t kLogoutField = 110;
/// Identifies the hash method. A release that hashes differently must use another number.
constexpr uint64_t kDigestMethod = 1;

template <typename T>
std::optional<T> ParseNumber(uint32_t number, std::string_view request) {
  wire::Reader reader(request);
  for (wire::Field field; reader.Next(&field);) {
    if (field.number == number && field.type == wire::Type::kVarint) return static_cast<T>(field.varint);
  }
  return std::nullopt;
}

std::optional<std::string_view> ParseBytes(uint32_t number, std::string_view request) {
  wire::Reader reader(request);
  for (wire::Field field; reader.Next(&field);) {
    if (field.number == number && field.type == wire::Type::kLength) return field.bytes;
  }
  return std::nullopt;
}

struct Encoder {
  void operator()(std::monostate) const {}
  void operator()(const AbilitySwitch& decision) const {
    AppendAbilities(request, decision.abilities);
    wire::AppendUint(request, kFoundAtField, decision.found_at);
  }
  void operator()(const settings::Settings& change) const {
    wire::AppendBytes(request, kSettingsField, settings::Encode(change));
  }
  void operator()(const identity::HistoryId& history) const {
    wire::AppendBytes(request, kHistoryField, identity::Encode(history));
  }
  void operator()(DigestRequest) const { wire::AppendUint(request, kDigestField, kDigestMethod); }
  void operator()(const Hold& hold) const {
    wire::AppendUint(request, kHoldField, static_cast<uint64_t>(hold.revision));
    wire::AppendUint(request, kRollbackField, static_cast<uint64_t>(hold.rollback));
  }
  void operator()(const Logout& logout) const {
    wire::AppendUint(request, kLogoutField, uint64_t{1} << 32U | logout.token_id);  // never 0
  }

  std::string& request;
};

template <typename T>
Control OrNothing(std::optional<T> command) {
  return command ? Control(*std::move(command)) : Control();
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

std::string EncodeControl(const Control& control) {
  std::string request;
  std::visit(Encoder{request}, control);
  return request;
}

Control ParseControl(std::string_view request) {
  if (const auto change = ParseBytes(kSettingsField, request)) return OrNothing(settings::Decode(*change));
  if (const auto is_paused = ParseNumber<bool>(kPauseField, request))
    return settings::ChangeOf(settings::kPaused, {.number = *is_paused ? 1 : 0, .is_by_command = true});
  if (const auto voters = ParseNumber<uint32_t>(kVotersField, request))
    return settings::ChangeOf(settings::kVoters, {.number = *voters});
  if (const auto history = ParseBytes(kHistoryField, request))
    return OrNothing(identity::ParseHistoryId(*history));
  if (ParseNumber<uint64_t>(kDigestField, request) == kDigestMethod) return DigestRequest();
  if (const auto revision = ParseNumber<int64_t>(kHoldField, request))
    return Hold{*revision,
                ParseNumber<Hold::Rollback>(kRollbackField, request).value_or(Hold::Rollback::kNone)};
  if (const auto token_id = ParseNumber<uint32_t>(kLogoutField, request)) return Logout{*token_id};
  if (const auto found_at = ParseNumber<uint64_t>(kFoundAtField, request))
    return AbilitySwitch{.abilities = ParseAbilities(request), .found_at = *found_at};
  return {};
}

}  // namespace kvorum::apply
