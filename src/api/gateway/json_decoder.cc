#include "api/gateway/json_decoder.h"

#include <algorithm>
#include <cstdint>
#include <optional>
#include <string>

#include "absl/status/statusor.h"
#include "base/buffer.h"
#include "base/check.h"
#include "base/go_json.h"
#include "base/go_json_reader.h"
#include "base/json_tokenizer.h"
#include "base/status.h"
#include "base/utf8.h"
#include "fmt/format.h"
#include "google/protobuf/descriptor.h"
#include "net/grpc/metadata.h"

namespace kvorum::api_gateway {
namespace {

using google::protobuf::FieldDescriptor;
using google::protobuf::Message;

constexpr std::string_view kDigits = "0123456789";

/// Characters that must not directly follow a number or a literal.
bool IsWordCharacter(char c) {
  return (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z') || (c >= '0' && c <= '9') || c == '-' || c == '+' ||
         c == '.' || c == '_';
}

/// Converts a JSON number to a decimal integer. Returns nullopt for a fraction, or for more than 20 digits.
std::optional<std::string> ToIntegerText(std::string_view number) {
  const bool negative = number.starts_with('-');
  if (negative) number.remove_prefix(1);
  const size_t mark = std::min(number.find_first_of("eE"), number.size());
  const std::string_view mantissa = number.substr(0, mark);
  const size_t point = std::min(mantissa.find('.'), mantissa.size());
  std::string digits(mantissa.substr(0, point));
  if (point < mantissa.size()) digits += mantissa.substr(point + 1);
  const size_t first = digits.find_first_not_of('0');
  if (first == std::string::npos) return "0";

  int32_t exponent = 0;
  if (mark < number.size()) {
    std::string_view text = number.substr(mark + 1);
    if (text.starts_with('+')) text.remove_prefix(1);
    const std::optional<int32_t> parsed = ParseDigits<int32_t>(text);
    if (!parsed) return std::nullopt;
    exponent = *parsed;
  }
  // The number of digits before the decimal point.
  const int64_t whole = static_cast<int64_t>(point) + exponent;
  constexpr int64_t kMaxDigits = 20;
  if (whole <= static_cast<int64_t>(digits.find_last_not_of('0')) ||
      whole - static_cast<int64_t>(first) > kMaxDigits) {
    return std::nullopt;
  }
  digits.resize(static_cast<size_t>(whole), '0');
  return (negative ? "-" : "") + digits.substr(first);
}

template <typename Integer>
std::optional<Integer> ParseInteger(std::string_view number) {
  const std::optional<std::string> digits = number.empty() ? std::nullopt : ToIntegerText(number);
  return digits.and_then([](std::string_view text) { return ParseDigits<Integer>(text); });
}

/// Returns the number at the start of `text`, by Go's rules, or an empty string.
std::string_view NumberIn(std::string_view text) {
  if (text.empty() || (text[0] != '-' && !kDigits.contains(text[0]))) return {};
  const absl::StatusOr<size_t> length = JsonValueLength(text);
  if (!length.ok() || (*length < text.size() && IsWordCharacter(text[*length])) || IsSpace(text.back())) {
    return {};
  }
  return text.substr(0, *length);
}

/// Finds the first unpaired UTF-16 surrogate among the escapes in a string's content, and returns the text
/// after that escape.
std::optional<std::string_view> LoneSurrogate(std::string_view content) {
  const auto unit = [content](size_t at) {
    return ParseDigits<uint32_t>(content.substr(at + 2, 4), 16).value_or(0);
  };
  for (size_t at = content.find('\\'); at != std::string_view::npos; at = content.find('\\', at)) {
    if (content[at + 1] != 'u') {
      at += 2;
      continue;
    }
    const uint32_t first = unit(at);
    at += 6;
    if (first < 0xd800 || first >= 0xe000) continue;
    const bool pair =
        first < 0xdc00 && content.substr(at).starts_with("\\u") && unit(at) >= 0xdc00 && unit(at) < 0xe000;
    if (!pair) return content.substr(at);
    at += 6;
  }
  return std::nullopt;
}

/// Decodes a JSON value whose syntax has been checked.
class Decoder {
 public:
  explicit Decoder(std::string_view json) : json_(json), tokenizer_(json, {}) {}

  absl::Status ReadMessage(Message* message);
  absl::Status UnexpectedToken();

 private:
  using Token = JsonTokenizer::Token;

  void Advance() { next_ = tokenizer_.Next(); }
  bool Consume(Token token) {
    if (next_ != token) return false;
    Advance();
    return true;
  }
  /// Formats the position of `token`, a substring of the input, for an error: "(line 1:8): ".
  std::string Location(std::string_view token) const;
  absl::Status Invalid(const FieldDescriptor& field, std::string_view token) const;

  absl::StatusOr<std::string> TakeString();
  absl::Status Skip();
  absl::Status ReadList(Message* message, const FieldDescriptor& field);
  absl::Status ReadValue(Message* message, const FieldDescriptor& field);
  template <typename Integer>
  absl::StatusOr<Integer> TakeInteger(const FieldDescriptor& field);
  absl::Status ReadEnum(Message* message, const FieldDescriptor& field);

  const std::string_view json_;
  JsonTokenizer tokenizer_;
  Token next_ = tokenizer_.Next();
};

std::string AbbreviateToken(std::string_view token) {
  constexpr size_t kShownBytes = 200;
  if (token.size() <= kShownBytes) return std::string(token);
  size_t end = kShownBytes;
  while ((static_cast<uint8_t>(token[end]) & 0xc0) == 0x80) --end;  // not inside a character
  return fmt::format("{}…", token.substr(0, end));
}

std::string Decoder::Location(std::string_view token) const {
  const std::string_view before = json_.substr(0, static_cast<size_t>(token.data() - json_.data()));
  const auto line = 1 + std::ranges::count(before, '\n');
  const std::string_view in_line = before.substr(before.rfind('\n') + 1);
  const auto column =
      1 + std::ranges::count_if(in_line, [](char c) { return (static_cast<uint8_t>(c) & 0xc0) != 0x80; });
  return fmt::format("(line {}:{}): ", line, column);
}

absl::Status Decoder::UnexpectedToken() {
  const std::string_view token = tokenizer_.raw();
  return absl::InvalidArgumentError(
      fmt::format("proto: syntax error {}unexpected token {}", Location(token), AbbreviateToken(token)));
}

absl::Status Decoder::Invalid(const FieldDescriptor& field, std::string_view token) const {
  return absl::InvalidArgumentError(fmt::format("proto: {}invalid value for {} field {}: {}", Location(token),
                                                field.type_name(), field.json_name(),
                                                AbbreviateToken(token)));
}

absl::StatusOr<std::string> Decoder::TakeString() {
  const std::string_view token = tokenizer_.raw();
  const std::string_view content = token.substr(1, token.size() - 2);
  if (!IsUtf8(content)) {
    return absl::InvalidArgumentError(
        fmt::format("proto: syntax error {}invalid UTF-8 in string", Location(token)));
  }
  if (const std::optional<std::string_view> rest = LoneSurrogate(content)) {
    constexpr size_t kEscapeBytes = 6;
    const std::string_view after = json_.substr(static_cast<size_t>(rest->data() - json_.data()));
    if (after.size() < kEscapeBytes) return absl::InvalidArgumentError("proto: unexpected EOF");
    std::string quoted;
    AppendJsonString(quoted, after.substr(0, kEscapeBytes));
    return absl::InvalidArgumentError(
        fmt::format("proto: syntax error {}invalid escape code {} in string", Location(token), quoted));
  }
  std::string text(tokenizer_.Text());
  Advance();
  return text;
}

/// Skips a value, but still checks the strings in the value, as protojson does.
absl::Status Decoder::Skip() {
  size_t depth = 0;
  do {
    if (next_ == Token::kBeginObject || next_ == Token::kBeginArray) ++depth;
    if (next_ == Token::kEndObject || next_ == Token::kEndArray) --depth;
    if (next_ == Token::kKey || next_ == Token::kString) {
      KVORUM_RETURN_IF_ERROR(TakeString().status());
    } else {
      Advance();
    }
  } while (depth > 0);
  return absl::OkStatus();
}

absl::Status Decoder::ReadMessage(Message* message) {
  if (!Consume(Token::kBeginObject)) return UnexpectedToken();
  // Bit sets, by field index and by oneof index. etcd's messages have at most 15 fields.
  uint64_t fields_seen = 0;
  uint64_t oneofs_seen = 0;
  while (!Consume(Token::kEndObject)) {
    const std::string_view token = tokenizer_.raw();
    KVORUM_ASSIGN_OR_RETURN(const std::string name, TakeString());
    const google::protobuf::Descriptor& type = *message->GetDescriptor();
    const FieldDescriptor* field = nullptr;
    for (int i = 0; i < type.field_count() && field == nullptr; ++i) {
      if (type.field(i)->json_name() == name || type.field(i)->name() == name) field = type.field(i);
    }
    if (field == nullptr) {
      KVORUM_RETURN_IF_ERROR(Skip());
      continue;
    }
    const uint64_t bit = uint64_t{1} << field->index();
    if ((fields_seen & bit) != 0) {
      return absl::InvalidArgumentError(fmt::format("proto: {}duplicate field {}", Location(token), token));
    }
    fields_seen |= bit;
    if (Consume(Token::kNull)) continue;  // null leaves the field unset
    if (const google::protobuf::OneofDescriptor* oneof = field->containing_oneof()) {
      const uint64_t oneof_bit = uint64_t{1} << oneof->index();
      if ((oneofs_seen & oneof_bit) != 0) {
        return absl::InvalidArgumentError(fmt::format("proto: {}error parsing {}, oneof {} is already set",
                                                      Location(token), token, oneof->full_name()));
      }
      oneofs_seen |= oneof_bit;
    }
    KVORUM_RETURN_IF_ERROR(field->is_repeated() ? ReadList(message, *field) : ReadValue(message, *field));
  }
  return absl::OkStatus();
}

absl::Status Decoder::ReadList(Message* message, const FieldDescriptor& field) {
  if (!Consume(Token::kBeginArray)) return UnexpectedToken();
  while (!Consume(Token::kEndArray)) KVORUM_RETURN_IF_ERROR(ReadValue(message, field));
  return absl::OkStatus();
}

template <typename Integer>
absl::StatusOr<Integer> Decoder::TakeInteger(const FieldDescriptor& field) {
  const std::string_view token = tokenizer_.raw();
  std::optional<Integer> value;
  if (next_ == Token::kString) {
    KVORUM_ASSIGN_OR_RETURN(const std::string text, TakeString());
    value = ParseInteger<Integer>(NumberIn(text));
  } else if (Consume(Token::kNumber)) {
    value = ParseInteger<Integer>(token);
  }
  if (value) return *value;
  return Invalid(field, token);
}

absl::Status Decoder::ReadEnum(Message* message, const FieldDescriptor& field) {
  const google::protobuf::Reflection& reflection = *message->GetReflection();
  int number = 0;
  if (next_ == Token::kString) {
    KVORUM_ASSIGN_OR_RETURN(const std::string name, TakeString());
    const google::protobuf::EnumValueDescriptor* value = field.enum_type()->FindValueByName(name);
    if (value == nullptr) return absl::OkStatus();
    number = value->number();
  } else {
    KVORUM_ASSIGN_OR_RETURN(number, TakeInteger<int32_t>(field));
  }
  field.is_repeated() ? reflection.AddEnumValue(message, &field, number)
                      : reflection.SetEnumValue(message, &field, number);
  return absl::OkStatus();
}

absl::Status Decoder::ReadValue(Message* message, const FieldDescriptor& field) {
  const google::protobuf::Reflection& reflection = *message->GetReflection();
  const bool add = field.is_repeated();
  const std::string_view token = tokenizer_.raw();
  switch (field.cpp_type()) {
    case FieldDescriptor::CPPTYPE_MESSAGE:
      return ReadMessage(add ? reflection.AddMessage(message, &field)
                             : reflection.MutableMessage(message, &field));
    case FieldDescriptor::CPPTYPE_ENUM:
      return ReadEnum(message, field);
    case FieldDescriptor::CPPTYPE_BOOL: {
      if (!Consume(Token::kTrue) && !Consume(Token::kFalse)) return Invalid(field, token);
      add ? reflection.AddBool(message, &field, token == "true")
          : reflection.SetBool(message, &field, token == "true");
      return absl::OkStatus();
    }
    case FieldDescriptor::CPPTYPE_INT64: {
      KVORUM_ASSIGN_OR_RETURN(const int64_t value, TakeInteger<int64_t>(field));
      add ? reflection.AddInt64(message, &field, value) : reflection.SetInt64(message, &field, value);
      return absl::OkStatus();
    }
    case FieldDescriptor::CPPTYPE_UINT64: {
      KVORUM_ASSIGN_OR_RETURN(const uint64_t value, TakeInteger<uint64_t>(field));
      add ? reflection.AddUInt64(message, &field, value) : reflection.SetUInt64(message, &field, value);
      return absl::OkStatus();
    }
    case FieldDescriptor::CPPTYPE_STRING: {
      if (next_ != Token::kString) return Invalid(field, token);
      KVORUM_ASSIGN_OR_RETURN(std::string value, TakeString());
      if (field.type() == FieldDescriptor::TYPE_BYTES) {
        const bool url_safe = value.find_first_of("-_") != std::string::npos;
        std::optional<std::string> bytes =
            grpc::DecodeBase64(value, url_safe ? grpc::Base64::kUrlSafe : grpc::Base64::kStandard);
        if (!bytes) return Invalid(field, token);
        value = *std::move(bytes);
      }
      add ? reflection.AddString(message, &field, std::move(value))
          : reflection.SetString(message, &field, std::move(value));
      return absl::OkStatus();
    }
    default:
      KVORUM_CHECK(false, "{} has a type that no request has", field.full_name());
  }
}

}  // namespace

absl::Status DecodeJson(std::string_view json, Message* message) {
  const absl::StatusOr<size_t> length = JsonValueLength(json);
  if (!length.ok()) return length.status();
  json = json.substr(0, *length);
  while (IsSpace(json[0])) json.remove_prefix(1);
  return Decoder(json).ReadMessage(message);
}

absl::Status WhyNoObject(std::string_view json) {
  // An array is wrong from the first character, so there is no need to wait for the rest.
  absl::Status syntax = json[0] == '[' ? absl::OkStatus() : JsonValueLength(json).status();
  if (syntax.ok()) return Decoder(json).UnexpectedToken();
  if (syntax.message() == "unexpected end of JSON input") {
    return absl::InvalidArgumentError("unexpected EOF");
  }
  return syntax;
}

}  // namespace kvorum::api_gateway
