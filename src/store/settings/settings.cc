#include "store/settings/settings.h"

#include "base/wire.h"
#include "store/settings/descriptors.h"

namespace kvorum::settings {
namespace {

constexpr uint32_t kVersionField = 1;
constexpr uint32_t kValueField = 2;
// In a value.
constexpr uint32_t kNameField = 1;
constexpr uint32_t kNumberField = 2;
constexpr uint32_t kCommandField = 3;
constexpr uint32_t kFlagField = 4;
constexpr uint32_t kFromEtcdField = 5;

bool DecodeValue(std::string_view encoded, Settings& settings) {
  std::string_view name;
  Value value;
  wire::Reader reader(encoded);
  for (wire::Field field; reader.Next(&field);) {
    if (field.number == kNameField && field.type == wire::Type::kLength) name = field.bytes;
    if (field.type != wire::Type::kVarint) continue;
    if (field.number == kNumberField) value.number = static_cast<int64_t>(field.varint);
    if (field.number == kCommandField) value.is_by_command = field.varint != 0;
    if (field.number == kFlagField) value.flag = static_cast<int64_t>(field.varint);
    if (field.number == kFromEtcdField) value.is_from_etcd = field.varint != 0;
  }
  settings.Set(name, value);
  return reader.ok() && !name.empty();
}

}  // namespace

const Value* Settings::Find(std::string_view name) const {
  const auto found = values.find(name);
  return found == values.end() ? nullptr : &found->second;
}

int64_t Settings::Number(std::string_view name) const {
  const Value* const value = Find(name);
  return value == nullptr ? 0 : value->number;
}

std::optional<bool> CompressionOf(const Settings& settings) {
  const Value* const value = settings.Find(kCompression);
  if (value == nullptr || (value->number == 0 && !value->is_by_command)) return std::nullopt;
  return value->number != 0;
}

Settings Apply(const Settings& before, const Settings& change) {
  if (change.version != 0) return before.version < change.version ? change : before;
  Settings after = before;
  ++after.version;
  for (const auto& [name, value] : change.values) after.Set(name, value);
  return after;
}

Settings ChangeOf(std::string_view name, const Value& value) {
  Settings change;
  change.Set(name, value);
  return change;
}

std::string Encode(const Settings& settings) {
  std::string encoded;
  wire::AppendUint(encoded, kVersionField, settings.version);
  for (const auto& [name, value] : settings.values) {
    std::string encoded_value;
    wire::AppendBytes(encoded_value, kNameField, name);
    wire::AppendUint(encoded_value, kNumberField, static_cast<uint64_t>(value.number));
    if (value.is_by_command) wire::AppendUint(encoded_value, kCommandField, 1);
    if (value.flag) wire::AppendUint(encoded_value, kFlagField, static_cast<uint64_t>(*value.flag));
    if (value.is_from_etcd) wire::AppendUint(encoded_value, kFromEtcdField, 1);
    wire::AppendBytes(encoded, kValueField, encoded_value);
  }
  return encoded;
}

std::optional<Settings> Decode(std::string_view encoded) {
  Settings settings;
  wire::Reader reader(encoded);
  for (wire::Field field; reader.Next(&field);) {
    if (field.number == kVersionField && field.type == wire::Type::kVarint) settings.version = field.varint;
    if (field.number == kValueField && field.type == wire::Type::kLength &&
        !DecodeValue(field.bytes, settings))
      return std::nullopt;
  }
  return reader.ok() ? std::optional(std::move(settings)) : std::nullopt;
}

std::string Format(std::string_view name, int64_t number) {
  return DescriptorOf(name).syntax->format(number);
}

}  // namespace kvorum::settings
