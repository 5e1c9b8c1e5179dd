#include "sim/fuzz/mutator.h"

#include <algorithm>
#include <array>
#include <memory>
#include <string_view>
#include <utility>

#include "google/protobuf/stubs/logging.h"
#include "google/protobuf/text_format.h"

namespace kvorum::sim {
namespace {

using google::protobuf::FieldDescriptor;
using google::protobuf::Message;
using std::string_view_literals::operator""sv;

constexpr auto kNumbers = std::to_array<int64_t>({0, 1, 2, 3, 7, 100, -1, -2, INT32_MAX, INT32_MIN, 1LL << 32,
                                                  9'000'000'000, INT64_MAX - 1, INT64_MAX, INT64_MIN});
constexpr std::array kTexts = {""sv,           "\0"sv,    "a"sv,     "a/1"sv,   "b"sv,    "z"sv,
                               "\xff"sv,       "/"sv,     "/.."sv,   "/a/*/"sv, "root"sv, "ann"sv,
                               "3.6"sv,        "3.5.0"sv, "9.0.0"sv, "true"sv,  "{}"sv,   "PUT"sv,
                               "http://x:1"sv, "SYNC"sv,  "DELETE"sv};
/// Over the size at which a response is produced while it is sent.
constexpr size_t kLongTextBytes = 70'000;

}  // namespace

Mutator::Mutator(const Step& step, std::vector<uint64_t> ids)
    : step_(step), ids_(std::move(ids)), random_(step.seed) {}

std::vector<std::string> Mutator::Messages(const Message& prototype) {
  const google::protobuf::LogSilencer silence;
  const std::unique_ptr<Message> original(prototype.New());
  if (!google::protobuf::TextFormat::ParseFromString(std::string(step_.body), original.get()))
    return Texts(Unescaped(step_.body));
  std::vector<std::string> messages = {original->SerializeAsString()};
  const std::unique_ptr<Message> mutant(prototype.New());
  while (messages.size() <= step_.count) {
    mutant->CopyFrom(*original);
    Mutate(*mutant);
    messages.push_back(mutant->SerializeAsString());
    if (random_.OneIn(1, 5)) messages.back() = WithOtherBytes(messages.back());
  }
  return messages;
}

std::vector<std::string> Mutator::Texts(const std::string& text) {
  std::vector<std::string> texts = {text};
  while (texts.size() <= step_.count) texts.push_back(WithOtherBytes(text));
  return texts;
}

void Mutator::Mutate(Message& message) {
  const google::protobuf::Descriptor& type = *message.GetDescriptor();
  if (type.field_count() == 0) return;
  do {
    std::vector<const FieldDescriptor*> present;
    if (random_.OneIn(2, 3)) message.GetReflection()->ListFields(message, &present);
    MutateField(message, present.empty() ? *type.field(static_cast<int>(random_.Below(type.field_count())))
                                         : *present[random_.Below(present.size())]);
  } while (random_.OneIn(1, 3));
}

void Mutator::MutateField(Message& message, const FieldDescriptor& field) {
  const google::protobuf::Reflection& fields = *message.GetReflection();
  if (random_.OneIn(1, 10)) return fields.ClearField(&message, &field);
  if (field.is_repeated()) {
    if (field.cpp_type() == FieldDescriptor::CPPTYPE_STRING) fields.AddString(&message, &field, Text(""));
    if (field.cpp_type() != FieldDescriptor::CPPTYPE_MESSAGE) return;
    const int size = fields.FieldSize(message, &field);
    const auto index = static_cast<int>(random_.Below(size + 1));
    if (index < size) return Mutate(*fields.MutableRepeatedMessage(&message, &field, index));
    Message& added = *fields.AddMessage(&message, &field);
    if (size > 0) added.CopyFrom(fields.GetRepeatedMessage(message, &field, size - 1));
    return Mutate(added);
  }
  switch (field.cpp_type()) {
    case FieldDescriptor::CPPTYPE_INT64:
      return fields.SetInt64(&message, &field,
                             static_cast<int64_t>(Number(fields.GetInt64(message, &field))));
    case FieldDescriptor::CPPTYPE_UINT64:
      return fields.SetUInt64(&message, &field, Number(fields.GetUInt64(message, &field)));
    case FieldDescriptor::CPPTYPE_ENUM:
      return fields.SetEnumValue(
          &message, &field,
          static_cast<int>(random_.OneIn(1, 4) ? Number(0)
                                               : random_.Below(field.enum_type()->value_count())));
    case FieldDescriptor::CPPTYPE_BOOL:
      return fields.SetBool(&message, &field, !fields.GetBool(message, &field));
    case FieldDescriptor::CPPTYPE_STRING:
      return fields.SetString(&message, &field, Text(fields.GetString(message, &field)));
    case FieldDescriptor::CPPTYPE_MESSAGE:
      return Mutate(*fields.MutableMessage(&message, &field));
    default:  // no request has another type
      return;
  }
}

uint64_t Mutator::Number(uint64_t old) {
  if (random_.OneIn(1, 3)) return old + random_.Below(5) - 2;
  return random_.OneIn(1, 4) ? ids_[random_.Below(ids_.size())] : kNumbers.at(random_.Below(kNumbers.size()));
}

std::string Mutator::Text(const std::string& old) {
  if (random_.OneIn(1, 50)) return std::string(kLongTextBytes, 'a');
  return random_.OneIn(1, 3) ? WithOtherBytes(old) : std::string(kTexts.at(random_.Below(kTexts.size())));
}

/// Cuts the bytes short, changes one of them, or replaces a word.
std::string Mutator::WithOtherBytes(std::string bytes) {
  const size_t at = random_.Below(bytes.size() + 1);
  if (random_.OneIn(1, 6)) return bytes.substr(0, at);
  if (random_.OneIn(1, 3)) return bytes.replace(at, 1, 1, static_cast<char>(random_.Next()));
  const size_t begin = std::min(bytes.find_first_of("=:/", at), bytes.size()) + 1;
  if (begin > bytes.size()) return bytes.insert(at, kTexts.at(random_.Below(kTexts.size())));
  return bytes.replace(begin, bytes.find_first_of("&,}/? ", begin) - begin,
                       random_.OneIn(2, 3) ? std::to_string(static_cast<int64_t>(Number(0))) : Text(""));
}

}  // namespace kvorum::sim
