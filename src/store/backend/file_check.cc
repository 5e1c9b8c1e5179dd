#include "store/backend/file_check.h"

#include <fcntl.h>
#include <unistd.h>

#include <algorithm>
#include <bit>
#include <cerrno>
#include <map>
#include <vector>

#include "absl/cleanup/cleanup.h"
#include "absl/strings/ascii.h"
#include "base/env.h"
#include "base/file_state.h"
#include "base/status.h"
#include "fmt/format.h"
#include "store/backend/backend_format.h"
#include "store/backend/records.h"
#include "store/backend/tree_check.h"

namespace kvorum::backend {
namespace {

using lmdb::Load;
using Record = TreeCheck::Record;

class FileCheck {
 public:
  FileCheck(const std::string& path, int fd, uint64_t size) : path_(path), fd_(fd), size_(size) {}

  absl::StatusOr<uint64_t> Run() {
    KVORUM_RETURN_IF_ERROR(ReadMeta());
    KVORUM_RETURN_IF_ERROR(
        trees_.CheckAll(meta_.main, [this](const Record& record) { return VisitMainRecord(record); }));
    KVORUM_RETURN_IF_ERROR(CheckFormat());
    for (size_t i = 0; i < kBucketCount; ++i) {
      const auto table = tables_.find(BucketName(static_cast<Bucket>(i)));
      if (table == tables_.end() || table->second.flags != 0) return CorruptionError("a table is missing");
      KVORUM_RETURN_IF_ERROR(
          trees_.CheckAll(table->second, [this](const Record& record) { return ClaimValue(record); }));
    }
    KVORUM_RETURN_IF_ERROR(
        trees_.CheckAll(meta_.free_pages, [this](const Record& record) { return ClaimFreePages(record); }));
    for (uint64_t page = size_ / page_bytes_; page < claimed_.size(); ++page) {
      if (!claimed_[page]) return TruncationError();
    }
    return needed_bytes();
  }

 private:
  uint64_t needed_bytes() const { return (meta_.last_page + 1) * page_bytes_; }
  absl::Status CorruptionError(std::string_view reason) const {
    return absl::DataLossError(fmt::format("{}: {}", path_, reason));
  }
  absl::Status TruncationError() const {
    return CorruptionError(fmt::format("truncated to {} bytes of {}", size_, needed_bytes()));
  }

  absl::StatusOr<std::string_view> Read(uint64_t offset, size_t bytes, std::string& buffer) const {
    if (offset + bytes > size_) return TruncationError();
    buffer.resize(bytes);
    for (size_t done = 0; done < bytes;) {
      const ssize_t read =
          ::pread(fd_, buffer.data() + done, bytes - done, static_cast<off_t>(offset + done));
      if (read == 0) return TruncationError();
      if (const int error = errno; read < 0 && error != EINTR)
        return OfFailedRead(error, LmdbError(error, "read", path_));
      done += static_cast<size_t>(std::max<ssize_t>(read, 0));
    }
    return buffer;
  }

  absl::Status ReadMeta() {
    std::string buffer;
    KVORUM_ASSIGN_OR_RETURN(
        const std::string_view head,
        Read(0, std::min<uint64_t>(size_, lmdb::kMaxPageBytes + sizeof(lmdb::MetaPage)), buffer));
    const auto meta_at = [head](size_t offset) {
      return Load<lmdb::MetaPage>(head.substr(std::min(offset, head.size()))).value_or(lmdb::MetaPage{});
    };
    const lmdb::MetaPage first = meta_at(0);
    if (first.magic != lmdb::kMagic)
      return CorruptionError("the file header is corrupt, or this is not an LMDB file");

    page_bytes_ = first.free_pages.page_bytes;
    const lmdb::MetaPage second = meta_at(page_bytes_);
    const auto is_meta = [this](const lmdb::MetaPage& page) {
      return page.head.flags == lmdb::kMetaPage && page.magic == lmdb::kMagic &&
             page.version == lmdb::kVersion && page.free_pages.page_bytes == page_bytes_;
    };
    meta_ = first.transaction > second.transaction ? first : second;
    const uint64_t older = std::min(first.transaction, second.transaction);
    const bool is_valid = is_meta(first) && is_meta(second) && std::has_single_bit(page_bytes_) &&
                          page_bytes_ <= lmdb::kMaxPageBytes && meta_.transaction - older <= 1 &&
                          (meta_.free_pages.flags & ~MDB_NOSUBDIR) == lmdb::kIntegerKeys &&
                          meta_.main.flags == 0;
    if (!is_valid) return CorruptionError("a meta page is corrupt");
    // A page beyond the file's end must be in a free list, and so still takes eight bytes of the file.
    if (meta_.last_page > size_) return TruncationError();
    claimed_.resize(meta_.last_page + 1);
    return ClaimPages(0, 2);
  }

