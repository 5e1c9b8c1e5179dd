#pragma once

#include <memory>
#include <string>
#include <utility>

#include "absl/status/status.h"
#include "base/env.h"
#include "consensus/raft/types.h"
#include "store/backend/record_stream.h"

namespace kvorum::peer {

/// A database that is being received with a snapshot. One thread at a time. Destroyed unfinished, it takes
/// away what it wrote.
class ReceivedDatabase {
 public:
  virtual ~ReceivedDatabase() = default;
  virtual absl::Status Append(std::string_view data) = 0;
  /// Makes it durable, where the member looks for it.
  virtual absl::Status Finish() = 0;
};

/// The same for one whose records are taken apart already. They come in key order.
class RecordSink {
 public:
  virtual ~RecordSink() = default;
  virtual absl::Status Put(backend::Bucket bucket, std::string_view key, std::string_view value) = 0;
  /// A compressed record of Bucket::kKey. By default, it is decompressed for Put.
  virtual absl::Status PutCompressed(std::string_view key, const backend::CompressedRecord& record,
                                     const compression::SharedDictionary& dictionary);
  virtual absl::Status Finish() = 0;
};

/// Where a database is written under a name of its own, and gets its right one, `%016x.snap.db`, when it is
/// whole.
struct SnapshotPlace {
  Env* env = nullptr;  ///< borrowed
  std::string directory;
  backend::AppliedPosition position;
  uint64_t serial = 0;  ///< tells databases apart that are received at once
};

/// One that comes as a file, from members of etcd.
std::unique_ptr<ReceivedDatabase> ReceiveFile(SnapshotPlace place);
/// One that comes as records, from members of Kvorum.
std::unique_ptr<ReceivedDatabase> ReceiveRecords(std::unique_ptr<RecordSink> sink);
/// Makes a database that the member takes into use as it is.
std::unique_ptr<RecordSink> NewDatabaseFile(SnapshotPlace place, uint64_t map_size_bytes, bool compression,
                                            uint64_t min_epoch);

}  // namespace kvorum::peer
