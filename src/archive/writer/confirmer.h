#pragma once

#include <cstdint>

#include "archive/writer/archiver_options.h"

namespace kvorum::archive {

/// Asks the cluster how far it has come, one question at a time. On the archiver's executor.
class Confirmer {
 public:
  struct Answer {
    uint64_t round = 0;
    int64_t unix_ms = 0;  ///< when it was asked for
    uint64_t index = 0;   ///< nothing that was acknowledged before then lies beyond it; 0: none has come
  };

  explicit Confirmer(const ArchiverOptions* options) : options_(*options) {}

  void Ask() {
    if (answered_ < asked_) return;
    options_.confirm([this, round = ++asked_, unix_ms = options_.now_ms()](uint64_t index) {
      options_.executor->Post([this, round, unix_ms, index] {
        answered_ = round;
        if (index != 0) last_ = {.round = round, .unix_ms = unix_ms, .index = index};
      });
    });
  }
  /// Somebody else has told of a later time.
  void Drop() { last_ = {}; }
  uint64_t rounds() const { return asked_; }
  const Answer& last() const { return last_; }

 private:
  const ArchiverOptions& options_;
  uint64_t asked_ = 0;
  uint64_t answered_ = 0;
  Answer last_;
};

}  // namespace kvorum::archive
