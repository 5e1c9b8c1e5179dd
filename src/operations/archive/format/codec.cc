#include "operations/archive/format/codec.h"

#include <isa-l/igzip_lib.h>

#include "base/check.h"
#include "base/compression/zstd_handles.h"
#include "operations/archive/format/zstd_stream.h"

namespace kvorum::archive {
namespace {

/// The overhead that deflate may add to incompressible data.
constexpr size_t kSlack = 1024;
constexpr size_t kSampleBytes = size_t{32} << 10;
/// The maximum size of a stored (uncompressed) block (RFC 1951 §3.2.4).
constexpr size_t kStoredBytes = 0xffff;
/// The maximum number of output bytes per compressed byte.
constexpr size_t kMaxDeflateExpansion = 1032;
constexpr size_t kMaxZstdExpansion = 32 << 10;

/// Appends `body` uncompressed, as non-final deflate blocks.
void AppendStored(std::string_view body, std::string* out) {
  while (!body.empty()) {
    const std::string_view block = body.substr(0, kStoredBytes);
    body.remove_prefix(block.size());
    out->push_back(0);
    const auto size = static_cast<uint32_t>(block.size());
    for (const uint32_t number : {size, ~size}) {
      out->push_back(static_cast<char>(number));
      out->push_back(static_cast<char>(number >> 8));
    }
    out->append(block);
  }
}

class DeflateEncoder final : public Encoder {
 public:
  void Append(std::string_view block, std::string* out) override {
    // A sample from the start of the block shows whether compression is worthwhile. Base64, for example,
    // shrinks by a quarter, and decompressing it takes longer than reading that quarter from disk.
    const auto is_worth_it = [](std::string_view packed, size_t size) {
      return packed.size() <= size / 10 * 7;
    };
    const std::string_view sample = block.substr(0, kSampleBytes);
    std::string_view packed = Deflate(sample);
    bool worth_it = is_worth_it(packed, sample.size());
    if (worth_it && sample.size() < block.size()) {
      packed = Deflate(block);
      worth_it = is_worth_it(packed, block.size());
    }
    if (worth_it) {
      *out += packed;
    } else {
      AppendStored(block, out);
    }
  }

  void Finish(std::string* out) override {
    constexpr std::string_view kLastBlock("\x01\0\0\xff\xff", 5);  // stored, of no bytes
    *out += kLastBlock;
  }

 private:
  /// Compresses `body` into non-final deflate blocks. The result is valid until the next call.
  std::string_view Deflate(std::string_view body) {
    isal_deflate_stateless_init(&stream_);
    stream_.level = 1;
    stream_.level_buf = level_memory_;
    stream_.level_buf_size = sizeof level_memory_;
    stream_.flush = FULL_FLUSH;
    stream_.next_in = reinterpret_cast<uint8_t*>(const_cast<char*>(body.data()));
    stream_.avail_in = static_cast<uint32_t>(body.size());
    stream_.next_out = packed_;
    stream_.avail_out = sizeof packed_;
    KVORUM_CHECK(isal_deflate_stateless(&stream_) == COMP_OK, "cannot compress {} bytes", body.size());
    return {reinterpret_cast<const char*>(packed_), stream_.total_out};
  }

  isal_zstream stream_{};
  uint8_t level_memory_[ISAL_DEF_LVL1_DEFAULT];
  uint8_t packed_[kMaxCodecBlockBytes + kMaxCodecBlockBytes / 64 + kSlack];
};

class ZstdEncoder final : public Encoder {
 public:
  explicit ZstdEncoder(size_t body_bytes) : context_(ZSTD_createCCtx()) {
    constexpr int kLevel = 2;
    constexpr int kWindowLog = 22;
    KVORUM_CHECK(context_ != nullptr, "out of memory");
    ZSTD_CCtx_setParameter(context_.get(), ZSTD_c_compressionLevel, kLevel);
    ZSTD_CCtx_setParameter(context_.get(), ZSTD_c_windowLog, kWindowLog);
    ZSTD_CCtx_setPledgedSrcSize(context_.get(), body_bytes);
  }

  void Append(std::string_view block, std::string* out) override {
    AppendCompressed(*context_, block, ZSTD_e_continue, *out);
  }
  void Finish(std::string* out) override { AppendCompressed(*context_, {}, ZSTD_e_end, *out); }

 private:
  const compression::ZstdHandle<ZSTD_CCtx> context_;
};

bool Inflate(std::string_view encoded, std::string* body) {
  const auto state = std::make_unique<inflate_state>();
  isal_inflate_init(state.get());
  state->next_in = reinterpret_cast<uint8_t*>(const_cast<char*>(encoded.data()));
  state->avail_in = static_cast<uint32_t>(encoded.size());
  state->next_out = reinterpret_cast<uint8_t*>(body->data());
  state->avail_out = static_cast<uint32_t>(body->size());
  return isal_inflate_stateless(state.get()) == ISAL_DECOMP_OK && state->total_out == body->size();
}

}  // namespace

std::unique_ptr<Encoder> Encoder::New(Codec codec, size_t body_bytes) {
  if (codec == Codec::kZstd) return std::make_unique<ZstdEncoder>(body_bytes);
  return std::make_unique_for_overwrite<DeflateEncoder>();
}

bool MayDecodeTo(Codec codec, std::string_view encoded, size_t bytes) {
  if (codec == Codec::kDeflate) return bytes / kMaxDeflateExpansion <= encoded.size();
  return bytes / kMaxZstdExpansion <= encoded.size() &&
         ZSTD_getFrameContentSize(encoded.data(), encoded.size()) == bytes;
}

bool Decode(Codec codec, std::string_view encoded, std::string* body) {
  if (codec == Codec::kDeflate) return Inflate(encoded, body);
  return ZSTD_decompress(body->data(), body->size(), encoded.data(), encoded.size()) == body->size();
}

}  // namespace kvorum::archive
