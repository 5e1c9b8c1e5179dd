#include "cmd/kvorumctl/cluster_archive.h"

#include <malloc.h>

#include <algorithm>
#include <filesystem>
#include <memory>
#include <utility>
#include <vector>

#include "base/config/join.h"
#include "base/piped_input.h"
#include "base/status.h"
#include "cmd/cli/change_line.h"
#include "cmd/cli/ending.h"
#include "cmd/cli/exit.h"
#include "cmd/cli/scratch_directory.h"
#include "cmd/cli/terminal.h"
#include "cmd/cli/terminal_logger.h"
#include "fmt/format.h"
#include "operations/archive/format/condition.h"
#include "operations/archive/format/encryption.h"
#include "proto/history.pb.h"

namespace kvorum::ctl {
namespace {

/// An object has up to 32 MiB, and the member may have to fetch it from a bucket first.
constexpr std::chrono::minutes kArchiveCallTimeout(2);
constexpr std::chrono::seconds kMaxArchiveLag(10);
constexpr std::chrono::milliseconds kArchivePollInterval(250);

/// Whether an endpoint is on the loopback interface or a member's own URL, rather than a proxy for other
/// machines. Only then does a path from the response concern this machine.
bool NamesMember(cli::Connection& connection) {
  const etcdserverpb::MemberListResponse list =
      connection.ListMembers().value_or(etcdserverpb::MemberListResponse());
  return std::ranges::any_of(connection.settings().cluster.endpoints, [&list](const std::string& endpoint) {
    const absl::StatusOr<config::Url> url =
        config::ParseUrl(endpoint.contains("//") ? endpoint : "http://" + endpoint);
    if (endpoint.starts_with("unix") || (url.ok() && config::IsLoopback(*url))) return true;
    return url.ok() && std::ranges::any_of(list.members(), [&url](const etcdserverpb::Member& member) {
             return std::ranges::any_of(member.clienturls(), [&url](const std::string& own) {
               return own.ends_with("//" + url->host);
             });
           });
  });
}

/// A read-only archive behind kvorumpb.History/Archive.
class RelayedTarget final : public archive::Target {
 public:
  RelayedTarget(cli::Connection* connection, std::string key_file)
      : connection_(*connection), key_file_(std::move(key_file)) {}

  absl::StatusOr<std::vector<Object>> List(const std::string& prefix) override {
    kvorumpb::ArchiveRequest request;
    request.set_list(prefix);
    KVORUM_ASSIGN_OR_RETURN(const kvorumpb::ArchiveResponse response, Call(request));
    std::vector<Object> objects;
    objects.reserve(response.objects().size());
    for (const auto& object : response.objects())
      objects.push_back({.name = object.name(), .bytes = object.bytes()});
    return objects;
  }
  absl::StatusOr<std::string> Read(const std::string& name) override {
    kvorumpb::ArchiveRequest request;
    request.set_read(name);
    KVORUM_ASSIGN_OR_RETURN(kvorumpb::ArchiveResponse response, Call(request));
    if (!response.stored().empty()) {
      KVORUM_RETURN_IF_ERROR(LoadKeys(response.key_file()));
      return archive::Decrypt(keys_, name, response.stored());
    }
    if (!response.why_locked().empty()) return archive::LacksKeyError(response.why_locked());
    return std::move(*response.mutable_content());
  }
  absl::Status Write(const std::string& /*name*/, std::string_view /*content*/) override {
    return ReadOnly();
  }
  absl::Status Remove(const std::string& /*name*/) override { return ReadOnly(); }

 private:
  static absl::Status ReadOnly() { return absl::PermissionDeniedError("only members write to the archive"); }

  absl::Status LoadKeys(const std::string& members_file) {
    if (!keys_.empty()) return absl::OkStatus();
    std::error_code ignored;
    const bool is_given = !key_file_.empty();
    if (is_given || (std::filesystem::is_regular_file(members_file, ignored) && NamesMember(connection_))) {
      absl::StatusOr<std::vector<std::string>> keys = archive::ReadKeys(
          PosixEnv(), is_given ? Rereadable(key_file_) : members_file, "--archive-key-file");
      if (keys.ok()) keys_ = *keys;
      if (keys.ok() || is_given) return keys.status();
    }
    return absl::FailedPreconditionError(fmt::format(
        "the archive is encrypted, and a member does not decrypt it while authentication is off. Pass the "
        "keys with --archive-key-file, or run this command on the member's machine, as a user who may read "
        "{}",
        members_file));
  }

