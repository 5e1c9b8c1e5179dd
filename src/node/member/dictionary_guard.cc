#include "node/member/dictionary_guard.h"

#include <chrono>
#include <optional>
#include <utility>

#include "base/status.h"
#include "base/vital_metrics.h"
#include "store/backend/compressed_record.h"
#include "store/backend/compressor.h"

namespace kvorum::member {
namespace {

constexpr int64_t kKeysPerStep = 64;
constexpr std::chrono::seconds kQuotaCheckInterval(1);
/// Deleted keys may make room too.
constexpr std::chrono::minutes kSurveyInterval(10);

}  // namespace

DictionaryGuard::DictionaryGuard(apply::State* state, const Ports* ports, metrics::Registry* metrics)
    : state_(*state),
      ports_(*ports),
      keeps_dictionaries_(metrics->NewGauge(metrics::vital::kKeepsDictionaries,
                                            "1 if shared compression dictionaries stay in use for lack of "
                                            "space, although a user is not root.")) {}

void DictionaryGuard::OnUsersChanged() {
  auth_state_ = state_.auth().state();
  const bool has_restricted_user = state_.auth().HasRestrictedUser();
  if (std::exchange(has_restricted_user_, has_restricted_user) == has_restricted_user) return;
  backend::RecordCompression& compression = ports_.backend->compression();
  compression.SetUsesDictionaries(!has_restricted_user);
  keeps_dictionaries_.Set(0);
  const uint64_t round = ++round_;
  if (!compression.uses_dictionaries() && compression.is_enabled() &&
      compression.newest_dictionary().number > 0)
    ports_.background_executor->Post([this, round] { Step({.round = round}); });
}

void DictionaryGuard::Step(Survey survey) {
  if (survey.round != round_.load()) return;
  // The store reports corruption itself.
  if (!Measure(survey).ok()) survey.next_key.clear();
  const int64_t quota_bytes = state_.quota().limit_bytes();
  // Data that hardly depends on dictionaries gains nothing from them, however large it is.
  const bool is_needed = quota_bytes > 0 && survey.bytes_without_dictionaries > quota_bytes / 2 &&
                         survey.bytes_without_dictionaries - survey.stored_bytes > quota_bytes / 20;
  if (is_needed || survey.next_key.empty()) {
    return ports_.apply_executor->Post(
        [this, round = survey.round, quota_bytes, is_needed] { Decide(round, quota_bytes, is_needed); });
  }
  ports_.background_executor->Post([this, survey = std::move(survey)]() mutable { Step(std::move(survey)); });
}

absl::Status DictionaryGuard::Measure(Survey& survey) const {
  KVORUM_ASSIGN_OR_RETURN(const mvcc::RangeResult found,
                          state_.store().Range({.range = {survey.next_key, std::string_view("\0", 1)},
                                                .limit = kKeysPerStep,
                                                .skip_count = true,
                                                .check_later = true,
                                                .is_uncounted = true}));
  std::string buffer;
  for (size_t i = 0; i < found.records.size(); ++i) {
    const std::string_view stored = found.records[i];
    const std::optional<backend::CompressedRecord> compressed =
        backend::CompressedRecord::Is(stored) ? backend::CompressedRecord::Parse(stored) : std::nullopt;
    size_t bytes = stored.size();
    if (compressed && compressed->dictionary != 0) {
      KVORUM_ASSIGN_OR_RETURN(const std::string_view record, found.Read(i, buffer));
      const Bytes frame = backend::Compressor::FrameOf(record, frames_);
      bytes = frame.is_null() ? record.size() : bytes - compressed->frame.size() + frame.size();
    }
    survey.stored_bytes += backend::RoomFor(std::ssize(stored));
    survey.bytes_without_dictionaries += backend::RoomFor(static_cast<int64_t>(bytes));
  }
  survey.next_key = found.next_key;
  return absl::OkStatus();
}

void DictionaryGuard::Decide(uint64_t round, int64_t quota_bytes, bool keeps_dictionaries) {
  if (round != round_.load()) return;
  ports_.backend->compression().SetUsesDictionaries(keeps_dictionaries);
  keeps_dictionaries_.Set(keeps_dictionaries ? 1 : 0);
  if (keeps_dictionaries) SurveyAgainLater(round, quota_bytes, ports_.clock->Now() + kSurveyInterval);
}

void DictionaryGuard::SurveyAgainLater(uint64_t round, int64_t quota_bytes, MonotonicTime latest) {
  ports_.background_executor->PostAfter(kQuotaCheckInterval, [this, round, quota_bytes, latest] {
    if (round != round_.load()) return;
    const bool is_due = state_.quota().limit_bytes() != quota_bytes || ports_.clock->Now() >= latest;
    is_due ? Step({.round = round}) : SurveyAgainLater(round, quota_bytes, latest);
  });
}

}  // namespace kvorum::member
