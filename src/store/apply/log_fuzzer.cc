#include <algorithm>
#include <cstdint>
#include <string_view>

#include "store/apply/entry_view.h"
#include "store/apply/testing/replica.h"

using namespace kvorum::apply;  // NOLINT: a program of one function

namespace {

kvorum::raft::EntryType TypeOf(uint8_t byte) {
  if (byte == 0) return kvorum::raft::EntryType::kConfChange;
  return byte == 1 ? kvorum::raft::EntryType::kConfChangeV2 : kvorum::raft::EntryType::kNormal;
}

}  // namespace

/// The input is a Raft log: a type byte, a length byte and the data for each entry. Replaying any log after a
/// crash must produce the same state.
extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  std::string_view rest(reinterpret_cast<const char*>(data), size);
  Observer observer;
  Replica replica(&observer);
  for (int count = 0; rest.size() > 2 && count < 50; ++count) {
    const auto type = TypeOf(static_cast<uint8_t>(rest[0]));
    const size_t length = std::min<size_t>(static_cast<uint8_t>(rest[1]), rest.size() - 2);
    const std::string_view entry = rest.substr(2, length);
    rest.remove_prefix(2 + length);
    if (!CheckKnown({.type = type, .data = kvorum::Bytes::Copy(entry)}).ok()) continue;
    // An entry from a newer release would stop a member.
    if (!replica.Add(type, entry).ok()) return 0;
    if (count == 20) replica.Commit();
  }
  const uint32_t hash = replica.state().store().Hash(0)->hash;
  const uint64_t users = replica.state().auth().revision();
  if (!replica.Restart().ok()) return 0;  // the member was removed
  KVORUM_CHECK(replica.state().store().Hash(0)->hash == hash);
  KVORUM_CHECK(replica.state().auth().revision() == users);
  return 0;
}
