#pragma once

#include <cstdint>
#include <span>
#include <string>
#include <string_view>

#include "absl/functional/function_ref.h"
#include "absl/status/status.h"
#include "backend/zstd_handles.h"
#include "base/bytes.h"
#include "peer/stream_codec.h"

namespace kvorum::peer {

// A stream of bytes in blocks, of which those are compressed where it pays (docs/formats.md, "Compression
// between members"). These continue one frame of Zstandard, so each can refer to those before it.

/// Not thread-safe.
class BlockEncoder {
 public:
  /// What stands before so many bytes that are sent as they are.
  static std::string PlainHead(size_t bytes);
  /// A whole block of these pieces.
  Bytes Compress(std::span<const Bytes> pieces);

 private:
  backend::ZstdHandle<ZSTD_CCtx> context_;  // made when it is first needed
};

/// Not thread-safe.
class BlockDecoder {
 public:
  using Take = absl::FunctionRef<absl::Status(std::string_view bytes)>;

  /// Calls `take` with what `data` adds to the stream, in pieces. Errors: InvalidArgument, and what `take`
  /// says; nothing may follow them.
  absl::Status Feed(std::string_view data, Take take);

 private:
  absl::Status Decompress(std::string_view data, Take take);

  ByteCollector head_;
  uint64_t left_ = 0;  // of the block
  bool is_compressed_ = false;
  backend::ZstdHandle<ZSTD_DCtx> context_;  // made when it is first needed
  std::string buffer_;
};

}  // namespace kvorum::peer
