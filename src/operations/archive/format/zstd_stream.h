#pragma once

#include <zstd.h>

#include <string>
#include <string_view>

#include "base/check.h"

namespace kvorum::archive {

/// Adds `bytes` to the frame that `context` is writing, and appends the output to `out`.
inline void AppendCompressed(ZSTD_CCtx& context, std::string_view bytes, ZSTD_EndDirective directive,
                             std::string& out) {
  char buffer[16 << 10];
  ZSTD_inBuffer in{.src = bytes.data(), .size = bytes.size(), .pos = 0};
  size_t unflushed = 0;
  do {
    ZSTD_outBuffer piece{.dst = buffer, .size = sizeof buffer, .pos = 0};
    unflushed = ZSTD_compressStream2(&context, &piece, &in, directive);
    KVORUM_CHECK(ZSTD_isError(unflushed) == 0, "{}", ZSTD_getErrorName(unflushed));
    out.append(buffer, piece.pos);
  } while (in.pos < in.size || (directive != ZSTD_e_continue && unflushed > 0));
}

}  // namespace kvorum::archive
