#include <filesystem>
#include <fstream>
#include <iostream>

#include "base/status.h"
#include "cmd/cli/completion.h"
#include "cmd/manual/pages.h"
#include "fmt/format.h"

namespace kvorum::manual {
namespace {

void Write(const std::filesystem::path& path, std::string_view text) {
  std::filesystem::create_directories(path.parent_path());
  std::ofstream(path, std::ios::binary) << text;
}

/// zsh autoloads the script at the first completion, and expects that same run to complete the word.
std::string ZshScript(std::string_view program) {
  return *cli::CompletionScript(program, "zsh") +
         fmt::format("[[ $funcstack[1] != _{0} ]] || _{0}_complete \"$@\"\n", program);
}

void WriteAll(const std::filesystem::path& folder) {
  Write(folder / "man/man1/kvorum.1", KvorumPage());
  Write(folder / "man/man1/kvorumctl.1", KvorumctlPage());
  Write(folder / "man/man1/kvorumutl.1", KvorumutlPage());
  Write(folder / "man/man5/kvorum.yaml.5", ConfigFilePage());

  for (const std::string program : {"kvorum", "kvorumctl", "kvorumutl"}) {
    Write(folder / "bash-completion/completions" / program, *cli::CompletionScript(program, "bash"));
    Write(folder / "zsh/site-functions" / ("_" + program), ZshScript(program));
    Write(folder / "fish/vendor_completions.d" / (program + ".fish"),
          *cli::CompletionScript(program, "fish"));
  }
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
