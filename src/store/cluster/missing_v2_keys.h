#pragma once

#include <memory>
#include <string_view>
#include <utility>

#include "base/status.h"
#include "store/backend/changed_view.h"

namespace kvorum::cluster {

// The keys of the v2 API are not in the database. A copy that etcd may handle therefore gets a record in the
// cluster bucket, which etcd keeps, and which later tells Kvorum that those keys are missing.
inline constexpr std::string_view kMissingV2Key = "kvorumMissingV2Keys";
/// The value in a client's snapshot. Only Kvorum's tools restore the keys from the end of that file.
inline constexpr std::string_view kV2KeysAppended = "appended";
/// The value in the snapshot for a member of etcd 3.6 or later. The other members still have the keys.
inline constexpr std::string_view kV2KeysWithheld = "withheld";

inline absl::StatusOr<std::unique_ptr<backend::ReadView>> WithMissingV2Keys(
    std::unique_ptr<backend::ReadView> database, std::string_view why) {
  auto marked = std::make_unique<backend::ChangedView>(std::move(database));
  KVORUM_ASSIGN_OR_RETURN(backend::ChangedView::Table* const table,
                          marked->Change(backend::Bucket::kCluster));
  table->insert_or_assign(std::string(kMissingV2Key), std::string(why));
  return marked;
}

}  // namespace kvorum::cluster
