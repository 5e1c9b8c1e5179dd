#include <memory>
#include <optional>
#include <string>
#include <utility>

#include "api/v3/core.h"
#include "api/v3/services.h"
#include "fmt/format.h"
#include "store/auth/basic_credentials.h"

namespace kvorum::api_v3 {
namespace {

class HttpPassage final : public http::Passage {
 public:
  HttpPassage(Core* core, const http::Request& request, std::string_view shown_path)
      : core_(*core), request_(request.shared_from_this()), path_(shown_path) {}
  HttpPassage(const HttpPassage&) = delete;
  HttpPassage& operator=(const HttpPassage&) = delete;
  /// A write may be applied although its client has left.
  ~HttpPassage() override { Record(Outcome::kFailed, "the client has left"); }

  absl::Status Admit(bool is_checked, size_t bytes) override {
    if (!is_checked) return absl::OkStatus();
    user_ = CheckedUser();
    UserLimits* const limits = core_.options().user_limits;
    return limits == nullptr ? absl::OkStatus() : limits->Take(user_, bytes);
  }

  void OnHead(int status) override {
    if (status < 400) return Record(Outcome::kDone, "");
    Record(status == 401 ? Outcome::kRefused : Outcome::kFailed, fmt::format("status {}", status));
  }

 private:
  using Outcome = AuditLog::Outcome;

  std::optional<auth::BasicCredentials> BasicLogin() const {
    const std::string_view* const header = request_->Find("authorization");
    return header == nullptr ? std::nullopt : auth::ParseBasicCredentials(*header);
  }

  std::string CheckedUser() const {
    if (const auto login = BasicLogin()) return login->user;
    const absl::StatusOr<auth::Identity> caller = core_.gate().Identify(
        {.remote = request_->remote, .metadata = request_->headers, .request = request_});
    return caller.ok() && !caller->user.empty() ? caller->user : "guest";
  }

  void Record(Outcome outcome, std::string_view error) {
    AuditLog* const log = core_.options().audit;
    // A GET of /new creates a discovery token.
    const bool is_change = (request_->method != "GET" && request_->method != "HEAD") || path_ == "/new";
    if (std::exchange(is_recorded_, true) || log == nullptr || !log->Covers(is_change, outcome)) return;
    const auto login = outcome == Outcome::kRefused ? BasicLogin() : std::nullopt;
    log->Write({.outcome = outcome,
                .user = user_,
                .certificate = request_->common_name,
                .remote = request_->remote,
                .method = request_->method,
                .request = login ? fmt::format("as {}: {}", login->user, path_) : path_,
                .revision = 0,
                .error = error});
  }

  Core& core_;
  const std::shared_ptr<const http::Request> request_;  // shared with the connection
  const std::string path_;
  std::string user_;  // empty until the credentials are accepted
  bool is_recorded_ = false;
};

}  // namespace

http::OpenPassage Services::NewPassages() {
  if (core_->options().audit == nullptr && core_->options().user_limits == nullptr) return nullptr;
  return [core = core_.get()](const http::Request& request, std::string_view shown_path,
                              http::ResponseWriter& writer) {
    writer.SetPassage(std::make_unique<HttpPassage>(core, request, shown_path));
  };
}

}  // namespace kvorum::api_v3
