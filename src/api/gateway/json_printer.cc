#include "api/gateway/json_printer.h"

#include <openssl/evp.h>

#include <utility>

#include "absl/strings/str_cat.h"
#include "api/gateway/transcoder.h"
#include "base/status.h"
#include "base/wire.h"

namespace kvorum::api_gateway {

using google::protobuf::FieldDescriptor;

absl::Status JsonPrinter::Feed(std::string_view data, std::string& json) {
  std::string joined = std::exchange(rest_, {});
  if (!joined.empty()) data = joined.append(data);
  for (CloseObjects(json); !open_.empty(); CloseObjects(json)) {
    const absl::StatusOr<size_t> used = value_bytes_ > 0 ? PrintBytes(data, json) : PrintField(data, json);
    KVORUM_RETURN_IF_ERROR(used.status());
    if (*used == 0) break;
    data.remove_prefix(*used);
    offset_ += *used;
  }
  rest_ = data;
  return missing_bytes() == 0 && !open_.empty() ? absl::InternalError("the response is malformed")
                                                : absl::OkStatus();
}

size_t JsonPrinter::PrintBytes(std::string_view input, std::string& json) {
  const size_t bytes = input.size() >= value_bytes_ ? value_bytes_ : input.size() / 3 * 3;
  const size_t begin = json.size();
  json.resize(begin + (bytes + 2) / 3 * 4);
  EVP_EncodeBlock(reinterpret_cast<unsigned char*>(json.data() + begin),
                  reinterpret_cast<const unsigned char*>(input.data()), static_cast<int>(bytes));
  value_bytes_ -= bytes;
  if (value_bytes_ == 0) json += '"';
  return bytes;
}

absl::StatusOr<size_t> JsonPrinter::PrintField(std::string_view input, std::string& json) {
  std::string_view content = input;
  uint64_t tag = 0;
  if (!wire::TakeVarint(&content, &tag)) return 0;
  const FieldDescriptor* const field = open_.back().type->FindFieldByNumber(static_cast<int>(tag >> 3));
  if (field != nullptr &&
      (field->message_type() != nullptr || field->type() == FieldDescriptor::TYPE_BYTES)) {
    uint64_t size = 0;
    if (!wire::TakeVarint(&content, &size)) return 0;
    const size_t head = input.size() - content.size();
    if (field->message_type() != nullptr) {
      BeginValue(*field, json);
      open_.push_back({.type = field->message_type(), .end = offset_ + head + size});
      return head;
    }
    if (size > 0) {
      BeginValue(*field, json);
      json += '"';
      value_bytes_ = size;
      return head;
    }
  }
  wire::Reader reader(input);
  wire::Field scalar;
  if (!reader.Next(&scalar)) return 0;
  input.remove_suffix(reader.rest().size());
  if (field != nullptr)
    KVORUM_RETURN_IF_ERROR(
        PrintScalar(*field, input, scalar.type == wire::Type::kVarint ? scalar.varint : 0, json));
  return input.size();
}

absl::Status JsonPrinter::PrintScalar(const FieldDescriptor& field, std::string_view encoded, uint64_t number,
                                      std::string& json) {
  // Each record and event has such fields, and the library takes microseconds for one.
  const auto* const named =
      field.enum_type() == nullptr ? nullptr : field.enum_type()->FindValueByNumber(static_cast<int>(number));
  const bool is_signed = field.type() == FieldDescriptor::TYPE_INT64;
  if (number != 0 && (named != nullptr || is_signed || field.type() == FieldDescriptor::TYPE_UINT64)) {
    BeginValue(field, json);
    absl::StrAppend(&json, "\"",
                    named != nullptr ? named->name()
                    : is_signed      ? absl::StrCat(static_cast<int64_t>(number))
                                     : absl::StrCat(number),
                    "\"");
    return absl::OkStatus();
  }
  KVORUM_ASSIGN_OR_RETURN(const std::string object, MessageToJson(*field.containing_type(), encoded));
  const size_t colon = object.find(':');
  if (colon == std::string::npos) return absl::OkStatus();  // a default value
  const size_t around = field.is_repeated() ? 2 : 1;
  BeginValue(field, json);
  json.append(object, colon + around, object.size() - colon - 2 * around);
  return absl::OkStatus();
}

void JsonPrinter::BeginValue(const FieldDescriptor& field, std::string& json) {
  const FieldDescriptor* const last = std::exchange(open_.back().last_field, &field);
  if (last == &field && field.is_repeated()) return json.push_back(',');
  absl::StrAppend(&json,
                  last == nullptr       ? "{\""
                  : last->is_repeated() ? "],\""
                                        : ",\"",
                  field.name(), field.is_repeated() ? "\":[" : "\":");
}

void JsonPrinter::CloseObjects(std::string& json) {
  for (; !open_.empty() && open_.back().end == offset_; open_.pop_back()) {
    const FieldDescriptor* const last = open_.back().last_field;
    json += last == nullptr ? "{}" : last->is_repeated() ? "]}" : "}";
  }
}

}  // namespace kvorum::api_gateway
