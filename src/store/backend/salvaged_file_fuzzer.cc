#include <sys/mman.h>
#include <unistd.h>

#include <cstddef>
#include <cstdint>
#include <filesystem>
#include <string>
#include <string_view>

#include "base/check.h"
#include "base/env.h"
#include "fmt/format.h"
#include "store/backend/database_builder.h"
#include "store/backend/lmdb_format.h"
#include "store/backend/salvaged_file.h"

namespace kvorum::backend {
namespace {

/// A database with branch pages, large values and a bag.
std::string SampleFile() {
  std::string directory = std::filesystem::temp_directory_path() / "kvorum-fuzz-XXXXXX";
  KVORUM_CHECK(::mkdtemp(directory.data()) != nullptr);
  auto builder = DatabaseBuilder::Create(directory, 16 << 20, 1 << 20);
  KVORUM_CHECK(builder.ok() && (*builder)->Put(Bucket::kAuthUsers, std::string(600, 'u'), "user").ok());
  for (size_t i = 0; i < 100; ++i)
    KVORUM_CHECK((*builder)
                     ->Put(Bucket::kKey, fmt::format("{:8}_{}{:7}", i, '\0', 0),
                           std::string(i % 40 == 0 ? 5000 : i, 'v'))
                     .ok());
  KVORUM_CHECK((*builder)->Finish({.index = 1, .term = 1}).ok());
  std::string content = PosixEnv().ReadFile(directory + "/data.mdb").value_or("");
  PosixEnv().RemoveTree(directory).IgnoreError();
  return content;
}

}  // namespace
}  // namespace kvorum::backend

/// Each four bytes of the input change one byte of the sample: three give the offset, and one the new value.
extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  namespace backend = kvorum::backend;
  static const auto& sample = *new std::string(backend::SampleFile());
  static const int descriptor = ::memfd_create("database", MFD_CLOEXEC);
  std::string content = sample;
  const std::string_view edits(reinterpret_cast<const char*>(data), size);
  for (size_t at = 0; const auto edit = backend::lmdb::Load<uint32_t>(edits, at); at += sizeof(*edit))
    content[(*edit & 0xffffffU) % content.size()] = static_cast<char>(*edit >> 24U);
  KVORUM_CHECK(::pwrite(descriptor, content.data(), content.size(), 0) == std::ssize(content));
  const auto file = backend::SalvageFile(fmt::format("/proc/self/fd/{}", descriptor));
  for (size_t i = 0; file.ok() && i < backend::kBucketCount; ++i) {
    file->view
        ->Scan(static_cast<backend::Bucket>(i), "", "",
               [](std::string_view, std::string_view) { return true; })
        .IgnoreError();
  }
  return 0;
}
