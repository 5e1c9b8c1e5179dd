#pragma once

#include <optional>
#include <string>
#include <string_view>

namespace kvorum::http {

/// Decodes HPACK's Huffman code. The result points into `buffer`, which grows as needed. Returns nullopt for
/// malformed input.
std::optional<std::string_view> DecodeHuffman(std::string_view code, std::string& buffer);

}  // namespace kvorum::http
