#include "node/member/compression_switch.h"

#include <optional>
#include <utility>

namespace kvorum::member {

void CompressionSwitch::Follow(const settings::Settings& settings) {
  const std::optional<bool> setting = settings::CompressionOf(settings);
  ports_.backend->compression().SetEnabled(setting);
  wants_wal_ = allows_wal_ && setting == true;
  SwitchWal();
}

void CompressionSwitch::OnCompressedEntry() {
  if (!wants_wal_ || std::exchange(is_mark_requested_, true)) return;
  ports_.backend->compressed_wal_mark().Set(true, [this](const absl::Status& marked) {
    if (!marked.ok()) return;  // the backend reports a failure itself
    ports_.apply_executor->Post([this] {
      is_marked_ = true;
      SwitchWal();
    });
  });
}

}  // namespace kvorum::member
