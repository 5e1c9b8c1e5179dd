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
  /// Borrows `session`.
  RollbackReport(Session* session, bool is_preview) : session_(*session), is_preview_(is_preview) {}

  void Change(const KeyValue* now, const KeyValue* then);
  void LeftOut(const std::string& key, std::string_view reason);
  /// For numerous keys of little interest, which the text only counts by `prefix`.
  void LeftOutInBulk(const std::string& prefix, const std::string& key, std::string_view reason);
  void Unchecked(const std::string& key, std::string_view doubt);
  void Refused(const std::string& key, std::string_view reason);

  struct Goal {
    int64_t revision = 0;  ///< of --to; 0 with --deleted
    std::string flags;     ///< repeats --to or --deleted in a form that stays valid
  };
  /// Errors: kExitError if keys had changed concurrently.
  absl::Status Finish(const RollbackResult& result, const Goal& goal);

  int64_t changes() const { return restored_ + modified_ + deleted_; }

 private:
  struct Bulk {
    int64_t keys = 0;
    std::string reason;
  };

  Session& session_;
  const bool is_preview_;
  cli::Progress progress_{"rolled back", cli::Progress::Unit::kKeys};
  int64_t restored_ = 0;
  int64_t modified_ = 0;
  int64_t deleted_ = 0;
  std::map<std::string, Bulk> bulks_;
};

}  // namespace kvorum::ctl
