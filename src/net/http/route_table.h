#pragma once

#include <string>
#include <string_view>
#include <utility>
#include <vector>

namespace kvorum::http {

/// Maps paths to targets. A pattern is a whole path, or a prefix followed by '*'. Thread-safe once all routes
/// are added.
template <typename Target>
class RouteTable {
 public:
  void Add(std::string pattern, Target target) {
    routes_.emplace_back(std::move(pattern), std::move(target));
  }

  /// Returns the first matching target, or null.
  const Target* Find(std::string_view path) const {
    for (const auto& [pattern, target] : routes_) {
      const std::string_view text = pattern;
      if (text.ends_with('*') ? path.starts_with(text.substr(0, text.size() - 1)) : path == text)
        return &target;
    }
    return nullptr;
  }

  std::vector<std::string> Patterns() const {
    std::vector<std::string> patterns;
    patterns.reserve(routes_.size());
    for (const auto& route : routes_) patterns.push_back(route.first);
    return patterns;
  }

 private:
  std::vector<std::pair<std::string, Target>> routes_;
};

inline void AppendRoutes(std::vector<std::string>& routes, const std::vector<std::string>& more) {
  routes.append_range(more);
}

}  // namespace kvorum::http
