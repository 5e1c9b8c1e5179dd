#include "api/proxy/grpc/upstream.h"
#include "base/prefix.h"
#include "net/grpc/on_behalf.h"

namespace kvorum::proxy_grpc {

namespace {

constexpr std::string_view kOpenEnd("\0", 1);

}  // namespace

std::string KeyPrefix::Key(std::string_view key) const {
  std::string whole;
  whole.reserve(prefix_.size() + key.size());
  return whole.append(prefix_).append(key);
}

std::pair<std::string, std::string> KeyPrefix::Range(std::string_view key, std::string_view range_end) const {
  if (empty()) return {std::string(key), std::string(range_end)};
  if (range_end.empty()) return {Key(key), std::string()};
  return {Key(key), range_end == kOpenEnd ? PrefixEnd(prefix_) : Key(range_end)};
}

absl::Status NoLeaderError() { return absl::UnavailableError("etcdserver: no leader"); }

http::Headers ForwardedMetadata(const http::HeaderViews& metadata) {
  http::Headers forwarded = {{std::string(grpc::kOnBehalfMetadata), "*/*"}};
  for (const auto& [name, value] : metadata) {
    if (name == "token" || name == "authorization" || name == "hasleader") {
      forwarded.emplace_back(name, value);
    }
  }
  return forwarded;
}

}  // namespace kvorum::proxy_grpc
