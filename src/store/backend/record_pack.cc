#include "store/backend/record_pack.h"

#include <algorithm>

#include "base/check.h"
#include "base/wire.h"

namespace kvorum::backend {
namespace {

/// A tombstone begins with the length of its key, which must not end the shared prefix.
constexpr size_t kUnsharedBytes = 2;

std::string_view TakePackedText(std::string_view& encoded) {
  uint64_t size = 0;
  KVORUM_CHECK(wire::TakeVarint(&encoded, &size));
  const std::string_view text = encoded.substr(0, size);
  encoded.remove_prefix(text.size());
  return text;
}

}  // namespace

void RecordPack::Add(std::string_view key, std::string_view value) {
  const std::string_view head = value.substr(0, kUnsharedBytes);
  value.remove_prefix(head.size());
  const auto shared = static_cast<size_t>(std::ranges::mismatch(value, last_value_).in1 - value.begin());
  wire::AppendVarint(encoded_, shared);
  for (const std::string_view text : {key, head, value.substr(shared)}) {
    wire::AppendVarint(encoded_, text.size());
    encoded_ += text;
  }
  last_value_ = value;
}

bool RecordPack::ForEach(std::string_view encoded, Visit visit) {
  std::string value;
  for (uint64_t shared = 0; wire::TakeVarint(&encoded, &shared);) {
    const std::string_view key = TakePackedText(encoded);
    const std::string_view head = TakePackedText(encoded);
    value.resize(head.size() + shared);
    head.copy(value.data(), head.size());
    if (!visit(key, value.append(TakePackedText(encoded)))) return false;
  }
  return true;
}

}  // namespace kvorum::backend
