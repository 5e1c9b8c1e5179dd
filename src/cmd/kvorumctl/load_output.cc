#include "cmd/kvorumctl/load_output.h"

#include <string_view>
#include <vector>

#include "absl/strings/str_join.h"
#include "cmd/cli/output.h"
#include "cmd/cli/readable.h"
#include "fmt/format.h"

namespace kvorum::ctl {
namespace {

// The name comes last and there are no borders, so that long names do not break the columns.
constexpr std::string_view kLoadColumns = "{:>4} {:>7} {:>9} {:>7} {:>9} {:>9} {:>7}  {}\n";

std::vector<kvorumpb::Load> ShownClients(const Loads& loads, size_t count) {
  return Heaviest(loads.clients, {Measure::kBusy, Measure::kRefused, Measure::kMemory}, count);
}

std::vector<kvorumpb::Load> ShownPrefixes(const Loads& loads, size_t count) {
  return Heaviest(loads.prefixes, {Measure::kBusy}, count);
}

std::string LoadHeading(std::string_view memory, std::string_view name) {
  return "\n" + fmt::format(kLoadColumns, "BUSY", "REQS/S", "WRITTEN/S", "SENT/S", "DELAYED/S", "REFUSED/S",
                            memory, name);
}

std::string LoadLine(const kvorumpb::Load& load, std::string_view memory, std::string_view name) {
  return fmt::format(kLoadColumns, BusyText(load.busy()), RateText(load.requests_per_second()),
                     cli::HumanBytes(static_cast<uint64_t>(load.written_bytes_per_second())),
                     cli::HumanBytes(static_cast<uint64_t>(load.sent_bytes_per_second())),
                     RateText(load.delayed_per_second()), RateText(load.refused_per_second()), memory,
                     cli::ReadableKey(name));
}

cli::JsonObject JsonOf(const kvorumpb::Load& load) {
  const auto number = [](double value) { return fmt::format("{:.6f}", value); };
  return cli::JsonObject()
      .Text("name", load.name())
      .Raw("busy", number(load.busy()))
      .Raw("requests_per_second", number(load.requests_per_second()))
      .Raw("written_bytes_per_second", number(load.written_bytes_per_second()))
      .Raw("sent_bytes_per_second", number(load.sent_bytes_per_second()))
      .Raw("delayed_per_second", number(load.delayed_per_second()))
      .Raw("refused_per_second", number(load.refused_per_second()))
      .Add("total_written_bytes", load.total_written_bytes());
}

}  // namespace

std::string LoadsText(const Loads& loads, size_t count) {
  if (loads.reports == 0) return fmt::format("No list of clients from {}\n", loads.missing);
  std::string text = LoadHeading("MEMORY", "CLIENT (MAIN PREFIX)");
  for (const kvorumpb::Load& client : ShownClients(loads, count)) {
    text += LoadLine(
        client, cli::HumanBytes(static_cast<uint64_t>(client.memory_bytes())),
        client.prefix().empty() ? client.name() : fmt::format("{} ({})", client.name(), client.prefix()));
  }
  const std::vector<kvorumpb::Load> prefixes = ShownPrefixes(loads, count);
  if (!prefixes.empty()) text += LoadHeading("", "PREFIX");
  for (const kvorumpb::Load& prefix : prefixes) text += LoadLine(prefix, "", prefix.name());
  if (!loads.missing.empty()) text += fmt::format("\nThese lists do not include {}\n", loads.missing);
  return text;
}

cli::JsonObject LoadsJson(const Loads& loads, size_t count) {
  std::vector<std::string> clients;
  for (const kvorumpb::Load& client : ShownClients(loads, count)) {
    clients.push_back(JsonOf(client)
                          .Add("memory_bytes", client.memory_bytes())
                          .Add("connections", client.connections())
                          .Text("prefix", client.prefix())
                          .Text("address", client.address())
                          .text());
  }
  std::vector<std::string> prefixes;
  for (const kvorumpb::Load& prefix : ShownPrefixes(loads, count)) prefixes.push_back(JsonOf(prefix).text());
  cli::JsonObject object;
  object.Raw("clients", fmt::format("[{}]", absl::StrJoin(clients, ",")))
      .Raw("prefixes", fmt::format("[{}]", absl::StrJoin(prefixes, ",")));
  if (!loads.missing.empty()) object.Text("missing", loads.missing);
  return object;
}

}  // namespace kvorum::ctl
