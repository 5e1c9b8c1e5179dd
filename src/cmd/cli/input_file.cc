#include "cmd/cli/input_file.h"

#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>

#include <cerrno>
#include <cstdlib>
#include <cstring>
#include <utility>

#include "base/status.h"
#include "cmd/cli/exit.h"
#include "cmd/cli/password.h"
#include "fmt/format.h"

namespace kvorum::cli {
namespace {

constexpr size_t kReadBytes = 64 << 10;
constexpr size_t kKeptInMemory = 4 << 20;

absl::Status CannotRead(const std::string& name) {
  return ExitWith(kExitError, fmt::format("cannot read {}: {}", name, strerror(errno)));
}

std::string TemporaryFolder() {
  const char* const folder = std::getenv("TMPDIR");
  return folder == nullptr || *folder == 0 ? "/tmp" : folder;
}

absl::Status CannotKeep() {
  return ExitWith(kExitError,
                  fmt::format("cannot buffer the input in {}: {}", TemporaryFolder(), strerror(errno)),
                  "Pass the input as a file, or set TMPDIR.");
}

}  // namespace

absl::StatusOr<InputFile> InputFile::Open(const std::string& path) {
  File file(path == "-" ? fdopen(dup(STDIN_FILENO), "rb") : fopen(path.c_str(), "rbe"));
  if (file == nullptr) return CannotRead(path);
  struct stat own{};
  struct stat standard{};
  // A path such as /dev/stdin counts too.
  if (fstat(fileno(file.get()), &own) == 0 && fstat(STDIN_FILENO, &standard) == 0 &&
      own.st_dev == standard.st_dev && own.st_ino == standard.st_ino)
    ReserveInputForData();
  InputFile input(path == "-" ? "standard input" : path, std::move(file));
  input.stamp_ = input.Stamp();
  input.start_ = ftello(input.file_.get());
  return input;
}

std::string InputFile::Stamp() const {
  struct stat info{};
  if (fstat(fileno(file_.get()), &info) != 0 || !S_ISREG(info.st_mode)) return "";
  return fmt::format("{} {} {}", info.st_size, info.st_mtim.tv_sec, info.st_mtim.tv_nsec);
}

absl::StatusOr<std::string_view> InputFile::Read() {
  if (file_ == nullptr) {
    buffer_ = std::exchange(kept_, "");
    return std::string_view(buffer_);
  }
  buffer_.resize(kReadBytes);
  const std::string_view bytes(buffer_.data(), fread(buffer_.data(), 1, buffer_.size(), file_.get()));
  if (ferror(file_.get()) != 0) return CannotRead(name_);
  if (!stamp_.empty() && Stamp() != stamp_)
    return ExitWith(kExitError, fmt::format("{} changed while it was being read", name_));
  if (stamp_.empty() && !is_rewound_) KVORUM_RETURN_IF_ERROR(Keep(bytes));
  return bytes;
}

absl::Status InputFile::Keep(std::string_view bytes) {
  piped_bytes_ += bytes.size();
  if (piped_bytes_ > kMaxPipedBytes) {
    return ExitWith(kExitInvalidInput, fmt::format("{} is larger than {} GiB", name_, kMaxPipedBytes >> 30),
                    "Pass larger input as a file.");
  }
  kept_ += bytes;
  if (piped_bytes_ <= kKeptInMemory) return absl::OkStatus();
  if (copy_ == nullptr) {
    std::string path = TemporaryFolder() + "/kvorumctl-XXXXXX";
    copy_.reset(fdopen(mkostemp(path.data(), O_CLOEXEC), "w+b"));
    if (copy_ == nullptr || unlink(path.c_str()) != 0) return CannotKeep();
  }
  if (fwrite(kept_.data(), 1, kept_.size(), copy_.get()) != kept_.size()) return CannotKeep();
  kept_.clear();
  return absl::OkStatus();
}

absl::Status InputFile::Rewind() {
  is_rewound_ = true;
  if (!stamp_.empty())
    return fseeko(file_.get(), start_, SEEK_SET) == 0 ? absl::OkStatus() : CannotRead(name_);
  file_ = std::move(copy_);
  return file_ == nullptr || fseeko(file_.get(), 0, SEEK_SET) == 0 ? absl::OkStatus() : CannotKeep();
}

}  // namespace kvorum::cli
