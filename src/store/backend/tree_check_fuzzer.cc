#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>

#include "store/backend/tree_check.h"

/// The input is the record of a table, and small pages.
extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  using namespace kvorum::backend;  // NOLINT: a fuzzer's one function
  constexpr size_t kPageBytes = 64;
  std::string_view input(reinterpret_cast<const char*>(data), size);
  const std::optional<lmdb::Tree> tree = lmdb::Load<lmdb::Tree>(input);
  if (!tree) return 0;
  input.remove_prefix(sizeof(*tree));
  const auto pages = [input](uint64_t number, std::string&) {
    return number < input.size() / kPageBytes ? input.substr(number * kPageBytes, kPageBytes) : "";
  };
  TreeCheck(pages, "file")
      .CheckAll(*tree, [](const TreeCheck::Record&) { return absl::OkStatus(); })
      .IgnoreError();
  TreeCheck(pages, "file").CheckAround(*tree, "a", "b").IgnoreError();
  return 0;
}
