#pragma once

#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>

#include "base/status.h"
#include "store/backend/backend.h"

namespace kvorum::backend {

/// A view with other records in the small tables.
class ChangedView final : public ReadView {
 public:
  using Table = std::map<std::string, std::string, std::less<>>;

  explicit ChangedView(std::unique_ptr<ReadView> view) : view_(std::move(view)) {}

  /// Returns a copy of the table, which the view shows from now on.
  absl::StatusOr<Table*> Change(Bucket bucket) {
    Table& table = changed_[bucket];
    KVORUM_RETURN_IF_ERROR(view_->Scan(bucket, {}, {}, [&](std::string_view key, std::string_view value) {
      table.emplace(key, value);
      return true;
    }));
    return &table;
  }

  absl::StatusOr<std::optional<std::string_view>> Get(Bucket bucket, std::string_view key) override {
    const auto changed = changed_.find(bucket);
    if (changed == changed_.end()) return view_->Get(bucket, key);
    const auto record = changed->second.find(key);
    if (record == changed->second.end()) return std::nullopt;
    return record->second;
  }
  absl::Status Scan(Bucket bucket, std::string_view from, std::string_view to,
                    absl::FunctionRef<bool(std::string_view, std::string_view)> visit) override {
    const auto changed = changed_.find(bucket);
    if (changed == changed_.end()) return view_->Scan(bucket, from, to, visit);
    for (auto it = changed->second.lower_bound(from); it != changed->second.end(); ++it) {
      if (!to.empty() && it->first >= to) break;
      if (!visit(it->first, it->second)) break;
    }
    return absl::OkStatus();
  }

 private:
  const std::unique_ptr<ReadView> view_;
  std::map<Bucket, Table> changed_;
};

}  // namespace kvorum::backend
