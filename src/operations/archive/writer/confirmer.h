#pragma once

#include <cstdint>

#include "operations/archive/writer/archiver_options.h"

namespace kvorum::archive {

/// Asks the cluster for its commit index, one request at a time. Runs on the archiver's executor.
class Confirmer {
 public:
  struct Answer {
    uint64_t round = 0;
    int64_t unix_ms = 0;  ///< when the request was made
    uint64_t index = 0;   ///< covers every write acknowledged before unix_ms; 0 if there is no answer
  };

  explicit Confirmer(const ArchiverOptions* options) : options_(*options) {}

  void Request() {
    if (answered_ < requested_) return;
    options_.confirm([this, round = ++requested_, unix_ms = options_.now_ms()](uint64_t index) {
      options_.executor->Post([this, round, unix_ms, index] {
        answered_ = round;
        if (index != 0) last_ = {.round = round, .unix_ms = unix_ms, .index = index};
      });
    });
  }
  /// Forgets the last answer, because another member has recorded a later time in the head.
  void Drop() { last_ = {}; }
  uint64_t rounds() const { return requested_; }
  const Answer& last() const { return last_; }

 private:
  const ArchiverOptions& options_;
  uint64_t requested_ = 0;
  uint64_t answered_ = 0;
  Answer last_;
};

}  // namespace kvorum::archive
