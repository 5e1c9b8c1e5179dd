#include "net/http/http2/known_heads.h"

#include <utility>

namespace kvorum::http {
namespace {

constexpr size_t kMaxCachedHeads = 4;
constexpr size_t kMaxCodedBytes = 128;
constexpr size_t kMaxCachedHeaderBytes = 2 << 10;

}  // namespace

const Http2KnownHeads::Head* Http2KnownHeads::Find(std::string_view coded, uint64_t table_version) {
  if (std::exchange(table_version_, table_version) != table_version) heads_.clear();
  for (const Head& head : heads_) {
    if (head.coded == coded) return &head;
  }
  return nullptr;
}

void Http2KnownHeads::Add(std::string_view coded, const StoredRequest& request, const Http2Rules& rules,
                          size_t header_bytes) {
  if (coded.size() > kMaxCodedBytes || header_bytes > kMaxCachedHeaderBytes) return;
  // A copy: a request that is still held after its stream has closed counts as abandoned work.
  auto copy = std::make_shared<StoredRequest>();
  copy->method = copy->Keep(request.method);
  copy->path = copy->Keep(request.path);
  copy->query = copy->Keep(request.query);
  copy->authority = copy->Keep(request.authority);
  for (const auto& [name, value] : request.headers)
    copy->headers.emplace_back(copy->Keep(name), copy->Keep(value));
  if (heads_.size() == kMaxCachedHeads) heads_.erase(heads_.begin());
  heads_.push_back({.coded = std::string(coded),
                    .request = std::move(copy),
                    .rules = rules,
                    .header_bytes = header_bytes});
}

}  // namespace kvorum::http
