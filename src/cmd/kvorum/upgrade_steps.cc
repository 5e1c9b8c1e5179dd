#include "cmd/kvorum/upgrade_steps.h"

#include <sys/resource.h>
#include <sys/wait.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>

#include "absl/strings/escaping.h"
#include "absl/strings/str_join.h"
#include "absl/strings/str_split.h"
#include "api/v2/auth_table.h"
#include "base/status.h"
#include "consensus/snap/snapshotter.h"
#include "consensus/wal/stored_log.h"
#include "consensus/wal/wal.h"
#include "fmt/format.h"
#include "node/member/v2_space.h"
#include "operations/bootstrap/identity_file.h"
#include "server/cluster_origin.h"
#include "server/root_account.h"
#include "server/settings.h"
#include "store/apply/v2_tree.h"
#include "store/auth/bcrypt.h"
#include "store/auth/store.h"
#include "store/backend/backend_format.h"
#include "store/backend/live_file.h"
#include "store/settings/quota_rules.h"

namespace kvorum::cmd {
namespace {

/// The v2 store is not in the database, but follows from the newest snapshot and the WAL.
absl::Status ReplayV2Store(const bootstrap::Options& options, const cluster::Cluster& members,
                           v2store::Store* store) {
  const bootstrap::Layout layout = bootstrap::LayoutOf(options.data_dir, options.wal_dir);
  KVORUM_ASSIGN_OR_RETURN(const auto snapshots, wal::ValidSnapshots(layout.wal_dir, options.wal));
  if (snapshots.empty()) return absl::DataLossError(layout.wal_dir + " has no snapshot record");
  const wal::SnapshotRecord& start = *std::ranges::max_element(snapshots, {}, &wal::SnapshotRecord::index);
  KVORUM_ASSIGN_OR_RETURN(wal::Recovered recovered,
                          wal::ReadOnly(layout.wal_dir, start, options.wal, wal::EntryData::kLeaveOnDisk));
  apply::V2Tree tree(store, MemberId(recovered.metadata.node_id), ClusterId(recovered.metadata.cluster_id),
                     cluster::kMaxLearners);
  wal::StoredLog log(options.wal.env, std::move(recovered.locations));
  if (start.index > raft::Index(0)) {
    KVORUM_ASSIGN_OR_RETURN(const std::string file,
                            options.wal.env->ReadFile(fmt::format("{}/{}", layout.snap_dir,
                                                                  snap::FileName(start.term, start.index))));
    KVORUM_ASSIGN_OR_RETURN(const raft::Snapshot snapshot, snap::DecodeFile(file));
    tree.Recover(snapshot, members, NullLogger());
    KVORUM_RETURN_IF_ERROR(log.ApplySnapshot(snapshot));
  }
  log.Append(std::move(recovered.entries));
  return tree.Replay(log, log.LastIndex());
}

std::string QuotedNames(const std::vector<std::string>& names) {
  return absl::StrJoin(names, ", ", [](std::string* out, const std::string& name) {
    *out += fmt::format("\"{}\"", absl::Utf8SafeCHexEscape(name));
  });
}

/// Loads the state of a member with the member's own classes, and asks the rules that have changed.
class MemberSurvey {
 public:
  MemberSurvey(const config::Config& config, backend::LiveCopy database)
      : config_(config), database_(std::move(database)) {}

