#include "operations/maintenance/actions.h"

#include <string>
#include <utility>

#include "base/wire.h"
#include "node/member/errors.h"

namespace kvorum::maintenance {
namespace {

using apply::RequestKind;
using member::Leader;

/// An error that is caused by this member's shutdown needs no warning.
bool IsFailure(const absl::Status& status) { return !status.ok() && status != member::StoppedError(); }

}  // namespace

void Actions::SetVersion(const VersionChange& change, Done done) {
  const bool legacy = change.form == member::MembershipForm::kLegacy;
  const std::string api = legacy ? "v2 API" : "v3 API";
  const std::string shown = change.to.ShortText();
  if (const auto before = cluster::ParseVersion(member_.cluster().version())) {
    KVORUM_LOG(logger_, kInfo, "updating cluster version using " + api, {"from", before->ShortText()},
               {"to", shown});
  } else {
    KVORUM_LOG(logger_, kInfo, "setting up initial cluster version using " + api, {"cluster-version", shown});
  }
  auto applied = [this, shown, done = std::move(done)](const apply::Result& result) mutable {
    if (result.status.ok()) {
      KVORUM_LOG(logger_, kInfo, "cluster version is updated", {"cluster-version", shown});
    } else if (IsFailure(result.status)) {
      KVORUM_LOG(logger_, kWarn, "failed to update cluster version", {"error", result.status});
    }
    done();
  };
  if (legacy) {
    return member_.writes().ProposeLegacyPut(apply::kLegacyVersionPath, change.to.Text(), std::move(applied));
  }
  std::string request;
  wire::AppendBytes(request, 1, change.to.Text());
  member_.writes().ProposeOwn({RequestKind::kClusterVersionSet, request}, Leader::kAny, std::move(applied));
}

void Actions::EndDowngrade(const cluster::Version& target, Done done) {
  KVORUM_LOG(logger_, kInfo, "the cluster has been downgraded", {"cluster-version", target.Text()});
  member_.writes().ProposeOwn({RequestKind::kDowngradeInfoSet, ""}, Leader::kAny,
                              [this, done = std::move(done)](const apply::Result& result) mutable {
                                if (IsFailure(result.status)) {
                                  KVORUM_LOG(logger_, kError, "failed to cancel downgrade",
                                             {"error", result.status});
                                }
                                done();
                              });
}

void Actions::Command(const apply::Control& control, Done done) {
  member_.writes().ProposeControl(control, Leader::kThisMember,
                                  [done = std::move(done)](const apply::Result&) mutable { done(); });
}

void Actions::Compact(int64_t revision, const Retention& retention,
                      absl::AnyInvocable<void(bool compacted)> done) {
  const bool by_age = retention.period > std::chrono::nanoseconds(0);
  const std::string description = by_age ? "auto periodic compaction" : "auto revision compaction";
  KVORUM_LOG(logger_, kInfo, "starting " + description, {"revision", revision},
             by_age ? LogField("compact-period", retention.period)
                    : LogField("revision-compaction-retention", retention.revisions));
  Compact(revision, [this, description, revision, begin = clock_.Now(),
                     done = std::move(done)](const absl::Status& status) mutable {
    if (status.ok()) {
      KVORUM_LOG(logger_, kInfo, "completed " + description, {"revision", revision},
                 {"took", clock_.Now() - begin});
    } else if (IsFailure(status)) {
      KVORUM_LOG(logger_, kWarn, "failed " + description, {"revision", revision}, {"error", status});
    }
    done(status.ok());
  });
}

void Actions::Compact(int64_t revision, absl::AnyInvocable<void(absl::Status)> done) {
  std::string request;  // etcdserverpb.CompactionRequest
  wire::AppendUint(request, 1, static_cast<uint64_t>(revision));
  member_.writes().Propose({RequestKind::kCompaction, request}, {}, MonotonicTime::max(),
                           [done = std::move(done)](const apply::Result& result) mutable {
                             done(absl::IsOutOfRange(result.status) ? absl::OkStatus() : result.status);
                           });
}

void Actions::Disarm(const health::Alarm& alarm, std::string_view why, Done done) {
  KVORUM_LOG(logger_, kInfo, "disarming an alarm", LogField::Id("member-id", alarm.member.value()),
             {"alarm", alarm.name}, {"reason", why});
  constexpr uint64_t kDeactivate = 2;
  std::string request;  // etcdserverpb.AlarmRequest
  wire::AppendUint(request, 1, kDeactivate);
  wire::AppendUint(request, 2, alarm.member.value());
  wire::AppendUint(request, 3, static_cast<uint64_t>(alarm.type));
  member_.writes().ProposeOwn({RequestKind::kAlarm, request}, Leader::kAny,
                              [done = std::move(done)](const apply::Result&) mutable { done(); });
}

void Actions::StepDownFor(MemberId to, const health::Stall& stall) {
  KVORUM_LOG(logger_, kWarn, "this leader is stalled; transferring leadership to a faster member",
             {"reason", health::Stall::Describe(stall.part)}, {"for", stall.time},
             LogField::Id("transferee-member-id", to.value()));
  member_.membership().StepDownFor(to);
}

void Actions::Resign() {
  KVORUM_LOG(logger_, kWarn,
             "stepping down as leader: heartbeats reach the followers, but log entries do not");
  member_.membership().Resign();
}

void Actions::MoveLeader(MemberId to, Done done) {
  const MonotonicTime deadline = clock_.Now() + 2 * member_.options().election_timeout;
  member_.membership().MoveLeader(
      to, deadline, [this, done = std::move(done)](const absl::Status& status) mutable {
        if (!status.ok()) {
          KVORUM_LOG(logger_, kWarn, "leadership transfer failed",
                     LogField::Id("local-member-id", member_.id().value()), {"error", status});
        }
        done();
      });
}

}  // namespace kvorum::maintenance
