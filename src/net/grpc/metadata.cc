#include "net/grpc/metadata.h"

#include <algorithm>
#include <array>
#include <cstdlib>

#include "base/hex.h"
#include "fmt/format.h"
#include "net/http/text.h"

namespace kvorum::grpc {

namespace {

bool IsPlain(char c) { return c >= ' ' && c <= '~' && c != '%'; }

constexpr std::string_view kBase64 = "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789+/";
constexpr std::string_view kUrlSafeBase64 =
    "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789-_";

using Base64Values = std::array<int8_t, 256>;

constexpr Base64Values ValuesOf(std::string_view alphabet) {
  Base64Values values{};
  for (int8_t& v : values) v = -1;
  for (size_t i = 0; i < alphabet.size(); ++i) {
    values[static_cast<unsigned char>(alphabet[i])] = static_cast<int8_t>(i);
  }
  return values;
}

constexpr Base64Values kBase64Values = ValuesOf(kBase64);
constexpr Base64Values kUrlSafeValues = ValuesOf(kUrlSafeBase64);

bool IsLineEnd(char c) { return c == '\r' || c == '\n'; }

struct Unit {
  char name;
  int64_t nanoseconds;
};
constexpr Unit kUnits[] = {{'n', 1},
                           {'u', 1'000},
                           {'m', 1'000'000},
                           {'S', 1'000'000'000},
                           {'M', 60'000'000'000},
                           {'H', 3'600'000'000'000}};

}  // namespace

std::string PercentEncode(std::string_view text) {
  std::string out;
  out.reserve(text.size());
  for (const char c : text) {
    if (IsPlain(c)) {
      out.push_back(c);
    } else {
      out += fmt::format("%{:02X}", static_cast<unsigned char>(c));
    }
  }
  return out;
}

std::string PercentDecode(std::string_view text) {
  std::string out;
  out.reserve(text.size());
  for (size_t i = 0; i < text.size(); ++i) {
    if (text[i] == '%' && i + 2 < text.size() && HexDigit(text[i + 1]) >= 0 && HexDigit(text[i + 2]) >= 0) {
      out.push_back(static_cast<char>(HexDigit(text[i + 1]) * 16 + HexDigit(text[i + 2])));
      i += 2;
    } else {
      out.push_back(text[i]);
    }
  }
  return out;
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
  const bool has_unit = std::any_of(std::begin(kUnits), std::end(kUnits),
                                    [text](const Unit& unit) { return text.ends_with(unit.name); });
  std::string why;
  if (text.size() < 2) {
    why = fmt::format("transport: timeout string is too short: \"{}\"", text);
  } else if (text.size() > 9) {
    why = fmt::format("transport: timeout string is too long: \"{}\"", text);
  } else if (!has_unit) {
    why = fmt::format("transport: timeout unit is not recognized: \"{}\"", text);
  } else {
    why = fmt::format("strconv.ParseUint: parsing \"{}\": invalid syntax", text.substr(0, text.size() - 1));
  }
  return absl::InternalError("malformed grpc-timeout: " + why);
}

std::string FormatTimeout(std::chrono::nanoseconds timeout) {
  // With more digits each call would have a text of its own, and push what others share out of HPACK's table.
  constexpr int64_t kMostDigits = 99'999;
  const int64_t count = std::max<int64_t>(0, timeout.count());
  const Unit* unit = kUnits;
  const auto value = [&] { return count / unit->nanoseconds + (count % unit->nanoseconds != 0); };
  while (value() > kMostDigits && unit + 1 != std::end(kUnits)) ++unit;
  return fmt::format("{}{}", value(), unit->name);
}

std::optional<std::string> DecodeBase64(std::string_view text, Base64 alphabet) {
  const Base64Values& values = alphabet == Base64::kUrlSafe ? kUrlSafeValues : kBase64Values;
  const bool padded = text.size() % 4 == 0;  // line ends count
  std::string out;
  out.reserve(text.size() * 3 / 4);
  uint32_t bits = 0;
  size_t digits = 0;
  size_t at = 0;
  for (; at < text.size() && text[at] != '='; ++at) {
    const int8_t value = values[static_cast<unsigned char>(text[at])];
    if (value < 0) {
      if (IsLineEnd(text[at])) continue;
      return std::nullopt;
    }
    bits = bits << 6 | static_cast<uint32_t>(value);
    if (++digits % 4 != 0) continue;
    const char group[] = {static_cast<char>(bits >> 16), static_cast<char>(bits >> 8),
                          static_cast<char>(bits)};
    out.append(group, sizeof group);
    bits = 0;
  }
  const size_t rest = digits % 4;
  size_t padding = 0;
  for (; at < text.size(); ++at) {
    if (text[at] == '=') {
      ++padding;
    } else if (!IsLineEnd(text[at])) {
      return std::nullopt;
    }
  }
  if (rest == 1 || padding != (padded && rest != 0 ? 4 - rest : 0)) return std::nullopt;
  if (rest > 1) out.push_back(static_cast<char>(bits >> (6 * rest - 8)));
  if (rest > 2) out.push_back(static_cast<char>(bits >> 2));
  return out;
}

std::string EncodeBase64(std::string_view data) {
  std::string out;
  out.reserve((data.size() * 4 + 2) / 3);
  uint32_t bits = 0;
  int count = 0;
  for (const char c : data) {
    bits = bits << 8 | static_cast<unsigned char>(c);
    count += 8;
    while (count >= 6) {
      count -= 6;
      out.push_back(kBase64[bits >> count & 63]);
    }
    bits &= (1U << count) - 1;
  }
  if (count > 0) out.push_back(kBase64[bits << (6 - count) & 63]);
  return out;
}

bool IsReserved(std::string_view name) {
  return name.starts_with("grpc-") || name == "te" || name == "content-type";
}

http::Headers StatusTrailers(const absl::Status& status) {
  http::Headers trailers{{"grpc-status", fmt::format_int(static_cast<int>(status.code())).str()}};
  if (!status.message().empty()) trailers.emplace_back("grpc-message", PercentEncode(Message(status)));
  return trailers;
}

absl::Status StatusOf(const http::Headers& headers) {
  int code = static_cast<int>(absl::StatusCode::kUnknown);
  std::string message;
  for (const auto& [name, value] : headers) {
    if (name == "grpc-status") code = std::atoi(value.c_str());
    if (name == "grpc-message") message = PercentDecode(value);
  }
  return MakeStatus(static_cast<absl::StatusCode>(code), message);
}

}  // namespace kvorum::grpc