  absl::StatusOr<std::vector<std::string>> Run() {
    const bootstrap::Options options = server::BootstrapOptions(config_, &NullLogger(), nullptr);
    KVORUM_ASSIGN_OR_RETURN(const auto identity, bootstrap::IdentityFile::Open(options));
    const recovery::IdentityRecord record = identity->Get();
    cluster::Cluster members(record.id, record.cluster, database_.records.get());
    KVORUM_RETURN_IF_ERROR(members.Load());
    KVORUM_RETURN_IF_ERROR(auth_.Load());
    KVORUM_RETURN_IF_ERROR(ReplayV2Store(options, members, &v2_));
    const settings::Settings settings = members.settings();
    KVORUM_ASSIGN_OR_RETURN(const auto assembly, server::AssemblyOptions(config_));
    quota_bytes_ = server::OrDefault(settings.Number(settings::kQuota), assembly.member.quota_bytes);

    if (config_.force_new_cluster)
      Add("remove force-new-cluster before you upgrade, or the next start may force a new cluster");
    Accounts();
    Secrets();
    Space(settings);
    if (config_.enable_v2) {
      V2(server::BeganOnEtcd({.cluster = members,
                              .history = record.history,
                              .has_v2_keys = v2_.HasUserKeys(),
                              .has_v3_keys = database_.has_keys},
                             config_));
    }
    Add("see the table in CHANGELOG.md for the steps that depend on clients, such as web pages and scripts");
    return steps_;
  }

 private:
  void Add(std::string step) { steps_.push_back(std::move(step)); }

  void Accounts() {
    std::vector<std::string> roles = auth_.RoleNames();
    std::erase_if(roles, [this](const std::string& name) {
      return name == auth::kRoot ||
             !std::ranges::contains(auth_.FindRole(name)->permissions, "", &auth::Permission::key);
    });
    if (!roles.empty()) {
      Add(fmt::format(
          "a permission with an empty key no longer covers any key. Before you upgrade any member, "
          "replace such permissions, for example with --from-key '', in these roles: {}",
          QuotedNames(roles)));
    }
    std::vector<std::string> users = auth_.UserNames();
    std::erase_if(users, [this](const std::string& name) {
      return !auth::PasswordMatches("", auth_.FindUser(name)->password);
    });
    if (!users.empty())
      Add("an empty password no longer logs in. Give these users a password: " + QuotedNames(users));
  }

  void Secrets() {
    const std::string password = server::ReadRootPassword(config_).value_or("");
    const std::optional<auth::User> root = auth_.FindUser(auth::kRoot);
    if (!password.empty() && root && !root->no_password.value_or(false) &&
        !auth::PasswordMatches(password, root->password)) {
      Add(fmt::format(
          "{} does not have root's current password, and the next start would apply the file. Put "
          "the current password there before you upgrade",
          config_.root_password_file));
    }
    if (auth_.enabled() && !config_.archive.empty() && config_.archive_key_file.empty()) {
      Add("the unencrypted archive keeps the tokens, and the passwords set at cluster version 3.4, that were "
          "written so far. If others can read the archive, change those passwords, and restart each member "
          "once more after the upgrade");
    }
    if (config_.config_file.empty()) return;
    const std::string path = ParentDirectory(config_.config_file) + "/archive.env";
    if (("\n" + PosixEnv().ReadFile(path).value_or("")).contains("\nexport ")) {
      Add(fmt::format(
          "systemd ignores the `export` lines of {}, and has copied them into the journal. Replace "
          "those credentials, run `kvorumutl setup` again, and deliver the files",
          path));
    }
  }

  void Space(const settings::Settings& settings) {
    if (quota_bytes_ > 0 && database_.is_compressed && auth_.HasRestrictedUser()) {
      Add(
          fmt::format("a user lacks the role root, so new values are compressed without shared dictionaries. "
                      "Before you upgrade, make sure that the quota ({}) is at least twice the size of a "
                      "snapshot that is saved shortly before a compaction",
                      settings::Format(settings::kQuota, quota_bytes_)));
    }
    if (!config_.archive.empty() && !config_.archive_limit_given) {
      Add("an archive that 1.1.0 began keeps everything, but one that this release begins keeps 30 days. Set "
          "archive-keep to the period that you need, or to 0");
    }
    if (!settings::QuotaRulesIn(settings).empty()) {
      Add("a full prefix now also refuses larger values. Before you upgrade, raise the limits that "
          "`kvorumctl quota list` shows as reached");
    }
  }

