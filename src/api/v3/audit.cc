#include "api/v3/audit.h"

#include <algorithm>
#include <array>
#include <memory>
#include <string>

#include "api/v3/errors.h"
#include "base/check.h"
#include "base/status.h"
#include "google/protobuf/descriptor.h"
#include "google/protobuf/dynamic_message.h"
#include "store/auth/errors.h"

namespace kvorum::api_v3 {
namespace {

using google::protobuf::FieldDescriptor;
using google::protobuf::Message;

constexpr size_t kMaxRequestBytes = 1024;

/// `status` is in the form that the client gets. As in etcd, the errors of locks and elections have only the
/// message of the original error, with the code Unknown.
bool WasRefused(const absl::Status& status) {
  if (status.ok()) return false;
  const auto matches = [&status](const absl::Status& refusal) {
    return status.message() == ToClientError(refusal).message();
  };
  return absl::IsPermissionDenied(status) || absl::IsUnauthenticated(status) ||
         std::ranges::any_of(std::array{auth::UserEmptyError(), auth::AuthenticationFailedError(),
                                        auth::NoPasswordUserError(), auth::PermissionDeniedError(),
                                        auth::InvalidTokenError()},
                             matches);
}

bool IsSecret(const FieldDescriptor& field) {
  const std::string_view name = field.name();
  return name == "value" || name == "password" || name == "hashedPassword" || name == "token";
}

void RemoveSecrets(Message& message) {
  const auto* const reflection = message.GetReflection();
  std::vector<const FieldDescriptor*> fields;
  reflection->ListFields(message, &fields);
  for (const FieldDescriptor* field : fields) {
    if (IsSecret(*field)) {
      reflection->ClearField(&message, field);
    } else if (field->cpp_type() != FieldDescriptor::CPPTYPE_MESSAGE) {
      continue;
    } else if (field->is_repeated()) {
      for (int i = 0; i < reflection->FieldSize(message, field); ++i) {
        RemoveSecrets(*reflection->MutableRepeatedMessage(&message, field, i));
      }
    } else {
      RemoveSecrets(*reflection->MutableMessage(&message, field));
    }
  }
}

/// Returns the request in protobuf text format, without secrets.
std::string TextOf(std::string_view method, std::string_view request, bool has_succeeded) {
  std::string name(method.substr(1));
  std::replace(name.begin(), name.end(), '/', '.');
  const auto* const known = google::protobuf::DescriptorPool::generated_pool()->FindMethodByName(name);
  if (known == nullptr) return {};
  const std::unique_ptr<Message> message(
      google::protobuf::MessageFactory::generated_factory()->GetPrototype(known->input_type())->New());
  if (!message->ParseFromArray(request.data(), static_cast<int>(request.size()))) return "malformed";
  // No valid setting is a secret, but a mistaken one may be.
  if (!has_succeeded || known->input_type()->full_name() != "kvorumpb.SettingsRequest")
    RemoveSecrets(*message);
  return message->ShortDebugString();
}

}  // namespace

void AuditLog::Record(const grpc::CallInfo& info, std::string_view user, std::string_view request,
                      const absl::Status& status, int64_t revision) {
  const api_methods::Method* const method = api_methods::FindMethod(info.method);
  KVORUM_CHECK(method != nullptr, "{} has no row in api/methods", info.method);
  const Outcome outcome = WasRefused(status) ? Outcome::kRefused
                          : status.ok()      ? Outcome::kDone
                                             : Outcome::kFailed;
  const bool is_change = method->MayChange(request);
  if (!Covers(is_change || method->effect == api_methods::Effect::kLogin, outcome)) return;
  Write({.outcome = outcome,
         .user = user,
         .certificate = info.request == nullptr ? std::string_view() : info.request->common_name,
         .remote = info.remote,
         .method = info.method,
         .request = TextOf(info.method, request, status.ok()),
         .revision = is_change && status.ok() ? revision : 0,
         .error = MessageView(status)});
}

void AuditLog::Write(Line line) {
  if (line.request.size() > kMaxRequestBytes) {
    line.request.resize(kMaxRequestBytes);
    line.request += "…";
  }
  logger_.Write(LogLevel::kInfo, __FILE__, __LINE__,
                line.outcome == Outcome::kRefused ? "refused"
                : line.outcome == Outcome::kDone  ? "done"
                                                  : "failed",
                {{"user", line.user},
                 {"certificate", line.certificate},
                 {"remote", line.remote},
                 {"method", line.method},
                 {"request", line.request},
                 {"revision", line.revision},
                 {"error", line.error}});
}

}  // namespace kvorum::api_v3
