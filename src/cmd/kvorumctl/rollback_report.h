#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <string_view>

#include "cmd/cli/progress.h"
#include "cmd/kvorumctl/session.h"
#include "kvorum/history.h"

namespace kvorum::ctl {

/// The output of `rollback`, and of its preview.
class RollbackReport {
 public:
  /// Borrows `session`. Values are of no use to a reader if they are Kubernetes objects.
  RollbackReport(Session* session, bool is_preview, bool shows_values)
      : session_(*session), is_preview_(is_preview), shows_values_(shows_values) {}

  void Change(const KeyValue* now, const KeyValue* then);
  void LeftOut(const std::string& key, std::string_view reason);
  /// For numerous keys of little interest, which the text only counts by `prefix`.
  void LeftOutInBulk(const std::string& prefix, const std::string& key, std::string_view reason);
  void Unchecked(const std::string& key, std::string_view doubt);
  /// `target` repeats --to in a form that stays valid. Errors: kExitError if keys had changed concurrently.
  absl::Status Finish(const RollbackResult& result, int64_t revision, std::string_view target);

  int64_t changes() const { return restored_ + modified_ + deleted_; }

 private:
  struct Bulk {
    int64_t keys = 0;
    std::string reason;
  };

  Session& session_;
  const bool is_preview_;
  const bool shows_values_;
  cli::Progress progress_{"rolled back", cli::Progress::Unit::kKeys};
  int64_t restored_ = 0;
  int64_t modified_ = 0;
  int64_t deleted_ = 0;
  std::map<std::string, Bulk> bulks_;
};

}  // namespace kvorum::ctl
