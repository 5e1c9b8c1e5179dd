#include "consensus/snap/snapshotter.h"

#include <algorithm>
#include <chrono>
#include <optional>
#include <utility>

#include "base/clock.h"
#include "base/crc32c.h"
#include "base/damaged_files.h"
#include "base/hex.h"
#include "base/planted_bug.h"
#include "base/status.h"
#include "base/wire.h"
#include "consensus/raft/codec.h"
#include "fmt/format.h"

namespace kvorum::snap {
namespace {

constexpr std::string_view kSuffix = ".snap";
constexpr std::string_view kDatabaseSuffix = ".snap.db";
constexpr std::string_view kBrokenSuffix = ".broken";
constexpr size_t kNumberDigits = 16;
// As etcd's, which leaves the rest to the umask.
constexpr mode_t kFileMode = 0666;

constexpr uint32_t kCrcField = 1;
constexpr uint32_t kDataField = 2;

std::optional<Snapshotter::Position> ParseFileName(std::string_view name) {
  if (name.size() != 2 * kNumberDigits + 1 + kSuffix.size() || !name.ends_with(kSuffix) ||
      name[kNumberDigits] != '-') {
    return std::nullopt;
  }
  const auto term = ParseHex(name.substr(0, kNumberDigits));
  const auto index = ParseHex(name.substr(kNumberDigits + 1, kNumberDigits));
  if (!term || !index) return std::nullopt;
  return Snapshotter::Position{raft::Term(*term), raft::Index(*index)};
}

bool IsDatabaseName(std::string_view name) {
  return name.size() == kNumberDigits + kDatabaseSuffix.size() && name.ends_with(kDatabaseSuffix) &&
         ParseHex(name.substr(0, kNumberDigits));
}

/// etcd appends decimal digits to "tmp", and Kvorum the name of a snapshot file.
bool IsLeftover(std::string_view name) {
  if (name.starts_with("db.tmp")) return true;
  if (!name.starts_with("tmp")) return false;
  name.remove_prefix(3);
  return ParseFileName(name) ||
         (!name.empty() && name.find_first_not_of("0123456789") == std::string_view::npos);
}

}  // namespace

bool IsOwnFile(std::string_view name) {
  if (name.ends_with(kBrokenSuffix))
    return ParseFileName(name.substr(0, name.size() - kBrokenSuffix.size())).has_value();
  return ParseFileName(name) || IsDatabaseName(name) || IsLeftover(name) || name == kEtcdDatabaseName ||
         name == kImportedDatabaseName;
}

struct Snapshotter::Metrics {
  explicit Metrics(metrics::Registry& registry)
      : marshalling_seconds(registry.NewHistogram(
            "etcd_debugging_snap_save_marshalling_duration_seconds",
            "The marshalling cost distributions of save called by snapshot.", 0.001, 2, 14)),
        save_seconds(registry.NewHistogram("etcd_debugging_snap_save_total_duration_seconds",
                                           "The total latency distributions of save called by snapshot.",
                                           0.001, 2, 14)),
        sync_seconds(registry.NewHistogram("etcd_snap_fsync_duration_seconds",
                                           "The latency distributions of fsync called by snap.", 0.001, 2,
                                           14)) {}

