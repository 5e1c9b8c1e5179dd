#include "sim/monitors/progress_check.h"

#include <algorithm>
#include <string>
#include <utility>
#include "base/wire.h"

namespace kvorum::sim {
namespace {

constexpr Instant kSecond = 1'000'000'000;
/// Two elections, if the first is split.
constexpr Instant kMaxPause = 5 * kSecond;

}  // namespace

void ProgressCheck::Begin(Instant time_to_notice) {
  max_pause_ = kMaxPause + time_to_notice;
  last_read_ = last_write_ = stage_.scheduler().now();
  Poll();
}

void ProgressCheck::Fail(std::string violation) {
  stage_.violations().push_back(std::move(violation));
  over_ = true;
}

void ProgressCheck::Probe(Node& node) {
  etcdserverpb::RangeRequest read;
  read.set_key("k0");
  Ask(node, read, [this](const absl::StatusOr<Operation::Response>& answer) {
    if (answer.ok()) last_read_ = stage_.scheduler().now();
  });
  // Disarming an inactive alarm is a write that the other checkers can ignore.
  etcdserverpb::AlarmRequest write;
  write.set_action(etcdserverpb::AlarmRequest::DEACTIVATE);
  write.set_alarm(etcdserverpb::NOSPACE);
  std::string body = write.SerializeAsString();
  // A congested link passes small messages, which must not count as progress.
  constexpr uint32_t kUnknownField = 100;
  if (stage_.plan().autopilot.has_outages)
    wire::AppendBytes(body, kUnknownField, std::string(Network::kSmallBytes, 'x'));
  node.member()->writes().ProposeOwn({apply::RequestKind::kAlarm, body}, member::Leader::kAny,
                                     [this](const apply::Result& result) {
                                       if (result.status.ok()) last_write_ = stage_.scheduler().now();
                                     });
}

void ProgressCheck::Poll() {
  if (over_) return;
  const Instant now = stage_.scheduler().now();
  if (now - std::min(last_read_, last_write_) > max_pause_) {
    return Fail("the cluster stands still, although only a minority is sick");
  }
  for (Node* node : stage_.present()) {
    if (!node->ready()) continue;
    if (node != disks_.hanging()) {
      Probe(*node);
    } else if (now - disks_.hanging_since() > kMaxPause) {
      if (node->member()->condition().stall.Why().empty())
        return Fail(node->name() + " hangs, and does not say so");
      if (node->member()->status().is_leader) return Fail(node->name() + " hangs, and goes on leading");
    }
  }
  stage_.scheduler().After(kSecond / 2, [this] { Poll(); });
}

}  // namespace kvorum::sim
