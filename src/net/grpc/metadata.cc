#include "net/grpc/metadata.h"

#include <algorithm>
#include <cstdlib>

#include "absl/strings/escaping.h"
#include "base/percent.h"
#include "base/status.h"
#include "fmt/format.h"
#include "net/http/text.h"

namespace kvorum::grpc {

namespace {

bool IsPlain(char c) { return c >= ' ' && c <= '~' && c != '%'; }

struct Unit {
  char name;
  int64_t nanoseconds;
};
constexpr auto kUnits = std::to_array<Unit>({{'n', 1},
                                             {'u', 1'000},
                                             {'m', 1'000'000},
                                             {'S', 1'000'000'000},
                                             {'M', 60'000'000'000},
                                             {'H', 3'600'000'000'000}});

}  // namespace

std::string EncodeStatusMessage(std::string_view text) { return PercentEncode(text, &IsPlain); }

std::string DecodeStatusMessage(std::string_view text) {
  return PercentDecode(text).value_or(std::string(text));
}

std::optional<std::chrono::nanoseconds> ParseTimeout(std::string_view text) {
  if (text.size() < 2 || text.size() > 9) return std::nullopt;  // at most eight digits
  uint64_t value;
  if (!http::ParseDecimal(text.substr(0, text.size() - 1), &value)) return std::nullopt;
  for (const Unit& unit : kUnits) {
    if (unit.name != text.back()) continue;
    const auto limit = static_cast<uint64_t>(INT64_MAX / unit.nanoseconds);
    if (value > limit) return std::chrono::nanoseconds(INT64_MAX);
    return std::chrono::nanoseconds(static_cast<int64_t>(value) * unit.nanoseconds);
  }
  return std::nullopt;
}

absl::Status TimeoutError(std::string_view text) {
  return absl::InternalError(fmt::format("malformed grpc-timeout: \"{}\"", text));
}

std::string FormatTimeout(std::chrono::nanoseconds timeout) {
  // With more digits each call would have a text of its own, and push what others share out of HPACK's table.
  constexpr int64_t kMostDigits = 99'999;
  const int64_t count = std::max<int64_t>(0, timeout.count());
  const auto value = [count](const Unit& unit) {
    return count / unit.nanoseconds + (count % unit.nanoseconds != 0);
  };
  for (const Unit& unit : kUnits) {
    if (value(unit) <= kMostDigits) return fmt::format("{}{}", value(unit), unit.name);
  }
  return fmt::format("{}{}", value(kUnits.back()), kUnits.back().name);
}

std::optional<std::string> DecodeBase64(std::string_view text, Base64 alphabet) {
  // Abseil also accepts spaces, '.' as padding, and padding that does not fit the length.
  const auto is_foreign = [](char c) { return c == '.' || (c <= ' ' && c != '\r' && c != '\n'); };
  if (std::ranges::any_of(text, is_foreign)) return std::nullopt;
  const absl::string_view encoded(text.data(), text.size());
  std::string out;
  const bool is_valid = alphabet == Base64::kUrlSafe ? absl::WebSafeBase64Unescape(encoded, &out)
                                                     : absl::Base64Unescape(encoded, &out);
  const bool needs_padding = text.size() % 4 == 0 && out.size() % 3 != 0;
  if (!is_valid || needs_padding != (text.find('=') != std::string_view::npos)) return std::nullopt;
  return out;
}

std::string EncodeBase64(std::string_view data) {
  std::string out = absl::Base64Escape(absl::string_view(data.data(), data.size()));
  out.erase(out.find_last_not_of('=') + 1);
  return out;
}

bool IsReserved(std::string_view name) {
  return name.starts_with("grpc-") || name == "te" || name == "content-type";
}

http::Headers StatusTrailers(const absl::Status& status) {
  http::Headers trailers{{"grpc-status", fmt::format_int(static_cast<int>(status.code())).str()}};
  if (!status.message().empty())
    trailers.emplace_back("grpc-message", EncodeStatusMessage(MessageView(status)));
  return trailers;
}

absl::Status StatusOf(const http::Headers& headers) {
  int code = static_cast<int>(absl::StatusCode::kUnknown);
  std::string message;
  for (const auto& [name, value] : headers) {
    if (name == "grpc-status") code = std::atoi(value.c_str());
    if (name == "grpc-message") message = DecodeStatusMessage(value);
  }
  return MakeStatus(static_cast<absl::StatusCode>(code), message);
}

}  // namespace kvorum::grpc
