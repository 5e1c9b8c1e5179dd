#include "archive/archiver.h"

#include <algorithm>
#include <utility>

#include "archive/base_copy.h"
#include "base/status.h"

namespace kvorum::archive {
namespace {

using std::chrono::milliseconds;
using std::chrono::nanoseconds;
using std::chrono::seconds;

constexpr seconds kTurnInterval(1);
/// How often the head is written and read while entries come.
constexpr seconds kHeadInterval(5);
constexpr seconds kLongestTick(30);
/// Who does not lead writes where nobody has for so long.
constexpr seconds kPatience(15);
/// A stop does not wait longer. The log keeps the rest for the next start.
constexpr seconds kTimeToFinish(5);
constexpr size_t kPieceBytes = size_t{8} << 20;
constexpr std::chrono::hours kPruneInterval(1);
/// Small pieces are joined when there are so many.
constexpr int kPiecesToJoin = 64;
/// A listing takes a request for so many objects.
constexpr size_t kObjectsPerRequest = 1000;
/// The scrub reads no more in a tick, on average: some gigabytes a day.
constexpr uint64_t kScrubBytes = uint64_t{2} << 20;
/// So many pieces of others are compared with the log after a listing.
constexpr int kMostStrays = 4;

int64_t Milliseconds(nanoseconds time) { return std::chrono::duration_cast<milliseconds>(time).count(); }

}  // namespace

Archiver::Archiver(ArchiverOptions options, std::unique_ptr<Target> target)
    : options_(std::move(options)),
      target_(std::move(target)),
      tick_(std::clamp<nanoseconds>(options_.base_interval / 100, kTurnInterval, kLongestTick)),
      log_(options_.env, options_.wal_dir),
      state_(options_.clock, options_.metrics) {}

int64_t Archiver::UnixMilliseconds() const {
  return Milliseconds(options_.clock->WallNow().time_since_epoch());
}

int64_t Archiver::SilentMilliseconds() const { return Milliseconds(4 * tick_ + kHeadInterval); }

void Archiver::PurgeLog() {
  log_.Purge(options_.keep_segments, options_.free_bytes ? options_.free_bytes() : UINT64_MAX);
}

void Archiver::Start() {
  options_.executor->Post([this] {
    advanced_ = options_.clock->Now();     // others get their time from now on
    next_scrub_ = advanced_ + 10 * tick_;  // a start has more urgent things to do
    Turn();
  });
}

void Archiver::Finish() {
  finishing_.store(true);
  target_->GiveUpAfter(kTimeToFinish);
  options_.executor->Post([this] {
    copying_since_.reset();
    if (!failing_) Report(Work());
  });
}

void Archiver::Take(std::span<const raft::Entry> entries, int64_t revision) {
  if (entries.empty()) return;
  log_.Take(entries, revision);
  state_.FallBehind();
}

void Archiver::Skip(const RecentLog::State& state) {
  log_.Skip(state);
  state_.FallBehind();
}

void Archiver::Turn() {
  if (finishing_.load()) return;
  // While a copy is on its way, the memory keeps the entries that its link is made of.
  if (!copying_since_ || options_.clock->Now() >= *copying_since_ + kPatience) Report(Work());
  PurgeLog();
  options_.executor->PostAfter(kTurnInterval, [this] { Turn(); });
}

void Archiver::Report(const absl::Status& status) {
  if (!status.ok()) {
    Forget();
    // The others may not have reached the archive either: their time begins when it is back.
    advanced_ = options_.clock->Now();
  } else if (failing_ &&
             (!is_known_ || (led_ && timeline_.head.SerializeAsString() != timeline_.stored_head))) {
    return;  // nothing has shown yet that it works again
  }
  state_.SetError(status);
  if (std::exchange(failing_, !status.ok()) == !status.ok()) return;
  if (failing_) {
    KVORUM_LOG(*options_.logger, kError, "cannot write to the archive; trying again",
               {"error", std::string(status.message())});
  } else {
    KVORUM_LOG(*options_.logger, kInfo, "writing to the archive again",
               {"archived-index", state_.position()});
  }
}

nanoseconds Archiver::Stalled() const {
  return std::min<nanoseconds>(state_.lag(), options_.clock->Now() - advanced_);
}

absl::Status Archiver::Work() {
  const uint64_t taken = log_.last().index;
  if (taken == 0) return absl::OkStatus();
  const MonotonicTime now = options_.clock->Now();
  const bool leads = options_.is_leader();
  // The leader before may have written since this member looked.
  if (!std::exchange(led_, leads) && leads) Forget();
  const bool is_behind = taken > state_.position();
  const bool may_look = now >= looked_ + (is_behind ? nanoseconds(kHeadInterval) : 2 * tick_);
  if (!leads && is_known_ && may_look) KVORUM_RETURN_IF_ERROR(FollowHead());
  const auto writes = [&] { return leads || Stalled() >= kPatience; };
  if (is_known_ && writes() && !has_catalog_) Forget();
  if (!is_known_ && (leads || may_look || survey_ || now >= next_survey_))
    KVORUM_RETURN_IF_ERROR(FindTimeline(writes()));
  if (is_known_ && writes()) KVORUM_RETURN_IF_ERROR(Write(leads));
  if (state_.position() >= taken) {  // what came since is younger than this turn
    state_.CatchUp(std::nullopt);
    if (log_.last().index > state_.position()) state_.CatchUp(now);
  }
  return absl::OkStatus();
}

void Archiver::Confirm() {
  if (is_confirming_ || finishing_.load()) return;
  is_confirming_ = true;
  options_.confirm([this, round = ++rounds_, unix_ms = UnixMilliseconds()](uint64_t index) {
    options_.executor->Post([this, round, unix_ms, index] {
      is_confirming_ = false;
      if (index != 0) confirmed_ = {.round = round, .unix_ms = unix_ms, .index = index};
    });
  });
}

// ---- Which timeline, and where it ends.

void Archiver::Forget() {
  is_known_ = false;
  survey_.reset();
  next_.reset();
  next_survey_ = {};
}

absl::Status Archiver::FindTimeline(bool writes) {
  const MonotonicTime now = options_.clock->Now();
  if (!survey_) {
    KVORUM_ASSIGN_OR_RETURN(survey_, Survey::Begin(target_.get(), &log_,
                                                   {.cluster = options_.cluster,
                                                    .origin = options_.origin,
                                                    .leads = led_,
                                                    .is_alone = options_.is_alone(),
                                                    .now_ms = UnixMilliseconds(),
                                                    .silent_ms = SilentMilliseconds()}));
    looked_ = now;
    rounds_at_survey_ = rounds_;
    // So that listings cost about a request a minute, however large the archive is.
    next_survey_ = now + tick_ * static_cast<int64_t>(4 + 2 * (survey_->objects() / kObjectsPerRequest));
    if (std::exchange(surveyed_bytes_, survey_->bytes()) != survey_->bytes()) advanced_ = now;
  }
  KVORUM_ASSIGN_OR_RETURN(const Survey::Verdict verdict,
                          survey_->Judge(confirmed_.round > rounds_at_survey_ ? confirmed_.index : 0));
  if (verdict == Survey::Verdict::kAsk) Confirm();
  if (verdict == Survey::Verdict::kAsk || verdict == Survey::Verdict::kLater) return absl::OkStatus();
  Survey survey = *std::exchange(survey_, std::nullopt);
  if (verdict == Survey::Verdict::kOwn) return Adopt(std::move(survey.timeline()), survey.end());

  state_.SetRange(std::nullopt);
  state_.FallBehind();
  if (survey.objects() == 0)
    next_survey_ = {};  // the first copy is about to come, and it costs little to look
  if (verdict == Survey::Verdict::kNone) state_.SetPosition(0);
  // Another member may still have the entries that follow the archive's end.
  const bool waits =
      verdict == Survey::Verdict::kUnknown && !options_.is_alone() && Stalled() < 2 * kPatience;
  if (!writes || waits || (!led_ && Stalled() < kPatience)) return absl::OkStatus();
  KVORUM_ASSIGN_OR_RETURN(next_, survey.Fork());
  AskForBase();
  return absl::OkStatus();
}

absl::Status Archiver::Adopt(Timeline timeline, const Tip& end) {
  if (timeline.catalog.folder() == timeline_.catalog.folder()) {
    if (!timeline.head.has_to()) timeline.head = timeline_.head;  // which was lost
    if (has_catalog_ && led_) KVORUM_RETURN_IF_ERROR(DiscardStrays(&timeline, timeline_.catalog));
    for (const std::string& name : timeline_.head.damaged()) {
      if (timeline.catalog.Has(name)) timeline.Discard(name);
    }
  } else {
    scrub_ = {};
  }
  timeline_ = std::move(timeline);
  is_known_ = has_catalog_ = true;
  next_.reset();
  if (end.link.index < end_.link.index) timeline_.head.clear_complete_unix_ms();
  MoveEnd(end);
  Publish();
  return absl::OkStatus();
}

/// A copy of this cluster may have written here before it noticed this one.
absl::Status Archiver::DiscardStrays(Timeline* timeline, const Catalog& known) {
  int compared = 0;
  for (const LogPiece& piece :
       std::vector<LogPiece>(timeline->catalog.log.rbegin(), timeline->catalog.log.rend())) {
    if (std::ranges::binary_search(known.log, piece.name, {}, &LogPiece::name)) continue;
    if (piece.last.index > log_.last().index || ++compared > kMostStrays) continue;
    const absl::StatusOr<LogPart> part = ReadPiece(*target_, options_.cluster, piece);
    if (!part.ok() && !IsLost(part.status())) return part.status();
    if (part.ok() && log_.Knows(part->LinkAt(piece.last.index)) == Kinship::kOther) {
      timeline->catalog.Erase(piece.name);
      timeline->head.add_foreign(piece.name);
    }
  }
  return absl::OkStatus();
}

absl::Status Archiver::FollowHead() {
  KVORUM_ASSIGN_OR_RETURN(kvorumpb::TimelineHead head, ReadHead(*target_, timeline_.catalog));
  looked_ = options_.clock->Now();
  const Tip end{.link = LinkOf(head.end()), .at = PositionOf(head.to())};
  const bool is_new = end.link.index > end_.link.index && end.link.index <= log_.last().index;
  // Without a head an earlier release writes, and only listings tell how far.
  if (!head.has_to() && timeline_.stored_head.empty() && looked_ < next_survey_ &&
      state_.lag() == nanoseconds(0))
    return absl::OkStatus();
  // If it stands still, the others may have gone on in another timeline.
  const bool is_stale =
      head.SerializeAsString() == timeline_.stored_head &&
      (state_.lag() == nanoseconds(0) ? looked_ >= next_survey_ : Stalled() >= 2 * kHeadInterval);
  if (!head.has_to() || is_stale || (is_new && log_.Knows(end.link) != Kinship::kSame)) {
    Forget();
    return absl::OkStatus();
  }
  if (head.SerializeAsString() == timeline_.stored_head) return absl::OkStatus();
  has_catalog_ = false;
  timeline_.stored_head = head.SerializeAsString();
  timeline_.head = std::move(head);
  if (is_new) MoveEnd(end);
  Publish();
  return absl::OkStatus();
}

void Archiver::MoveEnd(const Tip& end) {
  if (end.link.index > end_.link.index) {
    advanced_ = options_.clock->Now();
    takes_gap_ = false;
  }
  end_ = end;
  log_.Release(end.link);
  state_.SetPosition(end.link.index);
}

/// Brings the range up to date, in the head as this member has it and for those who ask.
void Archiver::Publish() {
  kvorumpb::TimelineHead& head = timeline_.head;
  if (has_catalog_) {
    const std::optional<Position> from = timeline_.RestorableFrom(end_.link.index);
    from ? static_cast<void>(*head.mutable_from() = MessageOf(*from)) : head.clear_from();
  }
  if (!head.has_from()) return state_.SetRange(std::nullopt);
  const int64_t to_ms = head.complete_unix_ms() != 0 ? head.complete_unix_ms()
                                                     : std::max(end_.at.unix_ms, head.from().unix_ms());
  state_.SetRange({{.from_revision = head.from().revision(),
                    .to_revision = end_.at.revision,
                    .from_unix_seconds = std::min(head.from().unix_ms(), to_ms) / 1000,
                    .to_unix_seconds = to_ms / 1000}});
}

// ---- Writing.

absl::Status Archiver::Write(bool leads) {
  // First, because it makes room in a place that is full.
  if (leads && !finishing_.load()) KVORUM_RETURN_IF_ERROR(KeepUp());
  KVORUM_RETURN_IF_ERROR(WriteLog());
  KVORUM_RETURN_IF_ERROR(WriteHead());
  if (!is_known_) return absl::OkStatus();
  if (!timeline_.head.has_from()) {
    AskForBase();
  } else if (const Position& last = timeline_.catalog.bases.back().at;
             leads && end_.link.index > last.index) {
    // One from the future was written while the clock was wrong.
    if (std::abs(UnixMilliseconds() - last.unix_ms) >= Milliseconds(options_.base_interval)) AskForBase();
  }
  // Only a listing shows what has gone, or has never arrived.
  if (options_.clock->Now() >= next_survey_ && !copying_since_) Forget();
  return absl::OkStatus();
}

absl::Status Archiver::WriteLog() {
  // What came while a piece was written waits for the next turn, unless it is much.
  for (size_t bytes = kPieceBytes; bytes >= kPieceBytes && end_.link.index < log_.last().index;) {
    Tip end = end_;
    const absl::StatusOr<EncodedLog> log = log_.After(&end, kPieceBytes);
    if (!log.ok()) {
      // Another member may have what this one lacks; a survey tells whether it has written it.
      if (!options_.is_alone() && Stalled() < 2 * kPatience) {
        next_survey_ = std::min(next_survey_, options_.clock->Now() + kHeadInterval);
        return absl::OkStatus();
      }
      if (!std::exchange(takes_gap_, true)) {
        KVORUM_LOG(*options_.logger, kWarn,
                   "the archive will have a gap: the log no longer has the next entries",
                   {"archived-index", end_.link.index}, {"error", std::string(log.status().message())});
      }
      AskForBase();
      return absl::OkStatus();
    }
    KVORUM_RETURN_IF_ERROR(WritePiece(*target_, &timeline_, *log, options_.codec));
    if (++pieces_since_join_ == 1) joined_to_ = end_.link.index;
    MoveEnd(end);
    bytes = log_.waiting_bytes();
  }
  if (pieces_since_join_ < kPiecesToJoin) return absl::OkStatus();
  pieces_since_join_ = 0;
  return Join(*target_, &timeline_, joined_to_, end_.link.index, options_.codec);
}

absl::Status Archiver::WriteHead() {
  const MonotonicTime now = options_.clock->Now();
  kvorumpb::TimelineHead& head = timeline_.head;
  const bool has_moved = head.to().index() != end_.link.index;
  // After the last entry, ever less often.
  const nanoseconds interval =
      has_moved ? nanoseconds(kHeadInterval) : std::clamp<nanoseconds>(now - advanced_, kTurnInterval, tick_);
  const bool is_urgent =
      finishing_.load() || !led_ || !head.has_to() || head.SerializeAsString() != timeline_.stored_head;
  if (now + kTurnInterval >= written_ + interval) Confirm();
  if (!is_urgent && now < written_ + interval) return absl::OkStatus();

  KVORUM_ASSIGN_OR_RETURN(const kvorumpb::TimelineHead found, ReadHead(*target_, timeline_.catalog));
  looked_ = now;
  if (found.SerializeAsString() != timeline_.stored_head) {  // somebody else has written, or removed
    Forget();
    return absl::OkStatus();
  }
  *head.mutable_to() = MessageOf(end_.at);
  *head.mutable_end() = MessageOf(end_.link);
  head.set_is_closed(finishing_.load() && options_.is_alone() && end_.link.index == log_.last().index);
  if (confirmed_.index != 0 && confirmed_.index <= end_.link.index)
    head.set_complete_unix_ms(confirmed_.unix_ms);
  if (head.is_closed()) head.set_complete_unix_ms(UnixMilliseconds());
  Publish();
  KVORUM_RETURN_IF_ERROR(archive::WriteHead(*target_, timeline_));
  timeline_.stored_head = head.SerializeAsString();
  written_ = now;
  return absl::OkStatus();
}

void Archiver::AskForBase() {
  const MonotonicTime now = options_.clock->Now();
  if (finishing_.load() || writing_base_ || (copying_since_ && now < *copying_since_ + kPatience)) return;
  copying_since_ = now;
  options_.copy_state([this](member::StateCopy copy) {
    options_.executor->Post([this, copy = std::move(copy)]() mutable {
      copying_since_.reset();
      writing_base_ = true;
      Report(AddBase(std::move(copy)));
      writing_base_ = false;
    });
  });
}

absl::Status Archiver::AddBase(member::StateCopy copy) {
  if (!is_known_ && !next_) return absl::OkStatus();
  Link link = log_.LinkAt(copy.snapshot.metadata.index.value());
  link.term = copy.snapshot.metadata.term.value();
  link.unix_seconds = copy.unix_seconds;
  const bool continues = is_known_ && !takes_gap_;
  // What it has is not written afterwards.
  for (uint64_t before = 0; continues && end_.link.index < link.index;) {
    if (std::exchange(before, end_.link.index) == end_.link.index)
      return absl::OkStatus();  // another member may have it
    KVORUM_RETURN_IF_ERROR(WriteLog());
  }
  Timeline& timeline = next_ ? *next_ : timeline_;
  if (next_ && timeline.catalog.timeline.number > 1) timeline.catalog.timeline.tag = link.digest;
  // If this fails, Prune tries again.
  if (!unfinished_.empty()) {
    const auto objects = target_->List(unfinished_ + "info");
    if (objects.ok() && objects->empty()) RemoveBase(*target_, unfinished_).IgnoreError();
  }
  const Position at{.index = link.index, .revision = copy.revision, .unix_ms = UnixMilliseconds()};
  unfinished_ = FolderOfBase(timeline.catalog.folder(), at);
  KVORUM_LOG(*options_.logger, kInfo, "writing a base copy to the archive", {"index", at.index},
             {"revision", at.revision}, {"timeline", timeline.catalog.timeline.Name()});
  // A large copy takes its time; the log goes on meanwhile.
  const auto between = [&] {
    PurgeLog();
    if (finishing_.load() && continues) return absl::CancelledError("the member stops");
    return continues ? WriteLog() : absl::OkStatus();
  };
  KVORUM_ASSIGN_OR_RETURN(BaseCopy base, WriteBase(*target_, timeline.catalog, std::move(copy), link,
                                                   at.unix_ms, options_.codec, between));
  unfinished_.clear();
  const uint64_t before = timeline.catalog.bases.empty() ? at.index : timeline.catalog.bases.back().at.index;
  timeline.catalog.bases.push_back(std::move(base));
  if (next_) {
    if (next_->head.has_parting()) {
      KVORUM_LOG(*options_.logger, kWarn, "the log does not continue the archive: a new timeline begins",
                 {"timeline", next_->catalog.timeline.Name()}, {"parent", next_->head.parting().parent()},
                 {"last-common-index", next_->head.parting().common().index()});
    }
    timeline_ = *std::exchange(next_, std::nullopt);
    is_known_ = has_catalog_ = true;
    pieces_since_join_ = 0;
    scrub_ = {};
    KVORUM_ASSIGN_OR_RETURN(const kvorumpb::TimelineHead left, ReadHead(*target_, timeline_.catalog));
    timeline_.stored_head = left.SerializeAsString();
  }
  if (!continues) {
    MoveEnd({.link = link,
             .at = {.index = at.index,
                    .revision = at.revision,
                    .unix_ms = link.unix_seconds == 0 ? at.unix_ms : link.unix_seconds * 1000}});
  }
  takes_gap_ = false;
  advanced_ = options_.clock->Now();
  next_prune_ = {};
  Publish();
  KVORUM_RETURN_IF_ERROR(WriteHead());
  return is_known_ ? Join(*target_, &timeline_, before, at.index, options_.codec) : absl::OkStatus();
}

/// What only the leader does: the scrub, and removing what is old.
absl::Status Archiver::KeepUp() {
  const MonotonicTime now = options_.clock->Now();
  if (now >= next_scrub_) {
    next_scrub_ = now + tick_;
    KVORUM_ASSIGN_OR_RETURN(const uint64_t bytes, scrub_.Step(*target_, &timeline_, *options_.logger));
    next_scrub_ += tick_ * static_cast<int64_t>(bytes / kScrubBytes);
    Publish();
  }
  timeline_.NoteTime(UnixMilliseconds(), timeline_.LastWritten());
  if (now < next_prune_ || !timeline_.RestorableFrom(end_.link.index)) return absl::OkStatus();
  next_prune_ = now + kPruneInterval;
  absl::Status pruned = Prune(
      *target_, &timeline_,
      {.now_ms = UnixMilliseconds(),
       .keep_ms = UnixMilliseconds() < timeline_.head.hold_until_unix_ms() ? 0 : Milliseconds(options_.keep),
       .keep_bytes = options_.keep_bytes,
       .silent_ms = SilentMilliseconds()},
      [this] { return WriteLog(); }, *options_.logger);
  Publish();
  return pruned;
}

}  // namespace kvorum::archive
