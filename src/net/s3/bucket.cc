#include "net/s3/bucket.h"

#include <openssl/evp.h>

#include <algorithm>
#include <set>
#include <utility>

#include "absl/strings/escaping.h"
#include "absl/strings/str_replace.h"
#include "absl/time/clock.h"
#include "base/percent.h"
#include "base/status.h"
#include "fmt/format.h"
#include "net/s3/errors.h"

namespace kvorum::s3 {
namespace {

/// With exponential back-off, the attempts take three to six seconds.
constexpr int kAttempts = 7;
constexpr uint64_t kFirstPauseMilliseconds = 50;
/// No attempt begins after this time. An unreachable server gets at least two attempts.
constexpr auto kRetryTimeout = 5 * kStallTimeout / 2;

/// Returns "" if OpenSSL is not allowed to use the method.
std::string Digest(std::string_view data, const EVP_MD* method) {
  std::string digest(EVP_MAX_MD_SIZE, '\0');
  unsigned size = 0;
  EVP_Digest(data.data(), data.size(), reinterpret_cast<unsigned char*>(digest.data()), &size, method,
             nullptr);
  return digest.substr(0, size);
}

std::string PathOf(const std::string& key) { return absl::StrReplaceAll(PercentEncode(key), {{"%2F", "/"}}); }

}  // namespace

Bucket::Bucket(std::string name, Settings settings)
    : name_(std::move(name)),
      settings_(std::move(settings)),
      https_(settings_.CaFile()),
      credentials_(&settings_, &https_) {}

absl::StatusOr<std::vector<Object>> Bucket::List(const std::string& prefix) {
  std::vector<Object> objects;
  std::set<std::string> tokens;
  Page page;
  do {
    if (!tokens.insert(page.next).second)
      return absl::UnavailableError(
          fmt::format("the listing of {} does not end: the server repeated a continuation token", url_));
    KVORUM_RETURN_IF_ERROR(Retry([&]() -> absl::Status {
      KVORUM_ASSIGN_OR_RETURN(page, ListPage(prefix, page.next));
      return absl::OkStatus();
    }));
    std::ranges::move(page.objects, std::back_inserter(objects));
  } while (!page.next.empty());
  return objects;
}

absl::StatusOr<std::string> Bucket::Get(const std::string& key) {
  absl::StatusOr<std::string> content;
  KVORUM_RETURN_IF_ERROR(Retry([&] { return (content = SendForObject(key, "GET")).status(); }));
  return content;
}

absl::Status Bucket::Put(const std::string& key, std::string_view content) {
  Request request{.method = "PUT", .url = PathOf(key), .body = content};
  // Object Lock needs a checksum, and all servers support MD5.
  const std::string md5 = Digest(content, EVP_md5());
  if (!md5.empty()) request.headers.push_back("Content-MD5: " + absl::Base64Escape(md5));
  return Retry([&] { return Send(request).status(); });
}

absl::Status Bucket::Delete(const std::string& key) {
  const absl::Status deleted = Retry([&] { return SendForObject(key, "DELETE").status(); });
  return absl::IsNotFound(deleted) ? absl::OkStatus() : deleted;
}

absl::Status Bucket::Retry(absl::FunctionRef<absl::Status()> attempt) {
  const MonotonicTime end = SystemClock().Now() + kRetryTimeout;
  uint64_t pause = kFirstPauseMilliseconds;
  for (int count = 1;; ++count, pause *= 2) {
    absl::Status status = attempt();
    const bool is_retryable =
        absl::IsUnavailable(status) || (absl::IsPermissionDenied(status) && credentials_.OnRefused());
    if (!is_retryable || count == kAttempts || SystemClock().Now() >= end || https_.HasGivenUp())
      return status;
    absl::SleepFor(absl::Milliseconds(pause + jitter_.Below(pause)));
  }
}

absl::StatusOr<Page> Bucket::ListPage(const std::string& prefix, const std::string& token) {
  // libcurl signs the parameters in the given order, so they are sorted here.
  const std::string query =
      fmt::format("?{}encoding-type=url&list-type=2&prefix={}",
                  token.empty() ? "" : fmt::format("continuation-token={}&", PercentEncode(token)),
                  PercentEncode(prefix));
  KVORUM_ASSIGN_OR_RETURN(const std::string body, Send({.url = query}));
  absl::StatusOr<Page> page = ParseListing(body, prefix);
  if (page.ok()) return page;
  return absl::UnavailableError(fmt::format("GET {}{}: {}", url_, query, page.status()));
}

/// Some servers report a missing object with 403, or with an unspecific 404. A listing decides.
absl::StatusOr<std::string> Bucket::SendForObject(const std::string& key, const char* method) {
  absl::StatusOr<std::string> body = Send({.method = method, .url = PathOf(key)});
  if (body.ok() || absl::IsNotFound(body.status()) || (last_status_ != 403 && last_status_ != 404))
    return body;
  const absl::StatusOr<Page> page = ListPage(key, "");
  if (!page.ok() || !page->next.empty() || std::ranges::contains(page->objects, key, &Object::key))
    return body;
  return absl::NotFoundError(fmt::format("{}{} does not exist", url_, PathOf(key)));
}

absl::StatusOr<std::string> Bucket::Send(Request request) {
  last_status_ = 0;
  if (https_.HasGivenUp())
    return absl::CancelledError("the request was canceled: the shutdown timeout has expired");
  KVORUM_ASSIGN_OR_RETURN(const Keys keys, credentials_.Get());
  if (url_.empty()) {
    const std::string region = region_.empty() ? settings_.Region() : region_;
    KVORUM_ASSIGN_OR_RETURN(url_, settings_.UrlOfBucket(name_, region));
    region_ = region;
  }
  request.url.insert(0, url_);
  request.headers.push_back("x-amz-content-sha256: " +
                            absl::BytesToHexString(Digest(request.body, EVP_sha256())));
  request.headers.emplace_back("Content-Type: application/octet-stream");
  request.keys = &keys;
  request.scope = region_ + ":s3";
  KVORUM_ASSIGN_OR_RETURN(Response response, https_.Send(request));
  last_status_ = response.status;
  if (const std::string region = RegionIn(response); !region.empty() && region != region_) {
    region_ = region;
    url_.clear();
    return absl::UnavailableError(fmt::format("the bucket {} is in the region {}", name_, region));
  }
  KVORUM_RETURN_IF_ERROR(StatusOfResponse(request, response));
  return std::move(response.body);
}

}  // namespace kvorum::s3
