#pragma once

#include <chrono>
#include <optional>
#include <string>
#include <string_view>

#include "absl/status/status.h"
#include "net/http/handler.h"

// The texts of gRPC's headers (gRPC over HTTP/2, "Requests" and "Responses").

namespace kvorum::grpc {

/// Escapes a status message for `grpc-message`: '%' and what is not printable ASCII become %XX.
std::string EncodeStatusMessage(std::string_view text);
/// The reverse; a text with a malformed escape stays as it is.
std::string DecodeStatusMessage(std::string_view text);

/// "100m" is 100 ms; nullopt where `text` is no valid timeout. More than 292 years counts as that.
std::optional<std::chrono::nanoseconds> ParseTimeout(std::string_view text);
/// The error for a text that is no valid timeout.
absl::Status TimeoutError(std::string_view text);
/// Rounded up to five digits, and a unit.
std::string FormatTimeout(std::chrono::nanoseconds timeout);

enum class Base64 : uint8_t { kStandard, kUrlSafe };
/// Base64 as Go's decoder takes it in metadata and JSON: padded where the length is a multiple of four, and
/// only then; line ends count for that and mean nothing else; loose last bits are dropped. nullopt for
/// anything else.
std::optional<std::string> DecodeBase64(std::string_view text, Base64 alphabet = Base64::kStandard);
/// Without padding.
std::string EncodeBase64(std::string_view data);

/// True for headers that belong to the protocol and are no metadata: te, content-type, grpc-*.
bool IsReserved(std::string_view name);

/// The trailers for a status, which may be OK.
http::Headers StatusTrailers(const absl::Status& status);
/// The status that a response's last headers name.
absl::Status StatusOf(const http::Headers& headers);

/// A status of that code with a text put together; absl's own functions know no std::string_view.
inline absl::Status MakeStatus(absl::StatusCode code, std::string_view text) {
  return absl::Status(code, absl::string_view(text.data(), text.size()));
}

}  // namespace kvorum::grpc
