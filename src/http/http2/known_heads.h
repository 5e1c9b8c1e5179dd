#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "http/http2/rules.h"
#include "http/request_storage.h"

namespace kvorum::http {

/// The last heads of a connection's requests, decoded and checked. A client without deadlines sends the same
/// few bytes for each call of a method, and these mean the same until the decoder's table changes.
class Http2KnownHeads {
 public:
  /// What the beginning of a header block gave.
  struct Head {
    std::string coded;
    std::shared_ptr<const StoredRequest> request;  ///< shared with the requests that borrow its texts
    Http2Rules rules;
    size_t header_bytes = 0;
  };

  /// Null where it is not known. `table_version` is the decoder's.
  const Head* Find(std::string_view coded, uint64_t table_version);

  /// Long ones are left out. REQUIRES: Find gave null for `coded`, which is whole fields that left the table
  /// as it was
  void Add(std::string_view coded, const StoredRequest& request, const Http2Rules& rules,
           size_t header_bytes);

 private:
  std::vector<Head> heads_;  // oldest first
  uint64_t table_version_ = 0;
};

}  // namespace kvorum::http