  metrics::Histogram& marshalling_seconds;
  metrics::Histogram& save_seconds;
  metrics::Histogram& sync_seconds;
};

std::string FileName(raft::Term term, raft::Index index) {
  return fmt::format("{:016x}-{:016x}{}", term.value(), index.value(), kSuffix);
}

std::string DatabaseName(raft::Index index) {
  return fmt::format("{:016x}{}", index.value(), kDatabaseSuffix);
}

std::string EncodeFile(const raft::Snapshot& snapshot) {
  const std::string data = raft::Encode(snapshot);
  std::string out;
  out.reserve(data.size() + 2 * (1 + wire::kMaxVarintBytes));
  wire::AppendUint(out, kCrcField, Crc32c(0, data));
  wire::AppendBytes(out, kDataField, data);
  return out;
}

absl::StatusOr<raft::Snapshot> DecodeFile(std::string_view content) {
  uint64_t crc = 0;
  std::string_view data;
  wire::Reader reader(content);
  for (wire::Field field; reader.Next(&field);) {
    if (field.number == kCrcField && field.type == wire::Type::kVarint) {
      crc = field.varint;
    } else if (field.number == kDataField && field.type == wire::Type::kLength) {
      data = field.bytes;
    } else if (field.number <= kDataField) {
      return absl::DataLossError("snap: malformed snapshot file");
    }
  }
  if (!reader.ok()) return absl::DataLossError("snap: malformed snapshot file");
  if (data.empty() || crc == 0) return absl::DataLossError("snap: empty snapshot");
  if (crc != Crc32c(0, data)) return absl::DataLossError("snap: crc mismatch");
  absl::StatusOr<raft::Snapshot> snapshot = raft::DecodeSnapshot(data);
  if (!snapshot.ok()) {
    return absl::DataLossError(fmt::format("snap: {}", snapshot.status()));
  }
  return snapshot;
}

Snapshotter::Snapshotter(Env* env, std::string directory, Logger* logger, metrics::Registry* metrics)
    : env_(env), directory_(std::move(directory)), logger_(logger) {
  if (metrics != nullptr) metrics_ = std::make_shared<Metrics>(*metrics);
}

// The file is written under another name, so that a name ending in .snap never stands for half a snapshot.
absl::Status Snapshotter::Save(const raft::Snapshot& snapshot) {
  if (snapshot.empty()) return absl::OkStatus();
  const Clock& clock = SystemClock();
  const MonotonicTime begin = clock.Now();
  const std::string name = FileName(snapshot.metadata.term, snapshot.metadata.index);
  const std::string content = EncodeFile(snapshot);
  const MonotonicTime encoded = clock.Now();

  // A member that ended here, because its directory was deleted, might take the last copy with it.
  if (!env_->Exists(directory_).value_or(true)) {
    KVORUM_RETURN_IF_ERROR(env_->CreateDirectories(directory_));
    KVORUM_RETURN_IF_ERROR(env_->SyncDirectory(ParentDirectory(directory_)));
  }
  const std::string unfinished = PathOf("tmp" + name);
  KVORUM_ASSIGN_OR_RETURN(const auto file,
                          env_->OpenForWriting(unfinished, Env::Create::kTruncate, kFileMode));
  absl::Status status = file->Append(content);
  const MonotonicTime written = clock.Now();
  if (status.ok() && !IsPlanted(PlantedBug::kSnapshotNotSynced)) status = file->Sync();
  const MonotonicTime synced = clock.Now();
  if (status.ok()) status = file->Close();
  if (status.ok()) status = env_->Rename(unfinished, PathOf(name));
  if (status.ok()) status = env_->SyncDirectory(directory_);
  if (!status.ok()) {
    KVORUM_LOG(*logger_, kWarn, "failed to write a snap file", {"path", PathOf(name)}, {"error", status});
    env_->RemoveFile(unfinished).IgnoreError();
    return status;
  }
  if (metrics_ != nullptr) {
    metrics_->marshalling_seconds.Observe(encoded - begin);
    metrics_->sync_seconds.Observe(synced - written);
    metrics_->save_seconds.Observe(clock.Now() - begin);
  }
  return absl::OkStatus();
}

absl::StatusOr<std::vector<std::string>> Snapshotter::List() {
  KVORUM_ASSIGN_OR_RETURN(const std::vector<std::string> names, env_->ListDirectory(directory_));
  std::vector<std::string> snapshots;
  for (const std::string& name : names) {
    if (ParseFileName(name)) {
      snapshots.push_back(name);
    } else if (name != kDamagedDirectory && name != kEtcdDatabaseName && name != kImportedDatabaseName &&
               !name.ends_with(kDatabaseSuffix) && !name.ends_with(kBrokenSuffix)) {
      KVORUM_LOG(*logger_, kWarn, "found unexpected non-snap file; skipping", {"path", name});
    }
  }
  return snapshots;
}

absl::Status Snapshotter::CheckNewest() {
  KVORUM_ASSIGN_OR_RETURN(const std::vector<std::string> names, List());
  if (names.empty()) return absl::OkStatus();
  const absl::Status status = Load(names.back()).status();
  return absl::IsNotFound(status) ? absl::OkStatus() : status;  // it was purged meanwhile
}

absl::StatusOr<raft::Index> Snapshotter::NewestIndex() {
  KVORUM_ASSIGN_OR_RETURN(const std::vector<std::string> names, List());
  return names.empty() ? raft::Index(0) : ParseFileName(names.back())->index;
}

absl::Status Snapshotter::RemoveLeftovers() {
  KVORUM_ASSIGN_OR_RETURN(const std::vector<std::string> names, env_->ListDirectory(directory_));
  for (const std::string& name : names) {
    if (!IsLeftover(name)) continue;
    KVORUM_LOG(*logger_, kInfo, "found orphaned defragmentation file; deleting", {"path", PathOf(name)});
    KVORUM_RETURN_IF_ERROR(env_->RemoveTree(PathOf(name)));
  }
  return absl::OkStatus();
}

absl::StatusOr<raft::Snapshot> Snapshotter::Load(const std::string& name) {
  KVORUM_ASSIGN_OR_RETURN(const std::string content, env_->ReadFile(PathOf(name)));
  absl::StatusOr<raft::Snapshot> snapshot = DecodeFile(content);
  if (snapshot.ok()) return snapshot;
  return absl::DataLossError(
      fmt::format("the snapshot file {} is corrupt: {}", PathOf(name), snapshot.status()));
}

absl::StatusOr<raft::Snapshot> Snapshotter::LoadNewest() { return LoadNewestMatching(nullptr); }

absl::StatusOr<raft::Snapshot> Snapshotter::LoadNewest(std::span<const Position> vouched) {
  return LoadNewestMatching(&vouched);
}

absl::StatusOr<raft::Snapshot> Snapshotter::LoadNewestMatching(const std::span<const Position>* vouched) {
  KVORUM_RETURN_IF_ERROR(RemoveLeftovers());
  KVORUM_ASSIGN_OR_RETURN(std::vector<std::string> names, List());
  std::erase_if(names, [vouched](const std::string& name) {
    return vouched != nullptr && std::ranges::none_of(*vouched, [&name](const Position& position) {
             return FileName(position.term, position.index) == name;
           });
  });
  absl::Status damage;
  // By name, which is by term and then by index.
  for (auto name = names.rbegin(); name != names.rend(); ++name) {
    absl::StatusOr<raft::Snapshot> snapshot = Load(*name);
    if (absl::IsDataLoss(snapshot.status())) {
      KVORUM_LOG(*logger_, kWarn, "failed to read a snap file", {"path", PathOf(*name)},
                 {"error", snapshot.status()});
      damage.Update(snapshot.status());
      continue;
    }
    for (auto newer = names.rbegin(); snapshot.ok() && newer != name; ++newer) {
      KVORUM_RETURN_IF_ERROR(env_->Rename(PathOf(*newer), PathOf(*newer) + std::string(kBrokenSuffix)));
      KVORUM_LOG(*logger_, kInfo, "renamed to a broken snap file", {"path", PathOf(*newer)});
    }
    return snapshot;
  }
  return damage.ok() ? absl::NotFoundError("snap: no available snapshot") : damage;
}

absl::Status Snapshotter::PurgeSuffix(std::string_view suffix, size_t keep, raft::Index recorded) {
  KVORUM_ASSIGN_OR_RETURN(std::vector<std::string> names, env_->ListDirectory(directory_));
  std::erase_if(names, [&](const std::string& name) {
    return !name.ends_with(suffix) || !IsOwnFile(name) || IsLeftover(name);
  });
  for (size_t i = 0; i + keep < names.size(); ++i) {
    if (const auto position = ParseFileName(names[i]); position && position->index >= recorded) continue;
    KVORUM_RETURN_IF_ERROR(env_->RemoveFile(PathOf(names[i])));
    KVORUM_LOG(*logger_, kInfo, "purged", {"path", PathOf(names[i])});
  }
  return absl::OkStatus();
}

absl::Status Snapshotter::Purge(size_t keep, raft::Index recorded) {
  if (keep == 0) return absl::OkStatus();
  KVORUM_RETURN_IF_ERROR(PurgeSuffix(kSuffix, keep, recorded));
  return PurgeSuffix(kDatabaseSuffix, keep, recorded);
}

absl::Status Snapshotter::ReleaseDatabases(raft::Index index) {
  KVORUM_ASSIGN_OR_RETURN(const std::vector<std::string> names, env_->ListDirectory(directory_));
  for (std::string_view name : names) {
    if (!name.ends_with(kDatabaseSuffix)) continue;
    const std::string_view number = name.substr(0, name.size() - kDatabaseSuffix.size());
    const std::optional<uint64_t> of = ParseHex(number);
    if (!of || number.size() != kNumberDigits) {
      KVORUM_LOG(*logger_, kError, "failed to parse index from filename", {"path", name});
      continue;
    }
    if (*of > index.value()) continue;
    KVORUM_LOG(*logger_, kInfo, "found orphaned .snap.db file; deleting", {"path", name});
    KVORUM_RETURN_IF_ERROR(env_->RemoveFile(PathOf(std::string(name))));
  }
  return absl::OkStatus();
}

}  // namespace kvorum::snap
