// Puts entries of arbitrary content behind a member's log, as if its cluster had agreed on them.
//
// usage: odd_log WAL_DIRECTORY SEED COUNT

#include <cstdio>
#include <cstdlib>
#include <string>
#include <vector>

#include "base/check.h"
#include "base/env.h"
#include "base/random.h"
#include "base/wire.h"
#include "consensus/wal/wal.h"
#include "sim/storage/odd_entries.h"
#include "store/apply/request.h"

namespace kvorum {
namespace {

/// So that whoever reads the result needs no password.
std::string DisableAuth() {
  return std::string(apply::BuildEntry(apply::RequestKind::kAuthDisable, {}, apply::RequestId(1),
                                       {.user = "root", .revision = 1'000'000})
                         .view());
}

int Append(const std::string& directory, uint64_t seed, int count) {
  const wal::Options options{.env = &PosixEnv()};
  const auto snapshots = wal::ValidSnapshots(directory, options);
  KVORUM_CHECK(snapshots.ok(), "{}", snapshots.status().ToString());
  absl::StatusOr<wal::Wal::Opened> opened = wal::Wal::Open(directory, snapshots->back(), options);
  KVORUM_CHECK(opened.ok(), "{}", opened.status().ToString());

  raft::HardState state = opened->recovered.hard_state;
  KVORUM_CHECK(!opened->recovered.entries.empty(), "an empty log");
  raft::Index index = opened->recovered.entries.back().index;
  Random random(seed);
  sim::OddEntries odd(&random);
  std::vector<raft::Entry> entries;
  for (int i = 0; i <= count; ++i) {
    const std::string data = i < count ? odd.Request() : DisableAuth();
    index = index + 1;
    entries.push_back({.term = state.term, .index = index, .data = Bytes::Copy(data)});
  }
  state.commit = index;
  const wal::Batch batch{.hard_state = state, .entries = entries};
  const absl::Status saved = opened->wal->Save(std::span(&batch, 1));
  KVORUM_CHECK(saved.ok(), "{}", saved.ToString());
  return 0;
}

}  // namespace
}  // namespace kvorum

int main(int argc, char** argv) {
  if (argc != 4) {
    std::fprintf(stderr, "usage: odd_log WAL_DIRECTORY SEED COUNT\n");
    return 2;
  }
  return kvorum::Append(argv[1], std::strtoull(argv[2], nullptr, 10), std::atoi(argv[3]));
}
