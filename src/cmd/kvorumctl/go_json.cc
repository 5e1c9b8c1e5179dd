#include "cmd/kvorumctl/go_json.h"

#include "absl/strings/escaping.h"
#include "base/check.h"
#include "base/go_json.h"
#include "fmt/format.h"

namespace kvorum::ctl {
namespace {

using google::protobuf::FieldDescriptor;
using google::protobuf::Message;
using google::protobuf::Reflection;

/// Supports only the field types of etcd's messages: no maps, groups or floating-point numbers.
class Writer {
 public:
  explicit Writer(Ids ids) : ids_(ids) {}

  void Object(const Message& message) {
    text += '{';
    // Go wraps the oneof of a ResponseOp in a separate field.
    const bool wrapped = message.GetDescriptor()->name() == "ResponseOp";
    if (wrapped) text += "\"Response\":{";
    Fields(message);
    text += wrapped ? "}}" : "}";
  }

  void Fields(const Message& message) {
    const auto* descriptor = message.GetDescriptor();
    const Reflection& reflection = *message.GetReflection();
    bool first = true;
    for (int i = 0; i < descriptor->field_count(); ++i) {
      const FieldDescriptor* field = descriptor->field(i);
      const bool is_id = ids_ == Ids::kHex && IsId(field->name());
      if (field->is_repeated() ? reflection.FieldSize(message, field) == 0
                               : !reflection.HasField(message, field) && !is_id) {
        continue;
      }
      if (!first) text += ',';
      first = false;
      text += fmt::format("\"{}\":", field->name());
      if (is_id) {
        text += fmt::format("\"{:x}\"", reflection.GetUInt64(message, field));
      } else if (field->is_repeated()) {
        Array(message, field);
      } else {
        Value(message, field, -1);
      }
    }
  }

  std::string text;

 private:
  static bool IsId(const std::string& name) {
    return name == "cluster_id" || name == "member_id" || name == "ID";
  }

  void Array(const Message& message, const FieldDescriptor* field) {
    text += '[';
    for (int i = 0; i < message.GetReflection()->FieldSize(message, field); ++i) {
      if (i > 0) text += ',';
      Value(message, field, i);
    }
    text += ']';
  }

  /// `at` is the index in a repeated field, or -1 for a singular field.
  void Value(const Message& message, const FieldDescriptor* field, int at) {
    const Reflection& reflection = *message.GetReflection();
    const auto number = [&](auto single, auto repeated) {
      text += fmt::format(
          "{}", at < 0 ? (reflection.*single)(message, field) : (reflection.*repeated)(message, field, at));
    };
    switch (field->cpp_type()) {
      case FieldDescriptor::CPPTYPE_INT32:
        return number(&Reflection::GetInt32, &Reflection::GetRepeatedInt32);
      case FieldDescriptor::CPPTYPE_INT64:
        return number(&Reflection::GetInt64, &Reflection::GetRepeatedInt64);
      case FieldDescriptor::CPPTYPE_UINT32:
        return number(&Reflection::GetUInt32, &Reflection::GetRepeatedUInt32);
      case FieldDescriptor::CPPTYPE_UINT64:
        return number(&Reflection::GetUInt64, &Reflection::GetRepeatedUInt64);
      case FieldDescriptor::CPPTYPE_BOOL:
        return number(&Reflection::GetBool, &Reflection::GetRepeatedBool);
      case FieldDescriptor::CPPTYPE_ENUM:
        return number(&Reflection::GetEnumValue, &Reflection::GetRepeatedEnumValue);
      case FieldDescriptor::CPPTYPE_MESSAGE:
        return Object(at < 0 ? reflection.GetMessage(message, field)
                             : reflection.GetRepeatedMessage(message, field, at));
      case FieldDescriptor::CPPTYPE_STRING: {
        const std::string value =
            at < 0 ? reflection.GetString(message, field) : reflection.GetRepeatedString(message, field, at);
        if (field->type() == FieldDescriptor::TYPE_STRING) return AppendJsonString(text, value);
        text += '"' + absl::Base64Escape(value) + '"';
        return;
      }
      case FieldDescriptor::CPPTYPE_DOUBLE:
      case FieldDescriptor::CPPTYPE_FLOAT:
        break;
    }
    KVORUM_CHECK(false, "etcd's messages have no field of type {}", field->cpp_type_name());
  }

  const Ids ids_;
};

}  // namespace

std::string GoJson(const Message& message, Ids ids) {
  Writer writer(ids);
  writer.Object(message);
  return std::move(writer.text);
}

std::string GoJsonFields(const Message& header) {
  Writer writer(Ids::kNumbers);
  writer.Fields(header);
  return writer.text.empty() ? "" : std::move(writer.text) + ",";
}

}  // namespace kvorum::ctl
