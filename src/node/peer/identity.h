#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "absl/status/status.h"
#include "absl/synchronization/mutex.h"
#include "base/ids.h"
#include "net/http/handler.h"
#include "store/identity/history_id.h"

namespace kvorum::peer {

// Who speaks, in the headers of every request of /raft (docs/internals/etcd/peer-protocol.md, "Headers").

inline constexpr std::string_view kIncompatibleVersion = "incompatible version";
inline constexpr std::string_view kClusterIdMismatch = "cluster ID mismatch";
inline constexpr std::string_view kHistoryMismatch = "history ID mismatch";

/// Of requests, of a stream's response and of a refusal: the sender's history ID, unless that is empty.
inline constexpr std::string_view kHistory = "x-kvorum-history";

/// Of a stream's response: its sender takes proposals in the term alone that they are meant for. A member of
/// Kvorum.
inline constexpr std::string_view kLooksAtTerms = "x-kvorum-looks-at-terms";

/// Of requests and of a stream's response: the sender takes databases as records, which spares it a copy.
inline constexpr std::string_view kTakesRecords = "x-kvorum-takes-records";
/// The content type of a snapshot whose database comes so.
inline constexpr std::string_view kRecordsType = "application/x-kvorum-records";
/// The same, with compressed records as they are stored.
inline constexpr std::string_view kCompressedRecordsType = "application/x-kvorum-compressed-records";

/// Of requests and of a stream's response: the sender takes compressed entries and records.
inline constexpr std::string_view kTakesCompressed = "x-kvorum-takes-compressed";

/// How a database goes from one member to another.
enum class DatabaseForm : uint8_t { kFile, kRecords, kCompressedRecords };

/// Of the header of a request or a response.
bool TakesCompressed(const auto& head) { return head.Find(kTakesCompressed) != nullptr; }
/// The best form that the sender of a request or of a stream's response takes.
DatabaseForm FormTakenBy(const auto& head) {
  if (head.Find(kTakesRecords) == nullptr) return DatabaseForm::kFile;
  return TakesCompressed(head) ? DatabaseForm::kCompressedRecords : DatabaseForm::kRecords;
}

identity::HistoryId HistoryIn(const auto& head) {
  const auto* const value = head.Find(kHistory);
  return value == nullptr ? identity::HistoryId()
                          : identity::ParseHistoryId(*value).value_or(identity::HistoryId());
}

/// A member or cluster id as text has it: hexadecimal, 64 bits.
std::optional<uint64_t> ParseId(std::string_view text);

/// Thread-safe.
class Identity {
 public:
  Identity(MemberId local, ClusterId cluster, const std::vector<std::string>& advertise_peer_urls);

  MemberId local() const { return local_; }
  /// What a request carries.
  http::Headers request_headers() const { return WithHistory(request_headers_); }
  /// What a stream's response carries; other responses have `cluster_header` alone.
  http::Headers stream_headers() const { return WithHistory(stream_headers_); }
  const http::Headers& cluster_header() const { return cluster_header_; }

  void SetHistory(identity::HistoryId history);
  bool Accepts(const identity::HistoryId& other) const;
  /// Whether the sender's version and cluster go with ours. Errors: FailedPrecondition with one of the texts
  /// above; InvalidArgument for a version that is none.
  absl::Status Check(const http::Request& request) const;

 private:
  http::Headers WithHistory(http::Headers headers) const;

  const MemberId local_;
  const std::string cluster_text_;
  http::Headers request_headers_;
  http::Headers stream_headers_;
  http::Headers cluster_header_;
  mutable absl::Mutex mutex_;
  identity::HistoryId history_ ABSL_GUARDED_BY(mutex_);
};

/// Who sent a request, and where it can be reached, as its headers say.
struct Sender {
  std::optional<uint64_t> id;
  std::vector<std::string> peer_urls;
  DatabaseForm takes = DatabaseForm::kFile;
  identity::HistoryId history{};
};
Sender SenderOf(const http::Request& request);

}  // namespace kvorum::peer
