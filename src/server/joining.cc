#include "server/joining.h"

#include <algorithm>
#include <functional>
#include <utility>

#include "base/config/protection.h"
#include "base/crc32c.h"
#include "base/hex.h"
#include "base/piped_input.h"
#include "base/status.h"
#include "fmt/format.h"
#include "net/http/io/host_lookup.h"
#include "operations/archive/target/target.h"
#include "server/restore_time.h"
#include "server/routes.h"

namespace kvorum::server {
namespace {

constexpr std::chrono::seconds kLookupInterval(1);
constexpr uint64_t kMaxSecretFileBytes = 64 << 10;

class InitHandler final : public http::Handler {
 public:
  explicit InitHandler(bootstrap::Greetings* greetings) : greetings_(*greetings) {}

  std::unique_ptr<http::RequestSink> Start(const http::Request& request,
                                           http::ResponseWriter& writer) override {
    // A web page must not be able to bootstrap a cluster through a visitor's browser.
    if (request.method != "POST" || request.Find("origin") != nullptr) {
      writer.ReplyError(403, "use kvorumctl init");
    } else {
      greetings_.RequestInit();
      writer.Reply(202, {}, "");
    }
    return http::CollectBody(writer, 0, [](const std::string&) {});
  }

 private:
  bootstrap::Greetings& greetings_;
};

member::Terms TermsOf(const config::Config& config) {
  member::Terms terms{.restore_place = config.restore_from};
  if (config.initial_cluster_token != config::Defaults().initial_cluster_token)
    terms.token = config.initial_cluster_token;
  if (config.restore_from.empty()) return terms;
  if (const absl::StatusOr<archive::Location> place = archive::ParseLocation(config.restore_from); place.ok())
    terms.restore_place = place->Text();
  terms.restore_goal = fmt::format("{:x} {} {} {}", ParseHex(config.restore_cluster).value_or(0),
                                   config.restore_timeline, config.restore_to, config.restore_to_index);
  // A snapshot ends with its hash, and a database begins with the number of its last commit.
  constexpr uint64_t kBytes = 16 << 10;
  const uint64_t size = PosixEnv().FileSize(config.restore_from).value_or(0);
  std::string head;
  std::string tail;
  if (size > 0 && PosixEnv().ReadRange(config.restore_from, 0, kBytes, &head).ok() &&
      PosixEnv().ReadRange(config.restore_from, size - std::min(size, kBytes), kBytes, &tail).ok())
    terms.restore_digest = (size << 32) | Crc32c(0, head + tail);
  return terms;
}

bool IsLoopback(const std::string& address) { return address.starts_with("127.") || address == "::1"; }

bool IsV6(const std::string& address) { return address.contains(':'); }

/// A dual-stack machine listens on one IP family, and bootstraps only with addresses of that family.
void AddAddresses(const config::Url& name, const std::vector<std::string>& addresses, const std::string& own,
                  bootstrap::JoinList& list) {
  const auto differs = [&own](const std::string& candidate) { return IsV6(candidate) != IsV6(own); };
  const bool has_own_kind = !std::ranges::all_of(addresses, differs);
  for (const std::string& address : addresses) {
    // Debian gives a machine's own name to 127.0.1.1, which means nothing to the others.
    const config::Url url = config::At(name, IsLoopback(address) && !IsLoopback(own) ? own : address);
    (has_own_kind && differs(address) ? list.others : list.machines).push_back(url.Text());
  }
}

/// A remote machine may have one address in each IP family, and the local machine any number.
bool AreOfOneMachine(std::vector<std::string> addresses) {
  const bool has_real = !std::ranges::all_of(addresses, IsLoopback);
  std::erase_if(addresses, [has_real](const std::string& address) {
    return has_real ? IsLoopback(address) : address == "127.0.1.1";
  });
  std::ranges::sort(addresses);
  addresses.erase(std::unique(addresses.begin(), addresses.end()), addresses.end());
  return (std::ranges::count_if(addresses, IsV6) <= 1 &&
          std::ranges::count_if(addresses, std::not_fn(IsV6)) <= 1) ||
         (has_real && std::ranges::all_of(addresses, IsLocalHost));
}

}  // namespace

absl::StatusOr<peer::JoinSecrets> ReadJoinSecrets(const config::Config& config) {
  if (config.join_secret_file.empty()) return peer::JoinSecrets();
  std::string content;
  const absl::Status read =
      PosixEnv().ReadRange(Rereadable(config.join_secret_file), 0, kMaxSecretFileBytes, &content);
  absl::StatusOr<peer::JoinSecrets> secrets = read.ok() ? peer::JoinSecrets::Parse(content) : read;
  if (secrets.ok()) return secrets;
  return absl::InvalidArgumentError(
      fmt::format("--join-secret-file {}: {}", config.join_secret_file, secrets.status()));
}

absl::StatusOr<std::unique_ptr<Joining>> Joining::Open(const config::Config& config,
                                                       peer::JoinSecrets secrets) {
  KVORUM_ASSIGN_OR_RETURN(config::JoinList given, config::ParseJoin(config));
  KVORUM_ASSIGN_OR_RETURN(
      dns::Resolver resolver,
      dns::Resolver::Create({.server = config.dns_server, .timeout = std::chrono::seconds(2), .tries = 1}));
  std::unique_ptr<Joining> made(new Joining(config, std::move(given), std::move(resolver)));
  Joining& self = *made;
  self.LookUp(/*with_fixed_names=*/false);
  self.greeting_handler_ =
      peer::NewGreetingHandler(std::move(secrets), [&self](const member::Greeting& other) {
        maintenance::Maintenance* const running = self.running_.load();
        return running != nullptr ? running->Answer(other) : self.greetings_.Answer(other);
      });
  self.init_ = std::make_unique<InitHandler>(&self.greetings_);
  return made;
}

bootstrap::JoinOptions Joining::Options(const member::MemberOptions& member) {
  return {.self = {.id = {},
                   .cluster = {},
                   .incarnation = SystemEntropy(),
                   .name = member.name,
                   .profile = member.profile,
                   .abilities = member.abilities},
          .greetings = &greetings_,
          .list = [this] { return List(); },
          .terms =
              [this] {
                if (restore_unix_seconds_ == 0) restore_unix_seconds_ = ResolveRestoreTime(config_);
                member::Terms terms = TermsOf(config_);
                terms.restore_unix_seconds = restore_unix_seconds_;
                return terms;
              },
          .admits_local_programs = config::AdmitsLocalPrograms(config_),
          .has_root_password = !config_.root_password_file.empty()};
}

void Joining::OnRunning(maintenance::Maintenance* member) {
  running_.store(member);
  if (restore_unix_seconds_ != 0) ForgetRestoreTime(config_);
}

bootstrap::JoinList Joining::List() {
  const absl::MutexLock lock(&mutex_);
  // A running member only connects to fixed names, and does not need their addresses.
  if ((!given_.names.empty() || running_.load() == nullptr) && SystemClock().Now() >= next_lookup_) {
    next_lookup_ = MonotonicTime::max();
    lookups_.Post([this] { LookUp(/*with_fixed_names=*/true); });
  }
  return list_;
}

void Joining::AddMachinesOf(const config::Url& name, bootstrap::JoinList& list) const {
  const auto records =
      resolver_.LookupSrv(name.IsSecure() ? "etcd-server-ssl" : "etcd-server", "tcp", name.Hostname());
  for (dns::SrvRecord record : records.value_or(std::vector<dns::SrvRecord>())) {
    if (record.target.ends_with('.')) record.target.pop_back();
    list.machines.push_back(fmt::format("{}://{}:{}", name.scheme, record.target, record.port));
  }
  if (records.ok()) return;
  AddAddresses(name, resolver_.LookupHost(name.Hostname()).value_or(std::vector<std::string>()),
               config_.initial_advertise_peer_urls.front().Hostname(), list);
}

void Joining::LookUp(bool with_fixed_names) {
  bootstrap::JoinList list;
  for (const config::Url& name : given_.names) AddMachinesOf(name, list);
  const config::Url& listens = config_.listen_peer_urls.front();
  for (config::Url url : given_.fixed) {
    std::vector<std::string> addresses = {url.Hostname()};
    if (!config::IsAddress(url))
      addresses = with_fixed_names ? http::LookupHost(url.Hostname()).value_or(std::vector<std::string>())
                                   : std::vector<std::string>();
    if (addresses == std::vector<std::string>{"127.0.1.1"} && !config::IsAddress(url) &&
        !config::IsWildcard(listens) && url.Port() == listens.Port() && !IsLoopback(listens.Hostname()))
      url = config::At(url, listens.Hostname());
    if (given_.names.empty()) list.fixed.push_back(url.Text());
    const bool is_one = AreOfOneMachine(addresses);
    if (addresses.empty() || !is_one) list.shared.insert(url.Text());
    is_one ? list.machines.push_back(url.Text())
           : AddAddresses(url, addresses, config_.initial_advertise_peer_urls.front().Hostname(), list);
  }
  std::ranges::sort(list.machines);
  list.machines.erase(std::unique(list.machines.begin(), list.machines.end()), list.machines.end());
  const absl::MutexLock lock(&mutex_);
  list_ = std::move(list);
  if (with_fixed_names) next_lookup_ = SystemClock().Now() + kLookupInterval;
}

}  // namespace kvorum::server
