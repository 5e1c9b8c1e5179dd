#include "node/member/last_write.h"

#include <optional>
#include <variant>

#include "store/apply/control_entry.h"
#include "store/apply/entry_view.h"

namespace kvorum::member {
namespace {

bool MayBeWrite(const raft::Entry& entry, uint32_t kind) {
  using apply::KindNumber;
  using enum apply::RequestKind;
  switch (kind) {
    case KindNumber(kCompaction):
    case KindNumber(kAlarm):
    case KindNumber(kAuthenticate):
    case KindNumber(kAuthStatus):
    case KindNumber(kAuthUserGet):
    case KindNumber(kAuthUserList):
    case KindNumber(kAuthRoleGet):
    case KindNumber(kAuthRoleList):
    case KindNumber(kClusterVersionSet):
    case KindNumber(kClusterMemberAttrSet):
      return false;
    case KindNumber(kLeaseCheckpoint): {
      const std::optional<apply::EntryView> view = apply::ParseEntry(entry.data.view());
      return !view || std::holds_alternative<settings::Settings>(apply::ParseControl(view->body));
    }
    default:
      return !entry.data.empty();
  }
}

}  // namespace

void LastWrite::OnApplied(const raft::Entry& entry, uint32_t kind) {
  if (MayBeWrite(entry, kind)) return;
  const uint64_t previous = entry.index.value() - 1;
  if (idle_through_.load() != previous) idle_after_.store(previous);
  idle_through_.store(entry.index.value());
}

}  // namespace kvorum::member
