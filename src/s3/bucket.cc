#include "s3/bucket.h"

#include <openssl/evp.h>

#include <set>
#include <utility>

#include "absl/strings/escaping.h"
#include "absl/strings/str_replace.h"
#include "absl/time/clock.h"
#include "base/status.h"
#include "fmt/format.h"

namespace kvorum::s3 {
namespace {

/// With pauses that double, they take between three and six seconds.
constexpr int kAttempts = 7;
constexpr uint64_t kFirstPauseMilliseconds = 50;
/// No attempt begins later.
constexpr auto kPatience = std::chrono::seconds(20);

/// Empty where OpenSSL is not allowed to use the method.
std::string Digest(std::string_view data, const EVP_MD* method) {
  std::string digest(EVP_MAX_MD_SIZE, '\0');
  unsigned size = 0;
  EVP_Digest(data.data(), data.size(), reinterpret_cast<unsigned char*>(digest.data()), &size, method,
             nullptr);
  return digest.substr(0, size);
}

absl::Status Ignore(const std::string& /*answer*/) { return absl::OkStatus(); }

}  // namespace

absl::StatusOr<std::unique_ptr<Bucket>> Bucket::Open(const std::string& name, Settings settings) {
  KVORUM_ASSIGN_OR_RETURN(auto https, Https::Create(settings.Authorities()));
  auto bucket = std::make_unique<Bucket>(name, std::move(settings), std::move(https));
  KVORUM_RETURN_IF_ERROR(bucket->credentials_.CheckSource());
  return bucket;
}

Bucket::Bucket(const std::string& name, Settings settings, std::unique_ptr<Https> https)
    : settings_(std::move(settings)),
      url_(settings_.UrlOfBucket(name)),
      scope_(settings_.Region() + ":s3"),
      https_(std::move(https)),
      credentials_(&settings_, https_.get()) {}

absl::StatusOr<std::vector<Object>> Bucket::List(const std::string& prefix) {
  std::vector<Object> objects;
  std::set<std::string> tokens;
  Page page;
  do {
    if (!tokens.insert(page.next).second)
      return absl::UnavailableError(fmt::format("the listing of {} goes round in a circle", url_));
    // libcurl signs the parameters as they stand, so they are sorted here.
    const std::string url = fmt::format(
        "{}?{}encoding-type=url&list-type=2&prefix={}", url_,
        page.next.empty() ? "" : fmt::format("continuation-token={}&", Escaped(page.next)), Escaped(prefix));
    KVORUM_RETURN_IF_ERROR(Ask({.url = url}, [&](const std::string& answer) {
      absl::StatusOr<Page> parsed = ParseListing(answer, prefix);
      if (!parsed.ok())
        return absl::UnavailableError(fmt::format("GET {}: {}", url, std::string(parsed.status().message())));
      page = *std::move(parsed);
      return absl::OkStatus();
    }));
    std::ranges::move(page.objects, std::back_inserter(objects));
  } while (!page.next.empty());
  return objects;
}

absl::StatusOr<std::string> Bucket::Get(const std::string& key) {
  std::string content;
  KVORUM_RETURN_IF_ERROR(Ask({.url = UrlOf(key)}, [&content](std::string answer) {
    content = std::move(answer);
    return absl::OkStatus();
  }));
  return content;
}

absl::Status Bucket::Put(const std::string& key, std::string_view content) {
  Request request{.method = "PUT", .url = UrlOf(key), .body = content};
  // Object Lock needs a checksum, and this is the one that all servers know.
  const std::string md5 = Digest(content, EVP_md5());
  if (!md5.empty()) request.headers.push_back("Content-MD5: " + absl::Base64Escape(md5));
  return Ask(std::move(request), &Ignore);
}

absl::Status Bucket::Delete(const std::string& key) {
  const absl::Status deleted = Ask({.method = "DELETE", .url = UrlOf(key)}, &Ignore);
  return absl::IsNotFound(deleted) ? absl::OkStatus() : deleted;
}

std::string Bucket::UrlOf(const std::string& key) const {
  return url_ + absl::StrReplaceAll(Escaped(key), {{"%2F", "/"}});
}

absl::Status Bucket::Ask(Request request, absl::FunctionRef<absl::Status(std::string)> take) {
  request.headers.push_back("x-amz-content-sha256: " +
                            absl::BytesToHexString(Digest(request.body, EVP_sha256())));
  request.headers.emplace_back("Content-Type: application/octet-stream");
  request.scope = scope_;
  const MonotonicTime end = SystemClock().Now() + kPatience;
  uint64_t pause = kFirstPauseMilliseconds;
  for (int attempt = 1;; ++attempt, pause *= 2) {
    absl::Status status = AskOnce(request, take);
    const bool may_pass =
        absl::IsUnavailable(status) || (absl::IsPermissionDenied(status) && credentials_.OnRefused());
    if (!may_pass || attempt == kAttempts || SystemClock().Now() >= end || https_->HasGivenUp())
      return status;
    absl::SleepFor(absl::Milliseconds(pause + jitter_.Below(pause)));
  }
}

absl::Status Bucket::AskOnce(Request request, absl::FunctionRef<absl::Status(std::string)> take) {
  if (https_->HasGivenUp()) return absl::CancelledError("the time to finish is over");
  KVORUM_ASSIGN_OR_RETURN(const Keys keys, credentials_.Get());
  request.keys = &keys;
  KVORUM_ASSIGN_OR_RETURN(std::string answer, https_->Send(request));
  return take(std::move(answer));
}

}  // namespace kvorum::s3
