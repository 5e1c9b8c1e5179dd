#pragma once

#include <memory>
#include <string>
#include <utility>

#include "absl/status/status.h"
#include "backend/database_builder.h"
#include "backend/record_stream.h"
#include "base/env.h"
#include "peer/block_codec.h"
#include "raft/types.h"

namespace kvorum::peer {

/// A database that is being received with a snapshot: written under a name of its own, and given its right
/// one, `%016x.snap.db`, when it is whole. One thread at a time. Destroyed unfinished, it takes away what it
/// wrote.
class ReceivedDatabase {
 public:
  virtual ~ReceivedDatabase();
  ReceivedDatabase(const ReceivedDatabase&) = delete;
  ReceivedDatabase& operator=(const ReceivedDatabase&) = delete;

  absl::Status Append(std::string_view data);
  /// Makes file and name durable.
  virtual absl::Status Finish() = 0;
  /// What was appended.
  uint64_t size() const { return size_; }

 protected:
  /// `env` is borrowed. `serial` tells databases apart that are received at once.
  ReceivedDatabase(Env* env, std::string directory, raft::Index index, uint64_t serial);

  /// The file at `path`, which is durable, gets the right name.
  absl::Status GiveName(const std::string& path);
  Env& env() const { return *env_; }
  /// Of a file, or of a directory.
  const std::string& temporary_path() const { return temporary_path_; }

 private:
  virtual absl::Status Write(std::string_view data) = 0;

  Env* const env_;
  const std::string directory_;
  const std::string temporary_path_;
  const std::string path_;
  uint64_t size_ = 0;
};

/// One that comes as a file, from members of etcd.
class SnapshotFile final : public ReceivedDatabase {
 public:
  SnapshotFile(Env* env, std::string directory, raft::Index index, uint64_t serial)
      : ReceivedDatabase(env, std::move(directory), index, serial) {}
  absl::Status Finish() override;

 private:
  absl::Status Write(std::string_view data) override;

  std::unique_ptr<WritableFile> file_;  // null before the first Append and after Finish
  uint64_t synced_ = 0;
};

/// One that comes as records, from members of Kvorum: it becomes a database at once, which the member takes
/// into use as it is.
class SnapshotRecords final : public ReceivedDatabase {
 public:
  struct Options {
    uint64_t map_size_bytes = 0;
    bool comes_in_blocks = false;
    bool compression = false;  ///< of the database that is made
  };

  SnapshotRecords(Env* env, std::string directory, const raft::SnapshotMetadata& metadata, uint64_t serial,
                  Options options)
      : ReceivedDatabase(env, std::move(directory), metadata.index, serial),
        position_{.index = metadata.index.value(), .term = metadata.term.value()},
        options_(options) {}
  absl::Status Finish() override;

 private:
  absl::Status Write(std::string_view data) override;

  const backend::AppliedPosition position_;
  const Options options_;
  BlockDecoder blocks_;
  backend::RecordDecoder decoder_;
  std::unique_ptr<backend::DatabaseBuilder> builder_;  // null before the first Append and after Finish
};

}  // namespace kvorum::peer
