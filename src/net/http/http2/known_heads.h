#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "net/http/http2/rules.h"
#include "net/http/request_storage.h"

namespace kvorum::http {

/// Caches a connection's recent request heads, decoded and checked. A client without deadlines sends the same
/// few bytes for each call of a method, and these mean the same until the decoder's table changes.
class Http2KnownHeads {
 public:
  /// The result of decoding the start of a header block.
  struct Head {
    std::string coded;
    std::shared_ptr<const StoredRequest> request;  ///< shared with the requests that borrow the strings
    Http2Rules rules;
    size_t header_bytes = 0;
  };

  /// Returns null on a cache miss. `table_version` is the decoder's.
  const Head* Find(std::string_view coded, uint64_t table_version);

  /// Ignores long heads.
  /// REQUIRES: Find returned null for `coded`
  /// REQUIRES: `coded` consists of complete fields that did not change the table
  void Add(std::string_view coded, const StoredRequest& request, const Http2Rules& rules,
           size_t header_bytes);

 private:
  std::vector<Head> heads_;  // oldest first
  uint64_t table_version_ = 0;
};

}  // namespace kvorum::http
