#pragma once

#include <optional>

#include "absl/status/status.h"
#include "base/bytes.h"
#include "store/apply/entry_view.h"
#include "store/apply/state.h"

namespace kvorum::apply {

// An entry is contested if releases of etcd apply it differently from each other or from Kvorum
// (docs/internals/etcd/apply.md, "Contested entries").

/// Whether the entry that has just been applied with the result `status` is contested. Apply thread only.
bool WasContested(const State& state, const EntryView& entry, const absl::Status& status);

/// The error that the request would get in the current state, if the entry would be contested. Otherwise OK,
/// also for a request that all releases refuse. Thread-safe.
absl::Status ForeseeContestedRefusal(State& state, const EntryView& entry);

/// For root's revocation of a lease with an old auth revision: an entry that has the same effect on Kvorum,
/// and that every release applies. Empty for other entries. Thread-safe.
std::optional<Bytes> WithCurrentAuthRevision(const State& state, const EntryView& entry);

/// Whether requests of this kind can change users, roles or permissions.
bool ChangesUsers(uint32_t kind);

}  // namespace kvorum::apply
