#pragma once

#include <zstd.h>

#include <memory>

namespace kvorum::compression {

struct ZstdFree {
  void operator()(ZSTD_CCtx* context) const { ZSTD_freeCCtx(context); }
  void operator()(ZSTD_DCtx* context) const { ZSTD_freeDCtx(context); }
  void operator()(ZSTD_CDict* dictionary) const { ZSTD_freeCDict(dictionary); }
  void operator()(ZSTD_DDict* dictionary) const { ZSTD_freeDDict(dictionary); }
};
template <typename Object>
using ZstdHandle = std::unique_ptr<Object, ZstdFree>;

}  // namespace kvorum::compression
