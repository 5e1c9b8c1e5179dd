#include "api/v3/clients_report.h"

#include <chrono>

namespace kvorum::api_v3 {
namespace {

void Fill(const admission::Ledger::Row& row, std::chrono::duration<double> span, kvorumpb::Load& load) {
  const auto rate = [span](int64_t amount) { return static_cast<double>(amount) / span.count(); };
  load.set_name(row.name);
  load.set_busy(rate(row.recent.cost) / 1e6);
  load.set_requests_per_second(rate(row.recent.requests));
  load.set_written_bytes_per_second(rate(row.recent.written_bytes));
  load.set_sent_bytes_per_second(rate(row.recent.sent_bytes));
  load.set_delayed_per_second(rate(row.recent.delayed));
  load.set_refused_per_second(rate(row.recent.refused));
  load.set_total_written_bytes(row.total_written_bytes);
  load.set_prefix(row.prefix);
  load.set_address(row.remote);
}

void Fill(const admission::Account& account, kvorumpb::Load& load) {
  load.set_name(account.name);
  load.set_memory_bytes(account.held_bytes.load());
  load.set_connections(account.connections.load());
}

}  // namespace

kvorumpb::ClientsResponse ReportClients(admission::Admission& admission) {
  admission::Admission::Report report = admission.Read();
  kvorumpb::ClientsResponse response;
  response.set_seconds(std::chrono::duration<double>(report.clients.span).count());
  response.set_memory_bytes(admission.held_bytes());
  response.set_memory_limit_bytes(admission.limit_bytes());
  for (const admission::Ledger::Row& row : report.clients.rows) {
    kvorumpb::Load& load = *response.add_clients();
    Fill(row, report.clients.span, load);
    if (const auto connected = report.accounts.extract(row.name)) Fill(*connected.mapped(), load);
  }
  for (const auto& [name, account] : report.accounts) Fill(*account, *response.add_clients());
  for (const admission::Ledger::Row& row : report.prefixes.rows) {
    Fill(row, report.prefixes.span, *response.add_prefixes());
  }
  return response;
}

}  // namespace kvorum::api_v3
