#pragma once

namespace kvorum::backend {

/// Whether this thread is inside LMDB. LMDB trusts its pages, so a signal there indicates corruption. May be
/// read in a signal handler.
inline constinit thread_local bool is_inside_lmdb = false;

}  // namespace kvorum::backend
