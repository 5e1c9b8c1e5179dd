#include "s3/https.h"

#include <curl/curl.h>
#include <dlfcn.h>

#include <algorithm>
#include <utility>

#include "absl/cleanup/cleanup.h"
#include "absl/strings/ascii.h"
#include "base/check.h"
#include "base/status.h"
#include "fmt/format.h"
#include "s3/xml.h"

namespace kvorum::s3 {
namespace {

constexpr long kConnectSeconds = 10;
constexpr long kLocalSeconds = 2;
/// A transfer that is slower than a kilobyte a second for so long is given up.
constexpr long kStalledSeconds = 30;
constexpr size_t kMostAnswerBytes = size_t{1} << 30;

template <typename Function>
bool Find(void* library, const char* name, Function* function) {
  *function = reinterpret_cast<Function>(dlsym(library, name));
  return *function != nullptr;
}

size_t Append(char* data, size_t /*one*/, size_t count, void* to) {
  std::string& answer = *static_cast<std::string*>(to);
  answer.append(data, count);
  return answer.size() > kMostAnswerBytes ? 0 : count;
}

/// libcurl calls it at least once a second.
int ShouldAbort(void* https, curl_off_t, curl_off_t, curl_off_t, curl_off_t) {
  return static_cast<const Https*>(https)->HasGivenUp() ? 1 : 0;
}

absl::StatusCode CodeOf(CURLcode code) {
  if (code == CURLE_ABORTED_BY_CALLBACK) return absl::StatusCode::kCancelled;
  const bool lasts = code == CURLE_PEER_FAILED_VERIFICATION || code == CURLE_SSL_CACERT_BADFILE ||
                     code == CURLE_URL_MALFORMAT || code == CURLE_UNSUPPORTED_PROTOCOL ||
                     code == CURLE_WRITE_ERROR;
  return lasts ? absl::StatusCode::kFailedPrecondition : absl::StatusCode::kUnavailable;
}

absl::Status ErrorOf(const Request& request, long status, const std::string& answer) {
  const XmlElement error = ParseXml(answer).value_or(XmlElement());
  const std::string code = error.TextOf("Code");
  const std::string why = error.Find("Message") != nullptr ? error.TextOf("Message") : answer.substr(0, 200);
  const std::string text = fmt::format("{} {}: status {}: {}", request.method, request.url, status, why);
  const bool passes = code == "RequestTimeout" || code == "BadDigest" || code == "Throttling" ||
                      code == "IDPCommunicationError";
  if (status >= 500 || status == 429 || status == 408 || passes) return absl::UnavailableError(text);
  if (status == 404) return absl::NotFoundError(text);
  // A token that has ended gets 400.
  if (status == 400 || status == 401 || status == 403) return absl::PermissionDeniedError(text);
  return absl::FailedPreconditionError(text);
}

}  // namespace

/// libcurl is loaded when the first bucket is used: it brings some thirty libraries, which would triple the
/// start of every program of ours.
struct Https::Library {
  decltype(&curl_easy_init) init = nullptr;
  decltype(&curl_easy_cleanup) cleanup = nullptr;
  decltype(&curl_easy_reset) reset = nullptr;
  CURLcode (*setopt)(CURL*, CURLoption, ...) = nullptr;
  CURLcode (*getinfo)(CURL*, CURLINFO, ...) = nullptr;
  decltype(&curl_easy_perform) perform = nullptr;
  decltype(&curl_easy_strerror) strerror = nullptr;
  decltype(&curl_slist_append) append = nullptr;
  decltype(&curl_slist_free_all) free_list = nullptr;
};

absl::StatusOr<const Https::Library*> Https::Load() {
  static const absl::StatusOr<const Library*> loaded = []() -> absl::StatusOr<const Library*> {
    void* const library = dlopen("libcurl.so.4", RTLD_NOW | RTLD_LOCAL);
    if (library == nullptr) {
      return absl::FailedPreconditionError(fmt::format("s3:// needs libcurl, which cannot be loaded: {}",
                                                       dlerror()));  // NOLINT: once, and first
    }
    static Library curl;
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

std::string Escaped(std::string_view text) {
  std::string result;
  for (const char c : text) {
    const auto byte = static_cast<unsigned char>(c);
    const bool stays =
        absl::ascii_isalnum(byte) || std::string_view("-._~").find(c) != std::string_view::npos;
    result += stays ? std::string(1, c) : fmt::format("%{:02X}", byte);
  }
  return result;
}

absl::StatusOr<std::unique_ptr<Https>> Https::Create(std::string authorities) {
  KVORUM_ASSIGN_OR_RETURN(const Library* library, Load());
  return std::unique_ptr<Https>(new Https(library, std::move(authorities)));
}

Https::Https(const Library* library, std::string authorities)
    : curl_(*library), authorities_(std::move(authorities)), handle_(curl_.init()) {
  KVORUM_CHECK(handle_ != nullptr, "out of memory");
}

Https::~Https() { curl_.cleanup(handle_); }

template <typename Option, typename Value>
void Https::Set(Option option, Value value) {
  curl_.setopt(handle_, option, value);
}

void Https::SetLimits(bool is_local) {
  Set(CURLOPT_NOSIGNAL, 1L);
  Set(CURLOPT_EXPECT_100_TIMEOUT_MS, 1L);  // a header that forbids it would be signed, and not sent
  Set(CURLOPT_CONNECTTIMEOUT, kConnectSeconds);
  Set(CURLOPT_LOW_SPEED_LIMIT, 1024L);
  Set(CURLOPT_LOW_SPEED_TIME, kStalledSeconds);
  Set(CURLOPT_PROTOCOLS_STR, "http,https");
  Set(CURLOPT_NOPROGRESS, 0L);
  Set(CURLOPT_XFERINFOFUNCTION, &ShouldAbort);
  Set(CURLOPT_XFERINFODATA, this);
  if (!authorities_.empty()) Set(CURLOPT_CAINFO, authorities_.c_str());
  if (!is_local) return;
  Set(CURLOPT_NOPROXY, "*");
  Set(CURLOPT_TIMEOUT, kLocalSeconds);
}

absl::StatusOr<std::string> Https::Send(const Request& request) {
  std::vector<std::string> lines = request.headers;
  curl_.reset(handle_);
  SetLimits(request.is_local);
  if (const Keys* keys = request.keys) {
    Set(CURLOPT_AWS_SIGV4, ("aws:amz:" + request.scope).c_str());  // libcurl copies texts
    Set(CURLOPT_USERNAME, keys->id.c_str());
    Set(CURLOPT_PASSWORD, keys->secret.c_str());
    if (!keys->token.empty()) lines.push_back("x-amz-security-token: " + keys->token);
  }
  curl_slist* headers = nullptr;
  const absl::Cleanup free_headers = [this, &headers] { curl_.free_list(headers); };
  for (const std::string& line : lines) {
    if (line.find_first_of("\r\n") != std::string::npos)
      return absl::FailedPreconditionError("a token has more than one line");
    headers = curl_.append(headers, line.c_str());
  }
  Set(CURLOPT_HTTPHEADER, headers);
  Set(CURLOPT_URL, request.url.c_str());
  Set(CURLOPT_CUSTOMREQUEST, request.method);
  if (request.method[0] == 'P') {
    Set(CURLOPT_POSTFIELDS, request.body.empty() ? "" : request.body.data());
    Set(CURLOPT_POSTFIELDSIZE_LARGE, static_cast<curl_off_t>(request.body.size()));
  }
  std::string answer;
  Set(CURLOPT_WRITEFUNCTION, &Append);
  Set(CURLOPT_WRITEDATA, &answer);
  if (const CURLcode code = curl_.perform(handle_); code != CURLE_OK) {
    const char* const advice =
        code == CURLE_PEER_FAILED_VERIFICATION ? "; AWS_CA_BUNDLE names a private authority" : "";
    return absl::Status(
        CodeOf(code), fmt::format("{} {}: {}{}", request.method, request.url, curl_.strerror(code), advice));
  }
  long status = 0;
  curl_.getinfo(handle_, CURLINFO_RESPONSE_CODE, &status);
  if (status / 100 != 2) return ErrorOf(request, status, answer);
  return answer;
}

}  // namespace kvorum::s3
