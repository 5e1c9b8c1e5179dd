#include "cmd/setup/install_script.h"

#include "absl/strings/str_replace.h"
#include "cmd/setup/embedded.h"
#include "fmt/format.h"

namespace kvorum::setup {
namespace {

/// ShellWord would write line breaks in a form that dash does not know.
std::string SingleQuoted(const std::string& text) {
  return "'" + absl::StrReplaceAll(text, {{"'", "'\\''"}}) + "'";
}

}  // namespace

std::string InstallScript(const Installation& installation) {
  std::string script(InstallFunctions());
  script += "\nstage_other_files() {\n";
  for (const auto& [name, content] : installation.other_files)
    script += fmt::format("  stage_file {} {}\n", SingleQuoted(name), SingleQuoted(content));
  script += "}\n\n";
  const auto assign = [&script](std::string_view variable, const std::string& value) {
    script += fmt::format("{}={}\n", variable, SingleQuoted(value));
  };
  assign("machine", installation.machine);
  assign("archive", installation.archive_directory);
  assign("config", installation.config);
  assign("context", installation.context);
  assign("setup_id", installation.setup_id);
  // The shell reads this script from its standard input, so no command may read from there.
  return script + "\n{ main < /dev/null; }\n";
}

}  // namespace kvorum::setup
