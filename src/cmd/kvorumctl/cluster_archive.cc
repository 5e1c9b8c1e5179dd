#include "cmd/kvorumctl/cluster_archive.h"

#include <algorithm>
#include <memory>
#include <utility>
#include <vector>

#include "base/status.h"
#include "cmd/cli/change_line.h"
#include "cmd/cli/ending.h"
#include "cmd/cli/exit.h"
#include "cmd/cli/scratch_directory.h"
#include "cmd/cli/terminal.h"
#include "cmd/cli/terminal_logger.h"
#include "fmt/format.h"
#include "operations/archive/format/condition.h"
#include "proto/history.pb.h"

namespace kvorum::ctl {
namespace {

/// An object has up to 32 MiB, and the member may have to fetch it from a bucket first.
constexpr std::chrono::minutes kArchiveCallTimeout(2);
constexpr std::chrono::seconds kMaxArchiveLag(10);
constexpr std::chrono::milliseconds kArchivePollInterval(250);

/// A read-only archive behind kvorumpb.History/Archive.
class RelayedTarget final : public archive::Target {
 public:
  explicit RelayedTarget(cli::Connection* connection) : connection_(*connection) {}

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
    if (!response.why_locked().empty()) return archive::LacksKeyError(response.why_locked());
    return std::move(*response.mutable_content());
  }
  absl::Status Write(const std::string& /*name*/, std::string_view /*content*/) override {
    return ReadOnly();
  }
  absl::Status Remove(const std::string& /*name*/) override { return ReadOnly(); }

 private:
  static absl::Status ReadOnly() { return absl::PermissionDeniedError("only members write to the archive"); }

  absl::StatusOr<kvorumpb::ArchiveResponse> Call(const kvorumpb::ArchiveRequest& request) {
    const auto timeout =
        std::max<std::chrono::nanoseconds>(connection_.settings().command_timeout, kArchiveCallTimeout);
    return connection_.cluster()->Await<kvorumpb::ArchiveResponse>("/kvorumpb.History/Archive", request,
                                                                   {.timeout = timeout});
  }

  cli::Connection& connection_;
};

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
    cli::Connection& connection, const HistoryReach& reach, const restore::RebuildOptions& options,
    absl::FunctionRef<absl::Status(backend::Backend&, const restore::RebuiltPoint&)> use) {
  const std::string history = fmt::format("the history is compacted, and reaches back to {}",
                                          PointText(reach.compact_revision, reach.compact_unix_seconds));
  bool is_rebuilt = false;
  const auto rebuild = [&]() -> absl::Status {
    RelayedTarget target(&connection);
    KVORUM_RETURN_IF_ERROR(AwaitRevision(target, options.goal.revision.value_or(reach.compact_revision)));
    cli::PrintNotice(history + "; reading the cluster's archive\n");
    KVORUM_ASSIGN_OR_RETURN(const auto directory, cli::ScratchDirectory::Make());
    cli::TerminalLogger logger(LogLevel::kWarn);
    const restore::Source source{.place = "member://",
                                 .cluster = fmt::format("{:x}", reach.cluster_id),
                                 .flags = {.timeline = "kvorumutl's --timeline",
                                           .revision = "a revision",
                                           .index = "kvorumutl's --to-index"}};
    const auto open = [&connection](const std::string&, const std::string&, Env*) {
      return std::make_unique<RelayedTarget>(&connection);
    };
    return restore::RebuildPoint(source, options, directory->path() + "/backend",
                                 {.env = PosixEnv(), .logger = logger, .open_archive = open},
                                 [&](backend::Backend& database, const restore::RebuiltPoint& reached) {
                                   is_rebuilt = true;
                                   return use(database, reached);
                                 });
  };
  absl::Status status = rebuild();
  if (status.ok() || is_rebuilt || cli::HasExitStatus(status)) return status;
  return cli::ExitWith(cli::kExitError, history,
                       fmt::format("Earlier changes can only come from the cluster's archive{}: {}",
                                   absl::IsPermissionDenied(status) ? ", which needs the role root" : "",
                                   cli::OneLineText(connection.Explain(status))));
}

}  // namespace kvorum::ctl
