// Any text can be parsed, and a value that is written in single quotes is read back unchanged.

#include <cstdint>
#include <string>

#include "base/check.h"
#include "cmd/kvorum/adopt_shell.h"
#include "cmd/kvorum/systemd_syntax.h"
#include "fmt/format.h"

namespace kvorum::cmd {
namespace {

void ParseAsEverything(const std::string& text) {
  const auto lookup = [&text](const std::string&) { return text.substr(0, 16); };
  (void)ParseServiceSection(text);
  (void)StartedByShell({"sh", "-c", text}, lookup);
  for (const Escapes escapes : {Escapes::kAsInC, Escapes::kLenient, Escapes::kLiteral}) {
    if (const auto words = SplitWords(text, escapes); words.ok())
      KVORUM_CHECK(ExpandVariables(*words, lookup).ok());
  }
  std::string doubt;
  for (const auto& [name, value] : ParseEnvironmentFile(text, &doubt)) {
    if (value.contains('\'')) continue;
    KVORUM_CHECK(ParseEnvironmentFile(fmt::format("{}='{}'\n", name, value), &doubt) ==
                 Variables({{name, value}}));
  }
}

}  // namespace
}  // namespace kvorum::cmd

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  kvorum::cmd::ParseAsEverything(std::string(reinterpret_cast<const char*>(data), size));
  return 0;
}
