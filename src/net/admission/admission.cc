#include "net/admission/admission.h"

#include <algorithm>

#include "base/check.h"
#include "base/vital_metrics.h"
#include "base/wrong_total.h"
#include "fmt/format.h"
#include "net/admission/client.h"

namespace kvorum::admission {
namespace {

constexpr Cost kShortReadsPerThread = 1000;
constexpr Cost kLongReadCharge = 2000;
constexpr size_t kMaxNameBytes = 128;

/// "10.0.0.7" of "10.0.0.7:4711", "::1" of "[::1]:4711".
std::string_view HostOf(std::string_view remote) {
  const std::string_view host = remote.substr(0, remote.rfind(':'));
  return host.starts_with('[') && host.ends_with(']') ? host.substr(1, host.size() - 2) : host;
}

}  // namespace

absl::Status OverloadError() { return absl::ResourceExhaustedError("etcdserver: too many requests"); }

Admission::Admission(const Options& options)
    : options_(options),
      uploads_(DynamicLimit([all = options.memory_bytes] { return std::max<uint64_t>(all.value() / 8, 1); })),
      writes_(options.write_window),
      short_reads_(options.threads * kShortReadsPerThread),
      long_reads_((options.threads + 1) * kLongReadCharge, kLongReadCharge),
      responses_(std::make_shared<ResponseMemory>(
          DynamicLimit([all = options.memory_bytes] { return all.value() / 4; }), options.plentiful_bytes,
          options.gauge)),
      clients_(options.clock->Now()),
      prefixes_(options.clock->Now()) {
  if (options.metrics != nullptr) AddMetrics(*options.metrics);
}

void Admission::AddMetrics(metrics::Registry& registry) {
  registry.NewGaugeCallback(
      "kvorum_client_memory_bytes", "Memory held by clients' requests and responses.",
      [this] { return static_cast<double>(held_bytes() + responses_->reserved_bytes()); });
  registry.NewGaugeCallback("kvorum_client_memory_limit_bytes",
                            "The share of the memory budget for clients' requests and responses.",
                            [this] { return static_cast<double>(limit_bytes()); });
  registry.NewGaugeCallback("kvorum_requests_waiting", "Requests that are waiting for their turn.", [this] {
    return static_cast<double>(uploads_.waiting() + writes_.waiting() + short_reads_.waiting() +
                               long_reads_.waiting() + responses_->waiting());
  });
  registry.NewGaugeCallback(
      metrics::vital::kRefusedRequests, "The total number of requests refused because of overload.",
      [this] { return static_cast<double>(refused_.load()); }, metrics::Declared::kCounter);
  registry.NewGaugeCallback(
      metrics::vital::kRefusedConnections,
      "The total number of client connections refused or replaced at the connection limit.",
      [this] { return static_cast<double>(refused_connections_.load()); }, metrics::Declared::kCounter);
  registry.NewGaugeCallback(
      "kvorum_stalled_clients_total",
      "The total number of times that a stalled client's streams or connection were closed.",
      [this] { return static_cast<double>(stalled_.load()); }, metrics::Declared::kCounter);
}

std::shared_ptr<Client> Admission::NewClient(std::string_view remote, std::string_view common_name) {
  return std::make_shared<Client>(
      shared_from_this(), remote,
      common_name.empty() ? Join("address", HostOf(remote)) : Join("certificate", common_name));
}

std::shared_ptr<Account> Admission::Join(std::string_view kind, std::string_view name) {
  std::string full_name = fmt::format("{} {}", kind, name.substr(0, kMaxNameBytes));
  const absl::MutexLock lock(&mutex_);
  if (accounts_.size() >= kMaxAccounts && !accounts_.contains(full_name)) full_name = "others";
  std::shared_ptr<Account>& account = accounts_[full_name];
  if (account == nullptr) {
    account = std::make_shared<Account>();
    account->id = ++last_id_;
    account->name = std::move(full_name);
  }
  ++account->connections;
  return account;
}

void Admission::Leave(Account& account) {
  const absl::MutexLock lock(&mutex_);
  KVORUM_CHECK(account.connections > 0, "an account has lost more connections than it had");
  if (--account.connections > 0) return;
  // Memory that no connection holds would count against the other clients forever.
  if (const int64_t bytes = account.held_bytes.exchange(0); bytes != 0) {
    ReportWrongTotal(*options_.logger, "the memory of an account without connections", bytes);
    held_bytes_ -= bytes;
  }
  accounts_.erase(account.name);
}

void Admission::Record(const Account& account, std::string_view remote, const Usage& usage,
                       std::string_view prefix, MonotonicTime now) {
  const absl::MutexLock lock(&mutex_);
  clients_.Add(account.name, usage, prefix, remote, now);
  if (!prefix.empty()) prefixes_.Add(prefix, usage, {}, {}, now);
}

Admission::Report Admission::Read() {
  const MonotonicTime now = options_.clock->Now();
  const absl::MutexLock lock(&mutex_);
  return {.clients = clients_.Read(now),
          .prefixes = prefixes_.Read(now),
          .accounts = {accounts_.begin(), accounts_.end()}};
}

bool Admission::IsDue(std::atomic<MonotonicTime>& next) const {
  const MonotonicTime now = options_.clock->Now();
  MonotonicTime due = next.load();
  return now >= due && next.compare_exchange_strong(due, now + std::chrono::minutes(1));
}

void Admission::OnRefused(const Account& account, std::string_view remote) {
  ++refused_;
  if (!IsDue(next_refusal_warning_)) return;
  KVORUM_LOG(*options_.logger, kWarn,
             "refusing requests because the member is overloaded; `kvorumctl top` shows the heaviest clients",
             {"client", account.name}, {"remote-addr", remote},
             {"client-memory-bytes", account.held_bytes.load()}, {"all-clients-memory-bytes", held_bytes()},
             {"limit-bytes", limit_bytes()});
}

void Admission::OnStalled(const Account& account, std::string_view remote) {
  ++stalled_;
  if (!IsDue(next_stall_warning_)) return;
  KVORUM_LOG(*options_.logger, kWarn, "ending the requests of a client that has stopped reading or sending",
             {"client", account.name}, {"remote-addr", remote});
}

void Admission::OnQuotaExceeded() {
  if (!IsDue(next_quota_warning_)) return;
  const std::vector<Ledger::Row> rows = Read().clients.rows;
  const auto heaviest = std::ranges::max_element(rows, {}, &Ledger::Row::total_written_bytes);
  if (heaviest == rows.end() || heaviest->total_written_bytes == 0) return;
  KVORUM_LOG(*options_.logger, kWarn,
             "the database quota is exceeded; this client has written most through this member",
             {"client", heaviest->name}, {"remote-addr", heaviest->remote},
             {"written-bytes", heaviest->total_written_bytes});
}

}  // namespace kvorum::admission
