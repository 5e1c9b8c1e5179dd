#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "absl/status/status.h"
#include "base/ids.h"
#include "http/handler.h"

namespace kvorum::peer {

// Who speaks, in the headers of every request of /raft (docs/reference/peer-protocol.md, "Headers").

inline constexpr std::string_view kIncompatibleVersion = "incompatible version";
inline constexpr std::string_view kClusterIdMismatch = "cluster ID mismatch";
/// The two points follow.
inline constexpr std::string_view kOtherOrigin = "the members were restored to different points";

/// Of a stream's response: its sender takes proposals in the term alone that they are meant for. A member of
/// Kvorum.
inline constexpr std::string_view kLooksAtTerms = "x-kvorum-looks-at-terms";

/// Of requests and of a stream's response: the sender takes databases as records, which spares it a copy.
inline constexpr std::string_view kTakesRecords = "x-kvorum-takes-records";
/// The content type of a snapshot whose database comes so.
inline constexpr std::string_view kRecordsType = "application/x-kvorum-records";
inline constexpr std::string_view kCompressedRecordsType = "application/x-kvorum-records+zstd";

/// Of requests: the sender takes compressed blocks. Of a stream's response: the body is made
/// of them, and its sender takes them.
inline constexpr std::string_view kCompression = "x-kvorum-compression";
inline constexpr std::string_view kZstd = "zstd";

/// How a database goes from one member to another.
enum class DatabaseForm : uint8_t { kFile, kRecords, kCompressedRecords };

/// Of the header of a request or a response.
bool SaysCompression(const auto& head) {
  const auto* const value = head.Find(kCompression);
  return value != nullptr && *value == kZstd;
}
/// The best form that the sender of a request or of a stream's response takes.
DatabaseForm FormTakenBy(const auto& head) {
  if (head.Find(kTakesRecords) == nullptr) return DatabaseForm::kFile;
  return SaysCompression(head) ? DatabaseForm::kCompressedRecords : DatabaseForm::kRecords;
}

/// A member or cluster id as text has it: hexadecimal, 64 bits.
std::optional<uint64_t> ParseId(std::string_view text);

class Identity {
 public:
  Identity(MemberId local, ClusterId cluster, const std::vector<std::string>& advertise_peer_urls,
           std::string origin = {}, bool compression = false);

  MemberId local() const { return local_; }
  /// What a request carries.
  const http::Headers& request_headers() const { return request_headers_; }
  /// What a stream's response carries; other responses have `cluster_header` alone.
  const http::Headers& stream_headers() const { return stream_headers_; }
  const http::Headers& cluster_header() const { return cluster_header_; }

  /// Whether the sender's version, origin and cluster go with ours. Errors: FailedPrecondition with one of
  /// the texts above; InvalidArgument for a version that is none.
  absl::Status Check(const http::Request& request) const;

 private:
  const MemberId local_;
  const std::string cluster_text_;
  const std::string origin_;
  http::Headers request_headers_;
  http::Headers stream_headers_;
  http::Headers cluster_header_;
};

/// Who sent a request, and where it can be reached, as its headers say.
struct Sender {
  std::optional<uint64_t> id;
  std::vector<std::string> peer_urls;
  DatabaseForm takes = DatabaseForm::kFile;
};
Sender SenderOf(const http::Request& request);

}  // namespace kvorum::peer
