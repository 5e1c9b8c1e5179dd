#pragma once

#include <algorithm>
#include <atomic>
#include <cstring>
#include <memory>
#include <string_view>
#include <vector>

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
    next_ = inline_;
    left_ = kInlineBytes;
  }

  /// A copy of `text` that lives as long as the request.
  std::string_view Keep(std::string_view text) {
    if (text.size() > left_) Grow(text.size());
    char* to = next_;
    if (!text.empty()) std::memcpy(to, text.data(), text.size());
    next_ += text.size();
    left_ -= text.size();
    return {to, text.size()};
  }

  /// The same in lower case.
  std::string_view KeepLowerCase(std::string_view text) {
    const std::string_view kept = Keep(text);
    char* const begin = next_ - kept.size();
    std::transform(begin, next_, begin, [](char c) { return LowerCase(c); });
    return kept;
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

  void Grow(size_t need) {
    left_ = std::max(need, 2 * kInlineBytes);
    more_.push_back(std::make_unique<char[]>(left_));
    next_ = more_.back().get();
  }

  char* next_ = inline_;
  size_t left_ = kInlineBytes;
  std::shared_ptr<Count> counted_in_;            // shared with the connection and its other requests
  std::shared_ptr<const StoredRequest> lender_;  // shared with all who borrow from it
  std::vector<std::unique_ptr<char[]>> more_;
  char inline_[kInlineBytes];
};

}  // namespace kvorum::http