  absl::Status ClaimPages(uint64_t first, uint64_t count) {
    if (first >= claimed_.size() || count > claimed_.size() - first)
      return trees_.CorruptionError(first, "is beyond the last page");
    for (uint64_t page = first; page < first + count; ++page) {
      if (claimed_[page]) return trees_.CorruptionError(page, "is referenced twice");
      claimed_[page] = true;
    }
    return absl::OkStatus();
  }

  absl::StatusOr<std::string_view> ClaimAndReadPage(uint64_t number, std::string& buffer) {
    KVORUM_RETURN_IF_ERROR(ClaimPages(number, 1));
    return Read(number * page_bytes_, page_bytes_, buffer);
  }

  static uint64_t FirstPageOf(const Record& record) {
    return Load<uint64_t>(record.value).value_or(lmdb::kNoPage);
  }

  absl::Status ClaimValue(const Record& record) {
    if (record.head.flags != lmdb::kOverflowNode) return absl::OkStatus();
    const uint64_t pages = lmdb::OverflowPages(record.head.low, page_bytes_);
    KVORUM_RETURN_IF_ERROR(ClaimPages(FirstPageOf(record), pages));
    return (FirstPageOf(record) + pages) * page_bytes_ <= size_ ? absl::OkStatus() : TruncationError();
  }

  absl::Status VisitMainRecord(const Record& record) {
    if (record.key == kFormatKey) format_ = record.value;
    const std::optional<lmdb::Tree> tree = Load<lmdb::Tree>(record.value);
    if (record.head.flags == lmdb::kTableNode && tree) tables_.emplace(record.key, *tree);
    return ClaimValue(record);
  }

  /// The value is a count, followed by that many page numbers.
  absl::Status ClaimFreePages(const Record& record) {
    KVORUM_RETURN_IF_ERROR(ClaimValue(record));
    std::string buffer;
    std::string_view list = record.value;
    if (record.head.flags == lmdb::kOverflowNode) {
      KVORUM_ASSIGN_OR_RETURN(
          list, Read(FirstPageOf(record) * page_bytes_ + sizeof(lmdb::PageHead), record.head.low, buffer));
    }
    const uint64_t count = Load<uint64_t>(list).value_or(UINT64_MAX);
    if (count >= list.size() / sizeof(uint64_t)) return CorruptionError("a list of free pages is corrupt");
    for (uint64_t i = 1; i <= count; ++i) {
      KVORUM_RETURN_IF_ERROR(
          ClaimPages(Load<uint64_t>(list, i * sizeof(uint64_t)).value_or(lmdb::kNoPage), 1));
    }
    return absl::OkStatus();
  }

  absl::Status CheckFormat() const {
    if (format_ == kFormatValue || format_ == kCompressedFormatValue || format_ == kCompressedWalFormatValue)
      return absl::OkStatus();
    const std::string_view name = kFormatValue.substr(0, kFormatValue.find(' ') + 1);
    const bool other_version = format_.starts_with(name) && format_.size() > name.size() &&
                               std::ranges::all_of(format_.substr(name.size()), absl::ascii_isdigit);
    if (other_version) {
      return absl::FailedPreconditionError(fmt::format("{}: database format \"{}\", expected \"{}\" or older",
                                                       path_, format_, kCompressedWalFormatValue));
    }
    if (tables_.contains(BucketName(Bucket::kMembersRemoved)))
      return CorruptionError("the format record is corrupt");
    return absl::FailedPreconditionError(fmt::format("{}: an LMDB file of another program", path_));
  }

  const std::string& path_;
  const int fd_;
  const uint64_t size_;
  TreeCheck trees_{std::bind_front(&FileCheck::ClaimAndReadPage, this), path_};
  lmdb::MetaPage meta_{};
  size_t page_bytes_ = 0;
  std::vector<bool> claimed_;  // by page: whether a tree, a value or a free list has the page
  std::map<std::string, lmdb::Tree, std::less<>> tables_;
  std::string format_;
};

}  // namespace

absl::StatusOr<uint64_t> CheckFile(const std::string& path) {
  KVORUM_ASSIGN_OR_RETURN(const uint64_t size, PosixEnv().FileSize(path));
  if (size == 0) return absl::DataLossError(fmt::format("{}: empty file", path));
  const int fd = ::open(path.c_str(), O_RDONLY | O_CLOEXEC);
  if (const int error = errno; fd < 0) return OfFailedRead(error, LmdbError(error, "open", path));
  const absl::Cleanup close = [fd] { ::close(fd); };
  return FileCheck(path, fd, size).Run();
}

}  // namespace kvorum::backend
