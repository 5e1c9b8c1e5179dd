#pragma once

#include <optional>
#include <string>
#include <string_view>

namespace kvorum::http {

/// The text that `code` stands for in HPACK's Huffman code. It lies in `room`, which grows where needed.
/// Null: malformed.
std::optional<std::string_view> DecodeHuffman(std::string_view code, std::string& room);

}  // namespace kvorum::http
