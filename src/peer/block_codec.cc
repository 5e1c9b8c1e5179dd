#include "peer/block_codec.h"

#include <algorithm>

#include "backend/zstd_stream.h"
#include "base/check.h"
#include "base/status.h"

namespace kvorum::peer {
namespace {

/// Writes wait for it, so speed counts. With a table this large, it finds nearly as much as level 2.
constexpr int kLevel = -1;
constexpr int kHashLog = 16;
/// Each end of a stream keeps so much of the past: 2 MiB, or 200 pods.
constexpr int kWindowLog = 21;

std::string Head(size_t bytes, bool is_compressed) {
  std::string head;
  AppendBigEndian(head, uint64_t{bytes} * 2 + (is_compressed ? 1 : 0));
  return head;
}

}  // namespace

std::string BlockEncoder::PlainHead(size_t bytes) { return Head(bytes, false); }

Bytes BlockEncoder::Compress(std::span<const Bytes> pieces) {
  if (context_ == nullptr) {
    context_.reset(ZSTD_createCCtx());
    KVORUM_CHECK(context_ != nullptr, "out of memory");
    ZSTD_CCtx_setParameter(context_.get(), ZSTD_c_compressionLevel, kLevel);
    ZSTD_CCtx_setParameter(context_.get(), ZSTD_c_hashLog, kHashLog);
    ZSTD_CCtx_setParameter(context_.get(), ZSTD_c_windowLog, kWindowLog);
  }
  constexpr size_t kHeadBytes = sizeof(uint64_t);
  std::string block(kHeadBytes, '\0');
  for (const Bytes& piece : pieces)
    backend::AppendCompressed(*context_, piece.view(), ZSTD_e_continue, block);
  backend::AppendCompressed(*context_, {}, ZSTD_e_flush, block);
  return Bytes::Copy(block.replace(0, kHeadBytes, Head(block.size() - kHeadBytes, true)));
}

absl::Status BlockDecoder::Feed(std::string_view data, Take take) {
  while (!data.empty()) {
    if (left_ == 0) {
      const std::optional<uint64_t> head = head_.TakeUint64(&data);
      if (!head) break;
      left_ = *head / 2;
      is_compressed_ = *head % 2 == 1;
      continue;
    }
    const std::string_view piece = data.substr(0, std::min<uint64_t>(left_, data.size()));
    data.remove_prefix(piece.size());
    left_ -= piece.size();
    KVORUM_RETURN_IF_ERROR(is_compressed_ ? Decompress(piece, take) : take(piece));
  }
  return absl::OkStatus();
}

absl::Status BlockDecoder::Decompress(std::string_view data, Take take) {
  if (context_ == nullptr) {
    context_.reset(ZSTD_createDCtx());
    KVORUM_CHECK(context_ != nullptr, "out of memory");
    ZSTD_DCtx_setParameter(context_.get(), ZSTD_d_windowLogMax, kWindowLog);
    buffer_.resize(ZSTD_DStreamOutSize());
  }
  ZSTD_inBuffer in{.src = data.data(), .size = data.size(), .pos = 0};
  for (bool is_full = false; is_full || in.pos < in.size;) {
    ZSTD_outBuffer out{.dst = buffer_.data(), .size = buffer_.size(), .pos = 0};
    const size_t result = ZSTD_decompressStream(context_.get(), &out, &in);
    if (ZSTD_isError(result) != 0)
      return absl::InvalidArgumentError(std::string("a compressed block is malformed: ") +
                                        ZSTD_getErrorName(result));
    if (out.pos > 0) KVORUM_RETURN_IF_ERROR(take({buffer_.data(), out.pos}));
    is_full = out.pos == out.size;
  }
  return absl::OkStatus();
}

}  // namespace kvorum::peer
