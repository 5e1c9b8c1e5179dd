#include "node/peer/stream_reader.h"

#include <algorithm>

#include "node/peer/compressed_entries.h"
#include "node/peer/refusal.h"
#include "store/cluster/cluster.h"

namespace kvorum::peer {

namespace {

/// The other side sends something at least every third part of it.
constexpr auto kReadTimeout = std::chrono::seconds(5);
constexpr auto kDialInterval = std::chrono::milliseconds(100);
/// The interval doubles after this many failed dials. A machine that comes back empty listens only briefly
/// for its old cluster, and during the election that its loss has caused, these dials are all that it can
/// hear.
constexpr int kDialsPerDoubling = 32;
constexpr int kMaxDoublings = 3;
/// Nobody but a system whose process is gone refuses so soon after a stream broke.
constexpr auto kRefusedAtOnce = std::chrono::milliseconds(100);
constexpr size_t kRefusalBytes = 1 << 10;

constexpr int kOk = 200;
constexpr int kNotFound = 404;
constexpr int kGone = 410;
constexpr int kPreconditionFailed = 412;

}  // namespace

StreamReader::StreamReader(Hub* hub, raft::NodeId remote, StreamType type, UrlPicker* urls,
                           PeerStatus* status)
    : hub_(hub),
      remote_(remote),
      type_(type),
      urls_(urls),
      status_(status),
      received_bytes_(hub->metrics().received_bytes.With({cluster::IdText(remote.value())})) {}

void StreamReader::Start() { Dial(); }

void StreamReader::Stop() {
  stopped_ = true;
  if (timer_ != 0) hub_->loop().CancelTimer(std::exchange(timer_, 0));
  if (const auto exchange = std::move(exchange_)) exchange->Cancel();
}

void StreamReader::RetrySoon() {
  failures_ = 0;
  if (timer_ == 0) return;
  hub_->loop().CancelTimer(std::exchange(timer_, 0));
  DialLater();
}

void StreamReader::Reconnect() {
  if (decoder_ == nullptr || stopped_) return;
  exchange_->Cancel();
  Lost(absl::FailedPreconditionError(std::string(kHistoryMismatch)));
}

void StreamReader::Dial() {
  dialled_at_ = hub_->loop().clock().Now();
  http_status_ = 0;
  refusal_ = {};
  url_ = urls_->Pick();
  http::Headers headers = hub_->identity().request_headers();
  headers.emplace_back("x-raft-to", cluster::IdText(remote_.value()));
  exchange_ = hub_->client().Open(
      {.url = url_,
       .headers = std::move(headers),
       .below = fmt::format("/raft/stream/{}/{}", StreamPath(type_),
                            cluster::IdText(hub_->identity().local().value())),
       // This stream can carry every message, so a member with little CPU needs no other to catch up.
       .is_urgent = type_ == StreamType::kMessage},
      {.write_timeout = kReadTimeout, .response_timeout = kReadTimeout, .read_timeout = kReadTimeout},
      shared_from_this());
}

void StreamReader::OnHead(http::ClientResponse head) {
  http_status_ = head.status;
  if (http_status_ != kOk) {
    refusal_ = std::move(head);
    return;
  }
  failures_ = 0;
  logged_refusal_.clear();
  status_->SetLooksAtTerms(head.Find(kLooksAtTerms) != nullptr);
  status_->SetDatabaseForm(FormTakenBy(head));
  status_->SetHistory(HistoryIn(head));
  if (TakesCompressed(head)) compressed_.emplace();
  decoder_ = NewStreamDecoder(type_, raft::NodeId(hub_->identity().local().value()), remote_);
  KVORUM_LOG(hub_->logger(), kInfo, "established TCP streaming connection with remote peer",
             {"stream-reader-type", StreamName(type_)},
             LogField::Id("local-member-id", hub_->identity().local().value()),
             LogField::Id("remote-peer-id", remote_.value()));
  status_->Activate();
}

void StreamReader::OnData(std::string_view data) {
  if (decoder_ == nullptr) {
    refusal_.body.append(data.substr(0, kRefusalBytes - std::min(kRefusalBytes, refusal_.body.size())));
    return;
  }
  received_bytes_.Add(data.size());
  absl::Status status;
  const absl::Status decoded = decoder_->Feed(data, [&](raft::Message message) {
    if (status.ok() && compressed_) status = DecompressEntries(message, *compressed_);
    if (status.ok()) hub_->Receive(remote_, std::move(message));
  });
  status.Update(decoded);
  if (status.ok() || stopped_) return;
  exchange_->Cancel();
  Lost(status);
}

void StreamReader::OnEnd(absl::Status status) {
  if (stopped_) return;
  if (decoder_ != nullptr) return Lost(status);
  exchange_.reset();
  failures_ = std::min(failures_ + 1, kMaxDoublings * kDialsPerDoubling);
  const bool unanswered = !status.ok() && http_status_ == 0;
  if (unanswered && hub_->loop().clock().Now() < lost_at_ + kRefusedAtOnce) hub_->ReportGone(remote_);
  urls_->Rotate(url_);
  status_->Deactivate(Action("dial"), status.ok() ? Refusal() : std::string(status.message()));
  if (status.ok() && http_status_ == kPreconditionFailed && refusal_.body != kToFieldMismatch) LogRefusal();
  if (status.ok()) hub_->OnRefused(remote_, raft::NodeId(hub_->identity().local().value()), url_, refusal_);
  if (!stopped_) DialLater();
}

std::string StreamReader::Refusal() {
  while (refusal_.body.ends_with('\n')) refusal_.body.pop_back();
  switch (http_status_) {
    case kGone:
      if (refusal_.body != kRemovedMember)
        return fmt::format("unhandled stream status code: {}", http_status_);
      return "the member has been permanently removed from the cluster";
    case kNotFound:
      return fmt::format("peer {} failed to find local node {}", cluster::IdText(remote_.value()),
                         cluster::IdText(hub_->identity().local().value()));
    case kPreconditionFailed:
      if (refusal_.body == kIncompatibleVersion || refusal_.body == kClusterIdMismatch ||
          refusal_.body == kHistoryMismatch)
        return refusal_.body;
      return fmt::format("unhandled error \"{}\" when precondition failed", refusal_.body);
    default:
      return fmt::format("unhandled stream status code: {}", http_status_);
  }
}

void StreamReader::LogRefusal() {
  if (refusal_.body == logged_refusal_ || refusal_.body == kHistoryMismatch) return;
  logged_refusal_ = refusal_.body;
  KVORUM_LOG(hub_->logger(), kWarn,
             refusal_.body == kClusterIdMismatch
                 ? "request sent was ignored by remote peer due to cluster ID mismatch"
                 : "request sent was ignored by remote peer due to server version incompatibility",
             LogField::Id("local-member-id", hub_->identity().local().value()),
             LogField::Id("remote-peer-id", remote_.value()),
             LogField::Id("local-member-cluster-id", hub_->options().cluster.value()),
             {"error", refusal_.body});
}

void StreamReader::Lost(const absl::Status& status) {
  exchange_.reset();
  decoder_.reset();
  compressed_.reset();
  lost_at_ = hub_->loop().clock().Now();
  // Two processes with one member ID displace each other's streams. Each must keep its stream long enough to
  // hear the leader, or the stale process never stops.
  if (lost_at_ < dialled_at_ + 2 * kDialInterval)
    dialled_at_ = std::max(dialled_at_, lost_at_ - kDialInterval / 2);
  const std::string error = status.ok() ? "EOF" : std::string(status.message());
  KVORUM_LOG(hub_->logger(), kWarn, "lost TCP streaming connection with remote peer",
             {"stream-reader-type", StreamName(type_)},
             LogField::Id("local-member-id", hub_->identity().local().value()),
             LogField::Id("remote-peer-id", remote_.value()), {"error", error});
  // A stream that its server ended in good order says nothing of the peer.
  if (!status.ok()) {
    status_->Deactivate(Action("read"), error);
    hub_->metrics().received_failures.With({cluster::IdText(remote_.value())}).Add();
  }
  DialLater();
}

void StreamReader::DialLater() {
  const auto interval = kDialInterval * (1 << (failures_ / kDialsPerDoubling));
  timer_ = hub_->loop().PostAt(dialled_at_ + interval, [weak = weak_from_this()] {
    const std::shared_ptr<StreamReader> self = weak.lock();
    if (self == nullptr || self->stopped_) return;
    self->timer_ = 0;
    self->Dial();
  });
}

std::string StreamReader::Action(std::string_view what) const {
  return fmt::format("failed to {} {} on {}", what, cluster::IdText(remote_.value()), StreamName(type_));
}

}  // namespace kvorum::peer
