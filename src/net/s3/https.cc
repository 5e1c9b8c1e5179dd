#include "net/s3/https.h"

#include <curl/curl.h>
#include <dlfcn.h>

#include <algorithm>
#include <utility>

#include "absl/cleanup/cleanup.h"
#include "absl/strings/ascii.h"
#include "absl/strings/match.h"
#include "base/check.h"
#include "base/status.h"
#include "fmt/format.h"
#include "net/http/tls/system_cas.h"

// Null, except in the static programs.
#pragma weak curl_easy_init
#pragma weak curl_easy_cleanup
#pragma weak curl_easy_reset
#pragma weak curl_easy_setopt
#pragma weak curl_easy_getinfo
#pragma weak curl_easy_perform
#pragma weak curl_easy_strerror
#pragma weak curl_slist_append
#pragma weak curl_slist_free_all

namespace kvorum::s3 {
namespace {

constexpr long kLocalSeconds = 2;
constexpr size_t kMaxResponseBytes = size_t{1} << 30;

template <typename Function>
bool Find(void* library, const char* name, Function* function) {
  *function = reinterpret_cast<Function>(dlsym(library, name));
  return *function != nullptr;
}

size_t Append(char* data, size_t /*one*/, size_t count, void* to) {
  std::string& body = *static_cast<std::string*>(to);
  body.append(data, count);
  return body.size() > kMaxResponseBytes ? 0 : count;
}

size_t NoteRegion(char* data, size_t /*one*/, size_t count, void* region) {
  constexpr absl::string_view kName = "x-amz-bucket-region:";
  if (const absl::string_view line(data, count); absl::StartsWithIgnoreCase(line, kName))
    *static_cast<std::string*>(region) = std::string(absl::StripAsciiWhitespace(line.substr(kName.size())));
  return count;
}

/// Called by libcurl at least once a second.
int ShouldAbort(void* https, curl_off_t, curl_off_t, curl_off_t, curl_off_t) {
  return static_cast<const Https*>(https)->HasGivenUp() ? 1 : 0;
}

absl::StatusCode CodeOf(CURLcode code) {
  if (code == CURLE_ABORTED_BY_CALLBACK) return absl::StatusCode::kCancelled;
  const bool is_permanent = code == CURLE_PEER_FAILED_VERIFICATION || code == CURLE_SSL_CACERT_BADFILE ||
                            code == CURLE_URL_MALFORMAT || code == CURLE_UNSUPPORTED_PROTOCOL ||
                            code == CURLE_WRITE_ERROR;
  return is_permanent ? absl::StatusCode::kFailedPrecondition : absl::StatusCode::kUnavailable;
}

}  // namespace

/// Unless libcurl is linked, it is loaded on first use, because its thirty or so libraries would triple the
/// startup time.
struct Https::Library {
  decltype(&curl_easy_init) init = &curl_easy_init;
  decltype(&curl_easy_cleanup) cleanup = &curl_easy_cleanup;
  decltype(&curl_easy_reset) reset = &curl_easy_reset;
  CURLcode (*setopt)(CURL*, CURLoption, ...) = &curl_easy_setopt;
  CURLcode (*getinfo)(CURL*, CURLINFO, ...) = &curl_easy_getinfo;
  decltype(&curl_easy_perform) perform = &curl_easy_perform;
  decltype(&curl_easy_strerror) strerror = &curl_easy_strerror;
  decltype(&curl_slist_append) append = &curl_slist_append;
  decltype(&curl_slist_free_all) free_list = &curl_slist_free_all;
};

absl::StatusOr<const Https::Library*> Https::Load() {
  static const absl::StatusOr<const Library*> loaded = []() -> absl::StatusOr<const Library*> {
    static Library curl;
    if (curl.init != nullptr) return &curl;
    void* const library = dlopen("libcurl.so.4", RTLD_NOW | RTLD_LOCAL);
    if (library == nullptr) {
      return absl::FailedPreconditionError(fmt::format("s3:// needs libcurl, which cannot be loaded: {}",
                                                       dlerror()));  // NOLINT: once, and first
    }
    const bool whole =
        Find(library, "curl_easy_init", &curl.init) && Find(library, "curl_easy_cleanup", &curl.cleanup) &&
        Find(library, "curl_easy_reset", &curl.reset) && Find(library, "curl_easy_setopt", &curl.setopt) &&
        Find(library, "curl_easy_getinfo", &curl.getinfo) &&
        Find(library, "curl_easy_perform", &curl.perform) &&
        Find(library, "curl_easy_strerror", &curl.strerror) &&
        Find(library, "curl_slist_append", &curl.append) &&
        Find(library, "curl_slist_free_all", &curl.free_list);
    if (!whole) return absl::FailedPreconditionError("this libcurl is too old for s3://");
    return &curl;
  }();
  return loaded;
}

Https::~Https() {
  if (handle_ != nullptr) curl_->cleanup(handle_);
}

template <typename Option, typename Value>
void Https::Set(Option option, Value value) {
  curl_->setopt(handle_, option, value);
}

void Https::SetCas() {
  if (!ca_file_.empty()) return Set(CURLOPT_CAINFO, ca_file_.c_str());
  if (!system_cas_) system_cas_ = http::ReadSystemCasAsPem();
  curl_blob cas{.data = system_cas_->data(), .len = system_cas_->size(), .flags = CURL_BLOB_NOCOPY};
  if (cas.len > 0) Set(CURLOPT_CAINFO_BLOB, &cas);
}

void Https::SetLimits(bool is_local) {
  Set(CURLOPT_NOSIGNAL, 1L);
  Set(CURLOPT_EXPECT_100_TIMEOUT_MS, 1L);  // an empty Expect header would be signed, but not sent
  Set(CURLOPT_CONNECTTIMEOUT, long{kStallTimeout.count()});
  Set(CURLOPT_LOW_SPEED_LIMIT, 1024L);
  Set(CURLOPT_LOW_SPEED_TIME, long{kStallTimeout.count()});
  Set(CURLOPT_PROTOCOLS_STR, "http,https");
  Set(CURLOPT_NOPROGRESS, 0L);
  Set(CURLOPT_XFERINFOFUNCTION, &ShouldAbort);
  Set(CURLOPT_XFERINFODATA, this);
  if (!is_local) return;
  Set(CURLOPT_NOPROXY, "*");
  Set(CURLOPT_TIMEOUT, kLocalSeconds);
}

absl::StatusOr<Response> Https::Send(const Request& request) {
  if (handle_ == nullptr) {
    KVORUM_ASSIGN_OR_RETURN(curl_, Load());
    handle_ = curl_->init();
    KVORUM_CHECK(handle_ != nullptr, "out of memory");
  }
  std::vector<std::string> lines = request.headers;
  curl_->reset(handle_);
  SetLimits(request.is_local);
  if (!request.url.starts_with("http://")) SetCas();
  if (const Keys* keys = request.keys) {
    Set(CURLOPT_AWS_SIGV4, ("aws:amz:" + request.scope).c_str());  // libcurl copies strings
    Set(CURLOPT_USERNAME, keys->id.c_str());
    Set(CURLOPT_PASSWORD, keys->secret.c_str());
    if (!keys->token.empty()) lines.push_back("x-amz-security-token: " + keys->token);
  }
  curl_slist* headers = nullptr;
  const absl::Cleanup free_headers = [this, &headers] { curl_->free_list(headers); };
  for (const std::string& line : lines) {
    if (line.find_first_of("\r\n") != std::string::npos)
      return absl::FailedPreconditionError("a token has more than one line");
    headers = curl_->append(headers, line.c_str());
  }
  Set(CURLOPT_HTTPHEADER, headers);
  Set(CURLOPT_URL, request.url.c_str());
  Set(CURLOPT_CUSTOMREQUEST, request.method);
  if (request.method[0] == 'P') {
    Set(CURLOPT_POSTFIELDS, request.body.empty() ? "" : request.body.data());
    Set(CURLOPT_POSTFIELDSIZE_LARGE, static_cast<curl_off_t>(request.body.size()));
  }
  Response response;
  Set(CURLOPT_WRITEFUNCTION, &Append);
  Set(CURLOPT_WRITEDATA, &response.body);
  Set(CURLOPT_HEADERFUNCTION, &NoteRegion);
  Set(CURLOPT_HEADERDATA, &response.region);
  if (const CURLcode code = curl_->perform(handle_); code != CURLE_OK) {
    const char* const advice =
        code == CURLE_PEER_FAILED_VERIFICATION ? "; for a private CA, set AWS_CA_BUNDLE" : "";
    return absl::Status(
        CodeOf(code), fmt::format("{} {}: {}{}", request.method, request.url, curl_->strerror(code), advice));
  }
  curl_->getinfo(handle_, CURLINFO_RESPONSE_CODE, &response.status);
  const char* type = nullptr;
  curl_->getinfo(handle_, CURLINFO_CONTENT_TYPE, &type);
  if (type != nullptr) response.content_type = type;
  return response;
}

}  // namespace kvorum::s3
