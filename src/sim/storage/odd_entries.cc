#include "sim/storage/odd_entries.h"

#include <iterator>

#include "base/wire.h"
#include "consensus/raft/types.h"
#include "store/apply/entry_view.h"

namespace kvorum::sim {

namespace {

using apply::KindNumber;
using apply::RequestKind;
using wire::AppendBytes;
using wire::AppendUint;

constexpr uint32_t kKinds[] = {apply::kRangeKind,
                               KindNumber(RequestKind::kPut),
                               KindNumber(RequestKind::kDeleteRange),
                               KindNumber(RequestKind::kTxn),
                               KindNumber(RequestKind::kCompaction),
                               KindNumber(RequestKind::kLeaseGrant),
                               KindNumber(RequestKind::kLeaseRevoke),
                               KindNumber(RequestKind::kLeaseCheckpoint),
                               KindNumber(RequestKind::kAlarm),
                               KindNumber(RequestKind::kAuthEnable),
                               KindNumber(RequestKind::kAuthDisable),
                               KindNumber(RequestKind::kAuthStatus),
                               KindNumber(RequestKind::kAuthUserAdd),
                               KindNumber(RequestKind::kAuthUserDelete),
                               KindNumber(RequestKind::kAuthUserGet),
                               KindNumber(RequestKind::kAuthUserChangePassword),
                               KindNumber(RequestKind::kAuthUserGrantRole),
                               KindNumber(RequestKind::kAuthUserRevokeRole),
                               KindNumber(RequestKind::kAuthUserList),
                               KindNumber(RequestKind::kAuthRoleList),
                               KindNumber(RequestKind::kAuthRoleAdd),
                               KindNumber(RequestKind::kAuthRoleDelete),
                               KindNumber(RequestKind::kAuthRoleGet),
                               KindNumber(RequestKind::kAuthRoleGrantPermission),
                               KindNumber(RequestKind::kAuthRoleRevokePermission)};

bool IsAuthKind(uint32_t kind) {
  return kind > KindNumber(RequestKind::kAuthEnable) &&
         kind <= KindNumber(RequestKind::kAuthRoleRevokePermission) &&
         kind != KindNumber(RequestKind::kAuthenticate);
}

}  // namespace

std::string OddEntries::Name() {
  static constexpr const char* kNames[] = {"root", "joe", "ann", "r1", "r2", ""};
  return kNames[random_.Below(std::size(kNames))];
}

std::string OddEntries::Key() { return std::string(1, static_cast<char>('a' + random_.Below(8))); }

std::string OddEntries::RangeOf() {
  std::string out;
  AppendBytes(out, 1, Key());
  if (random_.OneIn(1, 2)) AppendBytes(out, 2, random_.OneIn(1, 4) ? std::string(1, '\0') : Key());
  return out;
}

std::string OddEntries::Put() {
  std::string out;
  AppendBytes(out, 1, Key());
  AppendBytes(out, 2, std::string(random_.Below(20), 'v'));
  if (random_.OneIn(1, 4)) AppendUint(out, 3, random_.Below(4));
  if (random_.OneIn(1, 4)) AppendUint(out, 4, 1);
  if (random_.OneIn(1, 8)) AppendUint(out, 5, 1);
  if (random_.OneIn(1, 8)) AppendUint(out, 6, 1);
  return out;
}

std::string OddEntries::Permission() {
  std::string out;
  AppendUint(out, 1, random_.Below(3));
  AppendBytes(out, 2, Key());
  if (random_.OneIn(1, 2)) AppendBytes(out, 3, random_.OneIn(1, 4) ? std::string(1, '\0') : Key());
  return out;
}

std::string OddEntries::Txn(int depth) {
  std::string out;
  for (uint64_t n = random_.Below(3); n > 0; --n) {
    std::string compare;
    AppendUint(compare, 1, random_.Below(4));
    AppendUint(compare, 2, random_.Below(5));
    AppendBytes(compare, 3, Key());
    if (random_.OneIn(1, 4)) {
      AppendBytes(compare, 7, "vv");
    } else {
      const uint32_t field = 4 + static_cast<uint32_t>(random_.Below(3));
      AppendUint(compare, field, random_.Below(6));
    }
    AppendBytes(out, 1, compare);
  }
  // Clients cannot write a key twice in one transaction, so each path has at most one write.
  for (const uint32_t branch : {2, 3}) {
    bool may_write = true;
    for (uint64_t n = random_.Below(3); n > 0; --n) {
      std::string op;
      const uint64_t choice = may_write ? random_.Below(4) : 0;
      may_write = may_write && choice == 0;
      if (choice == 1) {
        AppendBytes(op, 2, Put());
      } else if (choice == 2) {
        AppendBytes(op, 3, RangeOf());
      } else if (choice == 3 && depth < 3) {
        AppendBytes(op, 4, Txn(depth + 1));
      } else {
        AppendBytes(op, 1, RangeOf());
      }
      AppendBytes(out, branch, op);
    }
  }
  return out;
}

std::string OddEntries::Body(uint32_t kind) {
  std::string out;
  switch (kind) {
    case apply::kRangeKind:
    case KindNumber(RequestKind::kDeleteRange):
      return RangeOf();
    case KindNumber(RequestKind::kPut):
      return Put();
    case KindNumber(RequestKind::kTxn):
      return Txn(0);
    case KindNumber(RequestKind::kCompaction):
      AppendUint(out, 1, 1 + random_.Below(40));  // etcd reports a wrong hash after a compaction to 0
      return out;
    case KindNumber(RequestKind::kLeaseGrant):
      AppendUint(out, 1, 100'000 + random_.Below(1000));
      AppendUint(out, 2, random_.Below(4));
      return out;
    case KindNumber(RequestKind::kLeaseRevoke):
      AppendUint(out, 1, random_.Below(4));
      return out;
    case KindNumber(RequestKind::kLeaseCheckpoint): {
      std::string item;
      AppendUint(item, 1, random_.Below(4));
      AppendUint(item, 2, 100'000 + random_.Below(1000));
      AppendBytes(out, 1, item);
      return out;
    }
    case KindNumber(RequestKind::kAlarm):
      AppendUint(out, 1, random_.OneIn(1, 5) ? 1 : 2 * random_.Below(2));  // raised less often than disarmed
      AppendUint(out, 2, 1 + random_.Below(2));
      AppendUint(out, 3, random_.Below(2));  // never CORRUPT, which would block later requests
      return out;
    case KindNumber(RequestKind::kAuthRoleGrantPermission):
      AppendBytes(out, 1, Name());
      if (!random_.OneIn(1, 8)) AppendBytes(out, 2, Permission());
      return out;
    case KindNumber(RequestKind::kAuthRoleRevokePermission):
      AppendBytes(out, 1, Name());
      AppendBytes(out, 2, Key());
      if (random_.OneIn(1, 2)) AppendBytes(out, 3, Key());
      return out;
    case KindNumber(RequestKind::kAuthUserAdd):
      AppendBytes(out, 1, Name());
      if (random_.OneIn(1, 4)) AppendBytes(out, 3, "\x08\x01");
      AppendBytes(out, 4, "JDJhJDA0JA==");
      return out;
    case KindNumber(RequestKind::kAuthUserChangePassword):
      AppendBytes(out, 1, Name());
      AppendBytes(out, 3, "JDJhJDA1JA==");
      return out;
    default:
      if (kind < KindNumber(RequestKind::kAuthUserAdd)) return out;
      AppendBytes(out, 1, Name());
      AppendBytes(out, 2, Name());
      return out;
  }
}

std::string OddEntries::Request() {
  const uint32_t kind = kKinds[random_.Below(std::size(kKinds))];
  std::string header;
  AppendUint(header, 1, ++next_id_);
  if (random_.OneIn(1, 2)) {
    AppendBytes(header, 2, random_.OneIn(1, 2) ? "root" : Name());
    AppendUint(header, 3, random_.OneIn(1, 4) ? random_.Below(60) : 1'000'000);  // sometimes an old revision
  }
  std::string out;
  if (kind < apply::kHeaderField) AppendBytes(out, kind, Body(kind));
  AppendBytes(out, apply::kHeaderField, header);
  if (kind > apply::kHeaderField) AppendBytes(out, kind, Body(kind));
  return out;
}

std::string OddEntries::Broken() {
  std::string out = Request();
  switch (random_.Below(4)) {
    case 0:
      out.resize(random_.Below(out.size()) + 1);
      break;
    case 1: {
      const size_t at = random_.Below(out.size());
      out.insert(at, 1, static_cast<char>(random_.Below(256)));
      break;
    }
    case 2:
      for (char& byte : out) byte = static_cast<char>(random_.Below(256));
      break;
    default:
      for (uint64_t n = 1 + random_.Below(3); n > 0; --n) {
        out[random_.Below(out.size())] = static_cast<char>(random_.Below(256));
      }
  }
  return out;
}

std::string OddEntries::Harmless() {
  for (;;) {
    std::string data = random_.OneIn(1, 2) ? Request() : Broken();
    const raft::Entry entry{.data = Bytes::Copy(data)};
    if (!apply::CheckKnown(entry).ok()) continue;
    const std::optional<apply::EntryView> view = apply::ParseEntry(data);
    if (!view) {
      if (!apply::V2RequestOf(data, view)) return data;
      continue;
    }
    if (IsAuthKind(view->kind) || view->kind == 0 || !apply::IsWellFormed(*view)) return data;
  }
}

}  // namespace kvorum::sim