  void V2(bool began_on_etcd) {
    if (auth_.enabled() && config_.serve_discovery) Add("the discovery service's /new now needs a login");
    if (!v2_.HasUserKeys()) return;
    if (!server::ServesV2(config_, began_on_etcd)) {
      Add("this cluster began on etcd and has v2 keys, but the v2 API will be off. Set enable-v2 to true if "
          "the cluster has v2 clients, and otherwise to false");
    }
    const bool has_v2_login = api_v2::AuthTable(&v2_).enabled();
    if (auth_.enabled() || has_v2_login) {
      Add("anonymous v2 clients keep only what you have granted to the v2 role guest, without its /*. Before "
          "you upgrade, give them a v2 user or grant guest what they need. Afterwards, review v2's users and "
          "roles");
    }
    if (has_v2_login && !auth_.enabled())
      Add("only v2's authentication is on, so snapshots leave out the v2 keys. Turn on v3's authentication "
          "too");
    if (v2_.bytes() > member::V2LimitBytes(quota_bytes_, server::BudgetOf(config_))) {
      Add("the v2 keys exceed their new limit, and cannot grow. Delete some, or raise the quota and the "
          "memory "
          "budget");
    }
  }

  const config::Config& config_;
  const backend::LiveCopy database_;
  auth::Store auth_{database_.records.get(), &NullLogger()};
  v2store::Store v2_{&SystemClock()};
  int64_t quota_bytes_ = 0;
  std::vector<std::string> steps_;
};

absl::StatusOr<std::vector<std::string>> SurveyMember(const config::Config& config) {
  KVORUM_ASSIGN_OR_RETURN(backend::LiveCopy database, backend::CopyLiveFile(DatabasePath(config)));
  if (!database.is_of_earlier_release) return std::vector<std::string>();
  return MemberSurvey(config, std::move(database)).Run();
}

/// See CopyLiveFile for why this needs a process.
absl::StatusOr<std::vector<std::string>> SurveyInChild(const config::Config& config) {
  int ends[2];
  if (pipe(ends) != 0) return absl::ErrnoToStatus(errno, "pipe");
  const pid_t child = fork();
  if (child == 0) {
    const rlimit no_core{};
    setrlimit(RLIMIT_CORE, &no_core);
    const absl::StatusOr<std::vector<std::string>> steps = SurveyMember(config);
    const std::string text = steps.ok() ? absl::StrJoin(*steps, "\n") : std::string(steps.status().message());
    _exit(std::cmp_equal(write(ends[1], text.data(), text.size()), text.size()) && steps.ok() ? 0 : 1);
  }
  close(ends[1]);
  std::string text;
  char buffer[4096];
  for (ssize_t size = 0; (size = read(ends[0], buffer, sizeof buffer)) > 0;)
    text.append(buffer, static_cast<size_t>(size));
  close(ends[0]);
  int status = 0;
  if (child < 0 || waitpid(child, &status, 0) < 0) return absl::ErrnoToStatus(errno, "run a child process");
  if (status != 0) return absl::DataLossError(text.empty() ? DatabasePath(config) + " is unreadable" : text);
  return std::vector<std::string>(absl::StrSplit(text, '\n', absl::SkipEmpty()));
}

}  // namespace

std::string DatabasePath(const config::Config& config) {
  return fmt::format("{}/{}", bootstrap::LayoutOf(config.data_dir, config.wal_dir).backend_dir,
                     backend::kDataFile);
}

std::vector<std::string> FindProxySteps(const config::Config& config) {
  if (config.cert_file.empty() && config.client_cert_file.empty() && config.peer_cert_file.empty()) return {};
  return {
      "a proxy's certificate is no longer a login for the proxy's clients. If authentication is on, give "
      "each "
      "client a user and a password"};
}

absl::StatusOr<std::vector<std::string>> FindMemberSteps(const config::Config& config) {
  constexpr int kAttempts = 5;  // a running member commits, and replaces files
  KVORUM_ASSIGN_OR_RETURN(const bool has_database, PosixEnv().Exists(DatabasePath(config)));
  if (!has_database) return std::vector<std::string>();
  absl::StatusOr<std::vector<std::string>> steps;
  for (int attempt = 0; attempt < kAttempts && !steps.ok(); ++attempt) steps = SurveyInChild(config);
  return steps;
}

}  // namespace kvorum::cmd
