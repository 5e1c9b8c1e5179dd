#pragma once

#include "node/member/ports.h"
#include "store/settings/settings.h"

namespace kvorum::member {

/// Makes the database and the WAL follow the cluster setting `compression`. Lives on the apply executor.
class CompressionSwitch {
 public:
  /// Borrows `ports`. Without `allows_wal`, the WAL keeps etcd's format.
  CompressionSwitch(const Ports* ports, bool allows_wal) : ports_(*ports), allows_wal_(allows_wal) {}

  void Follow(const settings::Settings& settings);
  /// An entry with compressed values was applied. The WAL changes its format only then, and only after the
  /// database has the mark at which earlier releases stop.
  void OnCompressedEntry();

 private:
  void SwitchWal() const { ports_.log->SetCompression(wants_wal_ && is_marked_); }

  const Ports& ports_;
  const bool allows_wal_;
  bool wants_wal_ = false;
  bool is_mark_requested_ = false;
  bool is_marked_ = false;
};

}  // namespace kvorum::member
