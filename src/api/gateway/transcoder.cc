#include "api/gateway/transcoder.h"

#include <algorithm>
#include <memory>
#include <utility>

#include "api/gateway/json_decoder.h"
#include "base/check.h"
#include "base/status.h"
#include "boost/beast/http/status.hpp"
#include "boost/json/object.hpp"
#include "boost/json/serialize.hpp"
#include "boost/json/string.hpp"
#include "boost/json/value.hpp"
#include "fmt/format.h"
#include "google/protobuf/io/coded_stream.h"
#include "google/protobuf/message.h"
#include "google/protobuf/util/json_util.h"
#include "proto/rpc.pb.h"

namespace kvorum::api_gateway {
namespace {

std::unique_ptr<google::protobuf::Message> New(const google::protobuf::Descriptor& type) {
  const auto* prototype = google::protobuf::MessageFactory::generated_factory()->GetPrototype(&type);
  KVORUM_CHECK(prototype != nullptr, "{} is no generated class", type.full_name());
  return std::unique_ptr<google::protobuf::Message>(prototype->New());
}

/// Of messages in a response. More than any transaction has that a member accepts, because the response to
/// one that was applied must reach the client.
constexpr int kMaxResponseDepth = 1000;

absl::Status AppendJson(const google::protobuf::Message& message, std::string* json) {
  google::protobuf::util::JsonPrintOptions options;
  options.preserve_proto_field_names = true;
  std::string printed;
  const auto status = google::protobuf::util::MessageToJsonString(message, &printed, options);
  if (!status.ok()) return absl::InternalError(std::string(status.message()));
  if (json->empty()) {
    *json = std::move(printed);
  } else {
    *json += printed;
  }
  return absl::OkStatus();
}

/// The library prints no more than 64 levels, so nested transactions are put together here.
absl::Status AppendTxnJson(etcdserverpb::TxnResponse& txn, std::string* json) {
  const auto is_nested = [](const etcdserverpb::ResponseOp& op) { return op.has_response_txn(); };
  if (std::none_of(txn.responses().begin(), txn.responses().end(), is_nested)) return AppendJson(txn, json);
  google::protobuf::RepeatedPtrField<etcdserverpb::ResponseOp> responses;
  responses.Swap(txn.mutable_responses());
  KVORUM_RETURN_IF_ERROR(AppendJson(txn, json));
  json->pop_back();  // the closing brace
  *json += json->back() == '{' ? R"("responses":[)" : R"(,"responses":[)";
  for (etcdserverpb::ResponseOp& op : responses) {
    if (is_nested(op)) {
      *json += R"({"response_txn":)";
      KVORUM_RETURN_IF_ERROR(AppendTxnJson(*op.mutable_response_txn(), json));
      *json += '}';
    } else {
      KVORUM_RETURN_IF_ERROR(AppendJson(op, json));
    }
    *json += ',';
  }
  json->back() = ']';
  *json += '}';
  return absl::OkStatus();
}

boost::json::object FieldsOf(const absl::Status& status) {
  return {{"code", static_cast<int>(status.code())}, {"message", MessageView(status)}};
}

}  // namespace

absl::StatusOr<std::string> JsonToMessage(const google::protobuf::Descriptor& type, std::string_view json) {
  const std::unique_ptr<google::protobuf::Message> message = New(type);
  if (json.empty()) return std::string();
  KVORUM_RETURN_IF_ERROR(DecodeJson(json, message.get()));
  return message->SerializeAsString();
}

absl::StatusOr<std::string> MessageToJson(const google::protobuf::Descriptor& type,
                                          std::string_view message) {
  const std::unique_ptr<google::protobuf::Message> parsed = New(type);
  google::protobuf::io::CodedInputStream input(reinterpret_cast<const uint8_t*>(message.data()),
                                               static_cast<int>(message.size()));
  input.SetRecursionLimit(kMaxResponseDepth);
  if (!parsed->ParseFromCodedStream(&input) || !input.ConsumedEntireMessage()) {
    return absl::InternalError(fmt::format("the response is not a valid {}", type.full_name()));
  }
  std::string json;
  auto* const txn = google::protobuf::DynamicCastToGenerated<etcdserverpb::TxnResponse>(parsed.get());
  KVORUM_RETURN_IF_ERROR(txn != nullptr ? AppendTxnJson(*txn, &json) : AppendJson(*parsed, &json));
  return json;
}

absl::StatusOr<std::optional<std::string>> JsonSplitter::Next() {
  const std::optional<std::string> none;
  if (depth_ == 0) {
    while (begin_ < buffer_.size() && IsSpace(buffer_[begin_])) ++begin_;
    if (begin_ == buffer_.size()) {
      Compact();
      return none;
    }
    if (buffer_[begin_] != '{') return WhyNoObject(std::string_view(buffer_).substr(begin_));
    scanned_ = begin_;
  }
  const absl::Status too_large = absl::ResourceExhaustedError(
      fmt::format("grpc: received message larger than max ({} vs. {})", buffer_.size() - begin_, max_bytes_));
  while (scanned_ < buffer_.size()) {
    const char c = buffer_[scanned_++];
    if (in_string_) {
      in_string_ = escaped_ || c != '"';
      escaped_ = !escaped_ && c == '\\';
    } else if (c == '"') {
      in_string_ = true;
    } else if (c == '{' || c == '[') {
      ++depth_;
    } else if ((c == '}' || c == ']') && --depth_ == 0) {
      if (scanned_ - begin_ > max_bytes_) return too_large;
      std::string object = buffer_.substr(begin_, scanned_ - begin_);
      begin_ = scanned_;
      return std::optional<std::string>(std::move(object));
    }
  }
  if (scanned_ - begin_ > max_bytes_) return too_large;
  Compact();
  return none;
}

void JsonSplitter::Compact() {
  buffer_.erase(0, begin_);
  scanned_ -= std::min(scanned_, begin_);
  begin_ = 0;
}

absl::Status JsonSplitter::CheckEnd() const {
  size_t begin = begin_;
  while (begin < buffer_.size() && IsSpace(buffer_[begin])) ++begin;
  return begin == buffer_.size() ? absl::OkStatus() : WhyNoObject(std::string_view(buffer_).substr(begin));
}

std::string ErrorJson(const absl::Status& status, ErrorFields fields) {
  boost::json::object error = FieldsOf(status);
  if (fields == ErrorFields::kAlsoOlder) error["error"] = MessageView(status);
  return boost::json::serialize(error);
}

std::string StreamErrorJson(const absl::Status& status, ErrorFields fields) {
  boost::json::object error = FieldsOf(status);
  if (fields == ErrorFields::kAlsoOlder) {
    const int http_code = HttpStatusOf(status.code());
    error["grpc_code"] = static_cast<int>(status.code());
    error["http_code"] = http_code;
    error["http_status"] =
        boost::beast::http::obsolete_reason(static_cast<boost::beast::http::status>(http_code));
  }
  return fmt::format("{{\"error\":{}}}\n", boost::json::serialize(error));
}

int HttpStatusOf(absl::StatusCode code) {
  using enum absl::StatusCode;
  switch (code) {
    case kOk:
      return 200;
    case kCancelled:
      return 499;
    case kInvalidArgument:
    case kFailedPrecondition:
    case kOutOfRange:
      return 400;
    case kDeadlineExceeded:
      return 504;
    case kNotFound:
      return 404;
    case kAlreadyExists:
    case kAborted:
      return 409;
    case kPermissionDenied:
      return 403;
    case kUnauthenticated:
      return 401;
    case kResourceExhausted:
      return 429;
    case kUnimplemented:
      return 501;
    case kUnavailable:
      return 503;
    default:
      return 500;
  }
}

}  // namespace kvorum::api_gateway