  absl::StatusOr<kvorumpb::ArchiveResponse> Call(const kvorumpb::ArchiveRequest& request) {
    const auto timeout =
        std::max<std::chrono::nanoseconds>(connection_.settings().command_timeout, kArchiveCallTimeout);
    return connection_.cluster()->Await<kvorumpb::ArchiveResponse>("/kvorumpb.History/Archive", request,
                                                                   {.timeout = timeout});
  }

  cli::Connection& connection_;
  const std::string key_file_;  // empty: the one that the member names
  std::vector<std::string> keys_;
};

/// Each object passes through several buffers of many megabytes. By default, malloc returns such buffers to
/// the system, which has to clear their pages again for the next object.
void KeepFreedMemory() {
  mallopt(M_MMAP_THRESHOLD, 32 << 20);
  mallopt(M_TRIM_THRESHOLD, 128 << 20);
}

/// Stops waiting without an error, because the reader explains what an archive lacks.
absl::Status AwaitRevision(archive::Target& target, int64_t revision) {
  const MonotonicTime deadline = SystemClock().Now() + kMaxArchiveLag;
  while (true) {
    KVORUM_ASSIGN_OR_RETURN(const std::vector<archive::Catalog> timelines, archive::ReadCatalogs(target));
    if ((!timelines.empty() && timelines.back().End().revision >= revision) ||
        SystemClock().Now() >= deadline)
      return absl::OkStatus();
    cli::Pause(kArchivePollInterval);
  }
}

}  // namespace

absl::StatusOr<HistoryReach> ReadHistoryReach(cli::Connection& connection) {
  kvorumpb::LogRequest request;
  request.set_from_revision(INT64_MAX);
  KVORUM_ASSIGN_OR_RETURN(const auto response, connection.CallRaw<kvorumpb::LogResponse>(
                                                   "/kvorumpb.History/Log", request, client::Retry::kYes));
  return HistoryReach{.cluster_id = response.header().cluster_id(),
                      .current_revision = response.header().revision(),
                      .compact_revision = response.compact_revision(),
                      .compact_unix_seconds = response.compact_unix_seconds()};
}

std::string PointText(int64_t revision, int64_t unix_seconds) {
  return fmt::format("revision {}, {}", revision, cli::ChangeTime(unix_seconds));
}

absl::Status RebuildFromArchive(
    cli::Connection& connection, const std::string& key_file, const HistoryReach& reach,
    const restore::RebuildOptions& options,
    absl::FunctionRef<absl::Status(backend::Backend&, const restore::RebuiltPoint&)> use) {
  const std::string history = fmt::format("the history is compacted, and reaches back to {}",
                                          PointText(reach.compact_revision, reach.compact_unix_seconds));
  std::optional<absl::Status> used;
  const auto rebuild = [&]() -> absl::Status {
    RelayedTarget target(&connection, key_file);
    KVORUM_RETURN_IF_ERROR(AwaitRevision(target, options.goal.revision.value_or(reach.compact_revision)));
    cli::PrintNotice(history + "; reading the cluster's archive\n");
    KVORUM_ASSIGN_OR_RETURN(const auto directory, cli::ScratchDirectory::Make());
    KeepFreedMemory();
    cli::TerminalLogger logger(LogLevel::kWarn);
    const restore::Source source{.place = "member://",
                                 .cluster = fmt::format("{:x}", reach.cluster_id),
                                 .flags = {.timeline = "kvorumutl's --timeline",
                                           .revision = "a revision",
                                           .index = "kvorumutl's --to-index"}};
    const auto open = [&](const std::string&, const std::string&, Env*) {
      return std::make_unique<RelayedTarget>(&connection, key_file);
    };
    return restore::RebuildPoint(source, options, directory->path() + "/backend",
                                 {.env = PosixEnv(), .logger = logger, .open_archive = open},
                                 [&](backend::Backend& database, const restore::RebuiltPoint& reached) {
                                   return used.emplace(use(database, reached));
                                 });
  };
  absl::Status status = rebuild();
  if (used) return *used;  // a failure to close the temporary database is of no concern
  if (status.ok() || cli::HasExitStatus(status)) return status;
  return cli::ExitWith(cli::kExitError, history,
                       fmt::format("Earlier changes can only come from the cluster's archive{}: {}",
                                   absl::IsPermissionDenied(status) ? ", which needs the role root" : "",
                                   cli::OneLineText(connection.Explain(status))));
}

}  // namespace kvorum::ctl
