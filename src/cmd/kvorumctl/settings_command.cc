#include "absl/strings/str_join.h"
#include "base/status.h"
#include "base/utf8.h"
#include "cmd/cli/readable.h"
#include "cmd/kvorumctl/command.h"
#include "fmt/format.h"
#include "proto/console.pb.h"
#include "store/settings/descriptors.h"

namespace kvorum::ctl {
namespace {

cli::JsonObject JsonOf(const kvorumpb::SettingsResponse& response) {
  std::vector<std::string> list;
  for (const kvorumpb::Setting& setting : response.settings()) {
    std::vector<std::string> deviations;
    for (const kvorumpb::Setting::Deviation& deviation : setting.deviations()) {
      deviations.push_back(cli::JsonObject()
                               .Text("id", fmt::format("{:x}", deviation.id()))
                               .Text("name", deviation.name())
                               .Text("flag", deviation.flag())
                               .text());
    }
    list.push_back(cli::JsonObject()
                       .Text("name", setting.name())
                       .Text("value", setting.value())
                       .Text("source", setting.source())
                       .Text("flag", setting.flag())
                       .Raw("deviations", fmt::format("[{}]", absl::StrJoin(deviations, ",")))
                       .text());
  }
  return cli::JsonObject()
      .Raw("settings", fmt::format("[{}]", absl::StrJoin(list, ",")))
      .Add("read_only", !response.why_read_only().empty());
}

std::string TableOf(const kvorumpb::SettingsResponse& response) {
  Rows rows;
  for (const kvorumpb::Setting& setting : response.settings()) {
    std::vector<std::string> flags;
    if (!setting.flag().empty()) flags.push_back(setting.flag());
    for (const kvorumpb::Setting::Deviation& deviation : setting.deviations())
      flags.push_back(fmt::format("{} on {}", deviation.flag(), deviation.name()));
    rows.push_back({setting.name(), setting.value(), setting.source(), absl::StrJoin(flags, "; ")});
  }
  std::string text = Table({"name", "value", "source", "members' flags"}, std::move(rows));
  if (text.ends_with('\n')) text.pop_back();
  return response.why_read_only().empty()
             ? text
             : fmt::format("{}\n{}.", text, cli::Shown(response.why_read_only()));
}

absl::Status Settings(Session& session) {
  const std::vector<std::string>& words = session.words();
  kvorumpb::SettingsRequest request;
  if (words.size() >= 3 && words[0] == "set") {
    request.set_name(words[1]);
    request.set_value(absl::StrJoin(words.begin() + 2, words.end(), " "));
  } else if (const size_t equals =
                 words.size() == 2 && words[0] == "set" ? words[1].find('=') : std::string::npos;
             equals != std::string::npos) {
    request.set_name(words[1].substr(0, equals));
    request.set_value(words[1].substr(equals + 1));
  } else if (words.size() == 2 && words[0] == "reset") {
    request.set_name(words[1]);
    request.set_reset(true);
  }
  if (!words.empty() && (request.name().empty() || !IsUtf8(request.name() + request.value())))
    return BadArguments("settings takes no arguments, or `set NAME VALUE`, or `reset NAME`");
  // A change is idempotent.
  KVORUM_ASSIGN_OR_RETURN(const auto response,
                          session.Read<kvorumpb::SettingsResponse>("/kvorumpb.Console/Settings", request));
  session.PrintResult(TableOf(response), JsonOf(response));
  return absl::OkStatus();
}

std::string ListOfSettings() {
  std::string text = "Settings:\n";
  for (const settings::Descriptor& setting : settings::AllDescriptors())
    text += fmt::format("  {}: {}\n      {}\n", setting.name, setting.help, setting.syntax->forms);
  return text;
}

}  // namespace

std::vector<Command> SettingsCommands() {
  return {{.name = "settings",
           .usage = "[set NAME VALUE | reset NAME]",
           .summary = "Shows the cluster settings and where they came from, or changes one",
           .example = "settings set quota-backend-bytes 8GiB",
           .details = ListOfSettings(),
           .group = Group::kCluster,
           .output = Output::kTable,
           .run = &Settings}};
}

}  // namespace kvorum::ctl
