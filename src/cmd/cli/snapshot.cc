#include "cmd/cli/snapshot.h"

#include <unistd.h>

#include <cerrno>
#include <filesystem>
#include <memory>
#include <ostream>
#include <system_error>
#include <utility>

#include "absl/cleanup/cleanup.h"
#include "base/free_with.h"
#include "base/status.h"
#include "base/wire.h"
#include "cmd/cli/exit.h"
#include "cmd/cli/on_interrupt.h"
#include "cmd/cli/output.h"
#include "cmd/cli/progress.h"
#include "cmd/cli/terminal.h"
#include "fmt/format.h"
#include "openssl/evp.h"
#include "proto/rpc.pb.h"

namespace kvorum::cli {
namespace {

// Fields of SnapshotResponse.
constexpr uint32_t kRemaining = 2;
constexpr uint32_t kBlob = 3;
constexpr uint32_t kVersion = 4;
constexpr uint32_t kWarning = 100;

constexpr size_t kChecksumBytes = 32;

/// Writes and verifies a snapshot stream: a database followed by a SHA-256 checksum. Used on the connection's
/// thread, then on the caller's.
class Receiver {
 public:
  /// Without `file`, the bytes go to `stream`.
  explicit Receiver(std::unique_ptr<WritableFile> file, std::ostream* stream = nullptr)
      : file_(std::move(file)),
        stream_(stream),
        digest_(EVP_MD_CTX_new()),
        progress_("received", Progress::Unit::kBytes) {
    EVP_DigestInit_ex(digest_.get(), EVP_sha256(), nullptr);
  }

  void Take(std::string_view message) {
    if (!status_.ok()) return;
    uint64_t remaining = 0;
    wire::Reader reader(message);
    for (wire::Field field; reader.Next(&field);) {
      if (field.number == kRemaining && field.type == wire::Type::kVarint) remaining = field.varint;
      if (field.number == kBlob && field.type == wire::Type::kLength) TakeBytes(field.bytes);
      if (field.number == kVersion && field.type == wire::Type::kLength) version_ = field.bytes;
      if (field.number == kWarning && field.type == wire::Type::kLength) warning_ = field.bytes;
    }
    if (status_.ok() && !reader.ok()) status_ = absl::DataLossError("received a malformed snapshot message");
    progress_.Set(size_, size_ + remaining);
  }

  absl::Status Finish() {
    KVORUM_RETURN_IF_ERROR(status_);
    if (size_ % 512 != kChecksumBytes) {
      return absl::DataLossError(fmt::format("sha256 checksum not found [bytes: {}]", size_));
    }
    unsigned char sum[EVP_MAX_MD_SIZE];
    EVP_DigestFinal_ex(digest_.get(), sum, nullptr);
    if (std::string_view(reinterpret_cast<const char*>(sum), kChecksumBytes) != tail_) {
      return absl::DataLossError(
          "the snapshot was corrupted during the download: its SHA-256 checksum does not match");
    }
    if (file_ == nullptr) return StreamStatus(stream_->flush());
    KVORUM_RETURN_IF_ERROR(file_->Sync());
    return file_->Close();
  }

  uint64_t size() const { return size_; }
  const std::string& version() const { return version_; }
  const std::string& warning() const { return warning_; }

 private:
  /// Resets the stream, or the program would report the error again, with another thread's errno.
  static absl::Status StreamStatus(std::ostream& stream) {
    if (stream) return absl::OkStatus();
    stream.clear();
    return absl::ErrnoToStatus(errno, "write standard output");
  }

  void TakeBytes(std::string_view bytes) {
    status_ = file_ != nullptr ? file_->Append(bytes)
                               : StreamStatus(stream_->write(bytes.data(), std::ssize(bytes)));
    size_ += bytes.size();
    // The last bytes are the checksum, which is not hashed.
    tail_ += bytes;
    if (tail_.size() <= kChecksumBytes) return;
    EVP_DigestUpdate(digest_.get(), tail_.data(), tail_.size() - kChecksumBytes);
    tail_.erase(0, tail_.size() - kChecksumBytes);
  }

