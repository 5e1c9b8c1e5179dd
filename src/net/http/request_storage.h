#pragma once

#include <algorithm>
#include <array>
#include <atomic>
#include <memory>
#include <span>
#include <string_view>
#include <vector>

#include "base/buffer.h"
#include "net/http/handler.h"
#include "net/http/text.h"

namespace kvorum::http {

/// A request and the memory of its texts, in one allocation where the head is not large.
class StoredRequest final : public Request {
 public:
  /// Requests that somebody still holds; on any thread.
  using Count = std::atomic<size_t>;

  StoredRequest() { headers.reserve(kUsualHeaders); }  // leaves inline_ as it is
  ~StoredRequest() override {
    if (counted_in_ != nullptr) counted_in_->fetch_sub(1, std::memory_order_relaxed);
  }
  StoredRequest(const StoredRequest&) = delete;
  StoredRequest& operator=(const StoredRequest&) = delete;

  /// Counts it in `count` until it is destroyed. Once at most.
  void CountIn(std::shared_ptr<Count> count) {
    count->fetch_add(1, std::memory_order_relaxed);
    counted_in_ = std::move(count);
  }

  /// Makes it as new, for another request. REQUIRES: nobody else holds it
  void Clear() {
    protocol = Protocol::kHttp1;
    for (std::string_view* text : {&method, &path, &query, &authority, &remote}) *text = {};
    headers.clear();
    more_.clear();
    free_ = BufferWriter(inline_);
  }

  /// A copy of `text` that lives as long as the request.
  std::string_view Keep(std::string_view text) {
    const std::span<char> kept = Allocate(text.size());
    text.copy(kept.data(), kept.size());
    return std::string_view(kept);
  }

  /// The same in lower case.
  std::string_view KeepLowerCase(std::string_view text) {
    const std::span<char> kept = Allocate(text.size());
    std::ranges::transform(text, kept.begin(), [](char c) { return LowerCase(c); });
    return std::string_view(kept);
  }

  /// Takes the head of `other` without copying its texts.
  void Borrow(std::shared_ptr<const StoredRequest> other) {
    method = other->method;
    path = other->path;
    query = other->query;
    authority = other->authority;
    headers = other->headers;
    lender_ = std::move(other);
  }

  /// Sets path and query from the request's target.
  void SetTarget(std::string_view target) {
    const size_t mark = target.find('?');
    path = target.substr(0, mark);
    query = mark == std::string_view::npos ? std::string_view() : target.substr(mark + 1);
  }

 private:
  static constexpr size_t kInlineBytes = 512;
  static constexpr size_t kUsualHeaders = 10;

  std::span<char> Allocate(size_t size) {
    if (size > free_.room()) free_ = BufferWriter(more_.emplace_back(std::max(size, 2 * kInlineBytes)));
    return free_.Take(size);
  }

  std::shared_ptr<Count> counted_in_;            // shared with the connection and its other requests
  std::shared_ptr<const StoredRequest> lender_;  // shared with all who borrow from it
  std::vector<std::vector<char>> more_;
  std::array<char, kInlineBytes> inline_;
  BufferWriter free_{inline_};
};

}  // namespace kvorum::http
