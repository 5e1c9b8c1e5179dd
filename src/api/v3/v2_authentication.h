#pragma once

#include <variant>

#include "store/v2store/store.h"

namespace kvorum::api_v3 {

/// Whether the v2 API's own authentication is on. Backups then contain keys that only root may read.
inline bool HasV2Authentication(const v2store::Store& store) {
  if (!store.HasUserKeys()) return false;
  const v2store::Result enabled = store.Get("/2/enabled", /*recursive=*/false, /*sorted=*/false);
  const auto* const event = std::get_if<v2store::EventPtr>(&enabled);
  return event != nullptr && (*event)->node.value.view() == "true";
}

}  // namespace kvorum::api_v3
