// Runs a fuzzer on each file of a corpus, in builds without libFuzzer.

#include <cstdint>
#include <filesystem>
#include <string>

#include "base/check.h"
#include "base/env.h"
#include "fmt/format.h"

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size);

int main(int argc, char** argv) {
  KVORUM_CHECK(argc == 2, "usage: {} CORPUS", argv[0]);
  for (const std::filesystem::path& path : std::filesystem::directory_iterator(argv[1])) {
    fmt::print(stderr, "{}\n", path.native());
    const std::string input = kvorum::PosixEnv().ReadFile(path).value();
    LLVMFuzzerTestOneInput(reinterpret_cast<const uint8_t*>(input.data()), input.size());
  }
}