  const std::unique_ptr<WritableFile> file_;
  std::ostream* const stream_;
  const std::unique_ptr<EVP_MD_CTX, FreeWith<EVP_MD_CTX_free>> digest_;
  Progress progress_;
  absl::Status status_;
  uint64_t size_ = 0;
  std::string tail_;
  std::string version_;
  std::string warning_;
};

absl::Status Receive(Connection& connection, Receiver& receiver, Logger& logger) {
  const Settings& settings = connection.settings();
  KVORUM_RETURN_IF_ERROR(connection.ReadStream(
      "/etcdserverpb.Maintenance/Snapshot", "",
      settings.command_timeout_given ? std::optional(settings.command_timeout) : std::nullopt,
      [&receiver](std::string_view message) { receiver.Take(message); }));
  KVORUM_RETURN_IF_ERROR(receiver.Finish());
  if (!receiver.warning().empty()) KVORUM_LOG(logger, kWarn, receiver.warning());
  return absl::OkStatus();
}

/// The finished file is renamed over `path`, which must not be a device such as /dev/null.
absl::Status CheckReplaceable(const std::string& path) {
  std::error_code error;
  const std::filesystem::file_status found = std::filesystem::status(path, error);
  if (!std::filesystem::exists(found) || std::filesystem::is_regular_file(found)) return absl::OkStatus();
  return absl::InvalidArgumentError(
      fmt::format("{} is {}: give the name of a file", path,
                  std::filesystem::is_directory(found) ? "a directory" : "a device, a pipe or a socket"));
}

absl::Status AnotherIsSaving(const std::string& part) {
  return absl::FailedPreconditionError(fmt::format("another process is saving a snapshot to {}", part));
}

/// A leftover file would keep its owner and mode, and a link would lead to another file.
absl::Status RemoveLeftover(const std::string& part, Env& env) {
  std::error_code error;
  const std::filesystem::file_status found = std::filesystem::symlink_status(part, error);
  if (!std::filesystem::exists(found)) return absl::OkStatus();
  absl::StatusOr<std::unique_ptr<FileLock>> lock;
  if (std::filesystem::is_regular_file(found)) lock = env.LockFile(part);
  return absl::IsUnavailable(lock.status()) ? AnotherIsSaving(part) : env.RemoveFile(part);
}

std::string unfinished_file;  // for the signal handler

absl::StatusOr<std::string> Save(Connection& connection, const std::string& path, Env& env, Logger& logger) {
  const std::string part = path + ".part";
  const std::string& endpoint = connection.settings().cluster.endpoints[0];
  const MonotonicTime begin = SystemClock().Now();
  KVORUM_RETURN_IF_ERROR(RemoveLeftover(part, env));
  KVORUM_ASSIGN_OR_RETURN(auto file, env.OpenForWriting(part, Env::Create::kMustBeNew));
  // Other errors mean that the file system has no locks.
  const absl::StatusOr<std::unique_ptr<FileLock>> lock = env.LockFile(part);
  if (absl::IsUnavailable(lock.status())) return AnotherIsSaving(part);
  unfinished_file = part;
  const OnInterrupt on_interrupt([] { unlink(unfinished_file.c_str()); });
  absl::Cleanup remove = [&] { env.RemoveFile(part).IgnoreError(); };
  KVORUM_LOG(logger, kInfo, "created temporary db file", {"path", part});
  KVORUM_LOG(logger, kInfo, "fetching snapshot", {"endpoint", endpoint});
  Receiver receiver(std::move(file));
  KVORUM_RETURN_IF_ERROR(Receive(connection, receiver, logger));
  // Another process may have replaced the file before the lock was taken.
  KVORUM_ASSIGN_OR_RETURN(const uint64_t size, env.FileSize(part));
  if (size != receiver.size()) return AnotherIsSaving(part);
  KVORUM_LOG(logger, kInfo, "fetched snapshot", {"endpoint", endpoint}, {"size", HumanBytes(receiver.size())},
             {"took", std::chrono::nanoseconds(SystemClock().Now() - begin)},
             {"etcd-version", receiver.version()});
  KVORUM_RETURN_IF_ERROR(env.Rename(part, path));
  std::move(remove).Cancel();
  KVORUM_RETURN_IF_ERROR(env.SyncDirectory(ParentDirectory(path)));
  KVORUM_LOG(logger, kInfo, "saved", {"path", path});
  return receiver.version();
}

/// Chooses the endpoint with the highest applied index, because a partitioned member serves stale data.
absl::StatusOr<std::unique_ptr<Connection>> ConnectToNewest(const Settings& settings, Logger& logger) {
  if (settings.cluster.endpoints.size() <= 1) return Connection::Open(settings);
  absl::Status failure;
  std::unique_ptr<Connection> newest;
  etcdserverpb::StatusResponse newest_status;
  for (const std::string& endpoint : settings.cluster.endpoints) {
    auto connection = Connection::OpenTo(settings, endpoint);
    const auto status = connection.ok() ? (*connection)->ReadStatus() : connection.status();
    if (!status.ok()) {
      failure = status.status();
      KVORUM_LOG(logger, kWarn, "skipping an endpoint", {"endpoint", endpoint}, {"error", failure});
      continue;
    }
    if (newest != nullptr && status->header().cluster_id() != newest_status.header().cluster_id()) {
      return ExitWith(kExitInterrupted, fmt::format("{} and {} are members of different clusters",
                                                    newest->settings().cluster.endpoints[0], endpoint));
    }
    // Replicas and standbys make snapshots, and other learners do not.
    const auto rank = [](const etcdserverpb::StatusResponse& response) {
      return std::pair(!response.islearner(), response.raftappliedindex());
    };
    if (newest != nullptr && rank(*status) <= rank(newest_status)) continue;
    newest = *std::move(connection);
    newest_status = *status;
  }
  if (newest == nullptr) return failure;
  return newest;
}

absl::Status SaveToStandardOutput(const Settings& settings, Logger& logger, std::ostream& out) {
  if (IsTerminal(STDOUT_FILENO))
    return ExitWith(kExitBadArguments, "standard output is a terminal, which would corrupt the snapshot",
                    "Redirect the output to a file. With `kubectl exec` or `docker exec`, leave out -t.");
  KVORUM_ASSIGN_OR_RETURN(const auto connection, ConnectToNewest(settings, logger));
  Receiver receiver(nullptr, &out);
  if (const absl::Status received = Receive(*connection, receiver, logger); !received.ok())
    return ExitWith(kExitInterrupted, MessageView(received), AdviceOf(received));
  KVORUM_LOG(logger, kInfo, "fetched snapshot", {"endpoint", connection->settings().cluster.endpoints[0]},
             {"size", HumanBytes(receiver.size())});
  return absl::OkStatus();
}

}  // namespace

absl::Status SaveSnapshot(const Settings& settings, const std::string& path, Env& env, Logger& logger,
                          std::ostream& out) {
  if (path == "-") return SaveToStandardOutput(settings, logger, out);
  if (const absl::Status status = CheckReplaceable(path); !status.ok())
    return ExitWith(kExitBadArguments, MessageView(status));
  KVORUM_ASSIGN_OR_RETURN(const auto connection, ConnectToNewest(settings, logger));
  const absl::StatusOr<std::string> version = Save(*connection, path, env, logger);
  if (!version.ok())
    return ExitWith(kExitInterrupted, MessageView(version.status()), AdviceOf(version.status()));
  out << "Snapshot saved at " << path << '\n';
  if (!version->empty()) out << "Server version " << *version << '\n';
  return absl::OkStatus();
}

}  // namespace kvorum::cli
