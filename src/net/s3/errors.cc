#include "net/s3/errors.h"

#include <algorithm>
#include <array>
#include <string_view>
#include <utility>

#include "absl/strings/ascii.h"
#include "absl/strings/match.h"
#include "fmt/format.h"
#include "net/s3/xml.h"

namespace kvorum::s3 {
namespace {

using absl::StatusCode;

constexpr size_t kShownBytes = 200;

constexpr std::array<std::pair<std::string_view, StatusCode>, 14> kCodes = {{
    {"NoSuchKey", StatusCode::kNotFound},
    {"BadDigest", StatusCode::kUnavailable},
    {"IDPCommunicationError", StatusCode::kUnavailable},
    {"IncompleteBody", StatusCode::kUnavailable},
    {"RequestTimeout", StatusCode::kUnavailable},
    {"SlowDown", StatusCode::kUnavailable},
    {"Throttling", StatusCode::kUnavailable},
    {"ExpiredToken", StatusCode::kPermissionDenied},
    {"InvalidToken", StatusCode::kPermissionDenied},
    {"TokenRefreshRequired", StatusCode::kPermissionDenied},
    {"InvalidObjectState", StatusCode::kFailedPrecondition},  // the object is in cold storage
    {"NoSuchBucket", StatusCode::kFailedPrecondition},
    {"NotImplemented", StatusCode::kFailedPrecondition},
    {"RequestTimeTooSkewed", StatusCode::kFailedPrecondition},
}};

StatusCode CodeOf(const Request& request, long status, const std::string& code) {
  const auto* const known = std::ranges::find(kCodes, code, &decltype(kCodes)::value_type::first);
  if (known != kCodes.end()) return known->second;
  // The service always sends a code, so this response is from a gateway that cannot reach the service.
  const bool is_lost = status == 404 && code.empty() && !request.is_local;
  if (status >= 500 || status == 429 || status == 408 || is_lost) return StatusCode::kUnavailable;
  return status == 401 || status == 403 ? StatusCode::kPermissionDenied : StatusCode::kFailedPrecondition;
}

/// Detects a gateway's maintenance page. An object may contain HTML too, but has another content type.
bool IsWebPage(const Request& request, const Response& response) {
  const std::string head = absl::AsciiStrToLower(response.body.substr(0, kShownBytes));
  const bool is_html = absl::StrContains(head, "<html") || absl::StrContains(head, "<!doctype html");
  return is_html && (std::string_view(request.method) != "GET" ||
                     absl::StartsWithIgnoreCase(response.content_type, "text/html"));
}

}  // namespace

absl::Status StatusOfResponse(const Request& request, const Response& response) {
  if (response.status / 100 == 2 && IsWebPage(request, response))
    return absl::UnavailableError(
        fmt::format("{} {}: the response is a web page, not an API response", request.method, request.url));
  if (response.status / 100 == 2) return absl::OkStatus();
  const XmlElement error = ParseXml(response.body).value_or(XmlElement());
  const std::string code = error.TextOf("Code");
  const std::string reason = code.empty() ? response.body.substr(0, kShownBytes)
                                          : fmt::format("{} ({})", error.TextOf("Message"), code);
  return {CodeOf(request, response.status, code),
          fmt::format("{} {}: status {}: {}", request.method, request.url, response.status, reason)};
}

std::string RegionIn(const Response& response) {
  if (response.status / 100 != 3 && response.status != 400) return "";
  const std::string region = response.region.empty()
                                 ? ParseXml(response.body).value_or(XmlElement()).TextOf("Region")
                                 : response.region;
  // The region becomes part of a host name.
  const auto is_plain = [](char c) { return absl::ascii_isalnum(static_cast<unsigned char>(c)) || c == '-'; };
  return std::ranges::all_of(region, is_plain) ? region : "";
}

}  // namespace kvorum::s3
