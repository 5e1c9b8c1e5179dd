#include "server/joining.h"

#include <set>
#include <utility>

#include "archive/catalog.h"
#include "base/status.h"
#include "fmt/format.h"

namespace kvorum::server {
namespace {

constexpr std::chrono::seconds kLookupInterval(1);
constexpr std::chrono::seconds kArchiveInterval(10);
constexpr uint64_t kMaxSecretFileBytes = 64 << 10;

class InitHandler final : public http::Handler {
 public:
  explicit InitHandler(bootstrap::Joiner* joiner) : joiner_(*joiner) {}

  std::unique_ptr<http::RequestSink> Start(const http::Request& request,
                                           http::ResponseWriter& writer) override {
    // No web page may found a cluster through somebody's browser.
    if (request.method != "POST" || request.Find("origin") != nullptr) {
      writer.ReplyError(403, "use kvorumctl init");
    } else {
      joiner_.Init();
      writer.Reply(202, {}, "");
    }
    return http::CollectBody(writer, 0, [](const std::string&) {});
  }

 private:
  bootstrap::Joiner& joiner_;
};

}  // namespace

absl::StatusOr<peer::JoinSecrets> ReadJoinSecrets(const config::Config& config) {
  if (config.join_secret_file.empty()) return peer::JoinSecrets();
  std::string content;
  const absl::Status read = PosixEnv().ReadRange(config.join_secret_file, 0, kMaxSecretFileBytes, &content);
  absl::StatusOr<peer::JoinSecrets> secrets = read.ok() ? peer::JoinSecrets::Parse(content) : read;
  if (secrets.ok()) return secrets;
  return absl::InvalidArgumentError(fmt::format("--join-secret-file {}: {}", config.join_secret_file,
                                                std::string(secrets.status().message())));
}

absl::StatusOr<std::unique_ptr<Joining>> Joining::Open(const config::Config& config,
                                                       const bootstrap::Options& options,
                                                       const member::MemberOptions& member,
                                                       peer::JoinSecrets secrets,
                                                       bootstrap::Joiner::Restore restore) {
  KVORUM_ASSIGN_OR_RETURN(config::JoinList list, config::ParseJoin(config));
  KVORUM_ASSIGN_OR_RETURN(
      dns::Resolver resolver,
      dns::Resolver::Create({.server = config.dns_server, .timeout = std::chrono::seconds(2), .tries = 1}));
  std::unique_ptr<Joining> made(new Joining(config, std::move(list), std::move(resolver)));
  Joining& self = *made;
  self.LookUp();
  bootstrap::Joiner& joiner = self.joiner_.emplace(
      options, member,
      bootstrap::Joiner::Ports{.addresses = [&self] { return self.Addresses(); },
                               .is_fixed = self.list_.names.empty(),
                               .entropy = &SystemEntropy,
                               .birthmark = &Birthmark,
                               .find_archived = [&self] { return self.FindArchived(); },
                               .restore = config.restore_from.empty() ? nullptr : std::move(restore)});
  self.greetings_ =
      peer::NewGreetingHandler(std::move(secrets), [&self, &joiner](const member::Greeting& other) {
        maintenance::Maintenance* const running = self.running_.load();
        return running != nullptr ? running->Answer(other) : joiner.Answer(other);
      });
  self.init_ = std::make_unique<InitHandler>(&joiner);
  return made;
}

std::vector<std::string> Joining::Addresses() {
  const absl::MutexLock lock(&mutex_);
  if (!list_.names.empty() && SystemClock().Now() >= next_lookup_) {
    next_lookup_ = MonotonicTime::max();
    lookups_.Post([this] { LookUp(); });
  }
  return addresses_;
}

void Joining::LookUp() {
  std::set<std::string> urls;
  for (const config::Url& url : list_.fixed) urls.insert(url.Text());
  for (const config::Url& name : list_.names) {
    const auto records =
        resolver_.LookupSrv(name.IsSecure() ? "etcd-server-ssl" : "etcd-server", "tcp", name.Hostname());
    for (dns::SrvRecord record : records.value_or(std::vector<dns::SrvRecord>())) {
      if (record.target.ends_with('.')) record.target.pop_back();
      urls.insert(fmt::format("{}://{}:{}", name.scheme, record.target, record.port));
    }
    if (records.ok()) continue;
    for (const std::string& address :
         resolver_.LookupHost(name.Hostname()).value_or(std::vector<std::string>())) {
      const bool is_v6 = address.find(':') != std::string::npos;
      urls.insert(fmt::format("{}://{}:{}", name.scheme, is_v6 ? "[" + address + "]" : address, name.Port()));
    }
  }
  const absl::MutexLock lock(&mutex_);
  addresses_.assign(urls.begin(), urls.end());
  next_lookup_ = SystemClock().Now() + kLookupInterval;
}

absl::StatusOr<std::optional<ClusterId>> Joining::FindArchived() {
  if (config_.archive.empty() || config_.archive == config_.restore_from) return std::nullopt;
  if (SystemClock().Now() < archived_until_) return archived_;
  archived_ = [this]() -> absl::StatusOr<std::optional<ClusterId>> {
    KVORUM_ASSIGN_OR_RETURN(const auto target,
                            archive::OpenTarget(config_.archive, config_.archive_key_file, &PosixEnv()));
    KVORUM_ASSIGN_OR_RETURN(const std::vector<archive::Catalog> catalogs, archive::ReadCatalogs(*target));
    return catalogs.empty() ? std::nullopt : std::optional(catalogs.front().cluster);
  }();
  if (!archived_.ok() || archived_->has_value()) archived_until_ = SystemClock().Now() + kArchiveInterval;
  return archived_;
}

}  // namespace kvorum::server
