#include <filesystem>
#include <fstream>
#include <iostream>

#include "base/status.h"
#include "cmd/cli/completion.h"
#include "cmd/manual/completions.h"
#include "cmd/manual/pages.h"
#include "fmt/format.h"

namespace kvorum::manual {
namespace {

void Write(const std::filesystem::path& path, std::string_view text) {
  std::filesystem::create_directories(path.parent_path());
  std::ofstream(path, std::ios::binary) << text;
}

/// zsh autoloads the script at the first completion, and expects that same run to complete the word.
std::string KvorumctlZshScript() {
  return *cli::CompletionScript("kvorumctl", "zsh") +
         "[[ $funcstack[1] != _kvorumctl ]] || _kvorumctl_complete \"$@\"\n";
}

void WriteAll(const std::filesystem::path& folder) {
  Write(folder / "man/man1/kvorum.1", KvorumPage());
  Write(folder / "man/man1/kvorumctl.1", KvorumctlPage());
  Write(folder / "man/man1/kvorumutl.1", KvorumutlPage());
  Write(folder / "man/man5/kvorum.yaml.5", ConfigFilePage());

  const std::filesystem::path bash = folder / "bash-completion/completions";
  const std::filesystem::path zsh = folder / "zsh/site-functions";
  const std::filesystem::path fish = folder / "fish/vendor_completions.d";
  Write(bash / "kvorum", BashScript("kvorum", KvorumCommands()));
  Write(bash / "kvorumutl", BashScript("kvorumutl", KvorumutlCommands()));
  Write(bash / "kvorumctl", *cli::CompletionScript("kvorumctl", "bash"));
  Write(zsh / "_kvorum", ZshScript("kvorum", KvorumCommands()));
  Write(zsh / "_kvorumutl", ZshScript("kvorumutl", KvorumutlCommands()));
  Write(zsh / "_kvorumctl", KvorumctlZshScript());
  Write(fish / "kvorum.fish", FishScript("kvorum", KvorumCommands()));
  Write(fish / "kvorumutl.fish", FishScript("kvorumutl", KvorumutlCommands()));
  Write(fish / "kvorumctl.fish", *cli::CompletionScript("kvorumctl", "fish"));
}

}  // namespace
}  // namespace kvorum::manual

int main(int argc, char** argv) {
  if (argc != 2) {
    std::cerr << "usage: kvorum_manual FOLDER\n";
    return 2;
  }
  kvorum::manual::WriteAll(argv[1]);
  return 0;
}
