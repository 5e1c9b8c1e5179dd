#include "node/peer/identity.h"

#include <charconv>

#include "base/status.h"
#include "base/version.h"
#include "fmt/ranges.h"
#include "net/http/text.h"
#include "store/cluster/cluster.h"
#include "store/cluster/version.h"

namespace kvorum::peer {

namespace {

/// What a request that does not say means.
constexpr std::string_view kOldestVersion = "2.0.0";

absl::StatusOr<cluster::Version> VersionHeader(const http::Request& request, std::string_view name) {
  const std::string_view* text = request.Find(name);
  const std::optional<cluster::Version> version =
      cluster::ParseVersion(text == nullptr ? kOldestVersion : *text);
  if (!version) return absl::InvalidArgumentError(fmt::format("{} is not a version", name));
  return version->Cluster();
}

}  // namespace

std::optional<uint64_t> ParseId(std::string_view text) {
  uint64_t id = 0;
  const auto [end, error] = std::from_chars(text.data(), text.data() + text.size(), id, 16);
  if (error != std::errc() || end != text.data() + text.size()) return std::nullopt;
  return id;
}

Identity::Identity(MemberId local, ClusterId cluster, const std::vector<std::string>& advertise_peer_urls)
    : local_(local), cluster_text_(cluster::IdText(cluster.value())) {
  const std::string version(kApiVersion);
  cluster_header_ = {{"x-etcd-cluster-id", cluster_text_}};
  stream_headers_ = {{"x-etcd-cluster-id", cluster_text_},
                     {"x-server-version", version},
                     {std::string(kLooksAtTerms), "1"},
                     {std::string(kTakesRecords), "1"},
                     {std::string(kTakesCompressed), "1"}};
  request_headers_ = {{"x-server-from", cluster::IdText(local.value())},
                      {"x-server-version", version},
                      {"x-min-cluster-version", std::string(kMinClusterVersion)},
                      {std::string(kTakesRecords), "1"},
                      {std::string(kTakesCompressed), "1"},
                      {"x-etcd-cluster-id", cluster_text_}};
  if (!advertise_peer_urls.empty()) {
    request_headers_.emplace_back("x-peerurls", fmt::format("{}", fmt::join(advertise_peer_urls, ",")));
  }
}

void Identity::SetHistory(identity::HistoryId history) {
  const absl::MutexLock lock(&mutex_);
  history_ = std::move(history);
}

bool Identity::Accepts(const identity::HistoryId& other) const {
  const absl::MutexLock lock(&mutex_);
  return identity::Match(history_, other);
}

http::Headers Identity::WithHistory(http::Headers headers) const {
  const absl::MutexLock lock(&mutex_);
  if (!history_.empty()) headers.emplace_back(kHistory, identity::Encode(history_));
  return headers;
}

absl::Status Identity::Check(const http::Request& request) const {
  KVORUM_ASSIGN_OR_RETURN(const cluster::Version server, VersionHeader(request, "x-server-version"));
  KVORUM_ASSIGN_OR_RETURN(const cluster::Version min_cluster,
                          VersionHeader(request, "x-min-cluster-version"));
  if (server < *cluster::ParseVersion(kMinClusterVersion) ||
      min_cluster > cluster::ParseVersion(kApiVersion)->Cluster()) {
    return absl::FailedPreconditionError(std::string(kIncompatibleVersion));
  }
  const std::string_view* cluster = request.Find("x-etcd-cluster-id");
  if (cluster == nullptr || *cluster != cluster_text_) {
    return absl::FailedPreconditionError(std::string(kClusterIdMismatch));
  }
  return absl::OkStatus();
}

Sender SenderOf(const http::Request& request) {
  Sender sender{.takes = FormTakenBy(request), .history = HistoryIn(request)};
  if (const std::string_view* from = request.Find("x-server-from")) sender.id = ParseId(*from);
  if (const std::string_view* urls = request.Find("x-peerurls")) {
    for (std::string_view rest = *urls; !rest.empty();) {
      const size_t comma = std::min(rest.find(','), rest.size());
      if (comma > 0) sender.peer_urls.emplace_back(rest.substr(0, comma));
      rest.remove_prefix(std::min(comma + 1, rest.size()));
    }
  }
  return sender;
}

}  // namespace kvorum::peer
