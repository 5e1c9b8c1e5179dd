#pragma once

#include <nghttp2/nghttp2.h>

#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "base/check.h"
#include "net/http/client/nghttp2_text.h"
#include "net/http/handler.h"
#include "net/http/http2/hpack_decoder.h"

// For tests and fuzzers: nghttp2's header compression, to compare ours with.

namespace kvorum::http {

class Nghttp2Encoder {
 public:
  Nghttp2Encoder() {
    nghttp2_hd_deflater* deflater = nullptr;
    KVORUM_CHECK(nghttp2_hd_deflate_new(&deflater, hpack::kDefaultTableBytes) == 0);
    deflater_.reset(deflater);
  }

  void LimitTable(size_t bytes) {
    KVORUM_CHECK(nghttp2_hd_deflate_change_table_size(deflater_.get(), bytes) == 0);
  }

  std::string Encode(const Headers& fields) {
    std::vector<nghttp2_nv> list;
    list.reserve(fields.size());
    for (const auto& [name, value] : fields) list.push_back(HeaderOf(name, value));
    std::string block(nghttp2_hd_deflate_bound(deflater_.get(), list.data(), list.size()), '\0');
    const ssize_t size = nghttp2_hd_deflate_hd(deflater_.get(), reinterpret_cast<uint8_t*>(block.data()),
                                               block.size(), list.data(), list.size());
    KVORUM_CHECK(size >= 0);
    return block.substr(0, static_cast<size_t>(size));
  }

 private:
  std::unique_ptr<nghttp2_hd_deflater, void (*)(nghttp2_hd_deflater*)> deflater_{nullptr,
                                                                                 &nghttp2_hd_deflate_del};
};

class Nghttp2Decoder {
 public:
  Nghttp2Decoder() {
    nghttp2_hd_inflater* inflater = nullptr;
    KVORUM_CHECK(nghttp2_hd_inflate_new(&inflater) == 0);
    inflater_.reset(inflater);
  }

  void LimitTable(size_t bytes) {
    KVORUM_CHECK(nghttp2_hd_inflate_change_table_size(inflater_.get(), bytes) == 0);
  }

  /// Null: malformed.
  std::optional<Headers> Decode(std::string_view block) {
    Headers fields;
    for (int flags = 0; (flags & NGHTTP2_HD_INFLATE_FINAL) == 0;) {
      nghttp2_nv field;
      const ssize_t used = nghttp2_hd_inflate_hd2(
          inflater_.get(), &field, &flags, reinterpret_cast<const uint8_t*>(block.data()), block.size(), 1);
      if (used < 0) return std::nullopt;
      block.remove_prefix(static_cast<size_t>(used));
      if ((flags & NGHTTP2_HD_INFLATE_EMIT) != 0) {
        fields.emplace_back(TextOf(field.name, field.namelen), TextOf(field.value, field.valuelen));
      }
    }
    nghttp2_hd_inflate_end_headers(inflater_.get());
    return fields;
  }

 private:
  std::unique_ptr<nghttp2_hd_inflater, void (*)(nghttp2_hd_inflater*)> inflater_{nullptr,
                                                                                 &nghttp2_hd_inflate_del};
};

/// Feeds a block to our decoder, `portion` bytes at a time. Returns nullopt for malformed input.
inline std::optional<Headers> DecodeInPortions(HpackDecoder& decoder, std::string_view block,
                                               size_t portion) {
  Headers fields;
  const auto keep = [&fields](std::string_view name, std::string_view value) {
    fields.emplace_back(name, value);
  };
  for (size_t at = 0; at < block.size(); at += portion) {
    if (!decoder.Feed(block.substr(at, portion), keep)) return std::nullopt;
  }
  if (!decoder.EndBlock()) return std::nullopt;
  return fields;
}

}  // namespace kvorum::http
