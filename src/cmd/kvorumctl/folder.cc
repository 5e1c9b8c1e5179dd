#include "cmd/kvorumctl/folder.h"

#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <climits>
#include <filesystem>
#include <set>
#include <tuple>
#include <vector>

#include "absl/cleanup/cleanup.h"
#include "absl/strings/str_split.h"
#include "base/env.h"
#include "base/human_bytes.h"
#include "base/random.h"
#include "base/status.h"
#include "cmd/cli/exit.h"
#include "cmd/cli/readable.h"
#include "fmt/format.h"

namespace kvorum::ctl {
namespace {

namespace fs = std::filesystem;

absl::Status FileError(const fs::path& path, std::string_view cause) {
  return cli::ExitWith(cli::kExitError, fmt::format("{}: {}", cli::ReadableKey(path.string()), cause));
}

class FolderReader {
 public:
  FolderReader(fs::path root, size_t max_file_bytes)
      : root_(std::move(root)), max_file_bytes_(max_file_bytes) {}

  /// Adds the file or folder at `path` under `name`.
  absl::Status Add(const fs::path& path, const std::string& name) {
    std::error_code error;
    const fs::path real = fs::is_symlink(path, error) ? fs::canonical(path, error) : path;
    const fs::file_status status = error ? fs::file_status() : fs::status(real, error);
    if (error) return FileError(path, error.message());
    if (std::ranges::mismatch(root_, real).in1 != root_.end())
      return FileError(path, "this link leads out of the folder");
    if (fs::is_directory(status)) return AddFolder(real, name.empty() ? "" : name + "/");
    if (!fs::is_regular_file(status)) return FileError(path, "this is neither a file nor a folder");
    const uintmax_t size = fs::file_size(real, error);
    if (size > max_file_bytes_)
      return FileError(path, fmt::format("the file is larger than a request ({}); see --max-request-bytes",
                                         HumanBytes(max_file_bytes_)));
    bytes_ += name.size() + size;
    if (bytes_ > kMaxFolderBytes) return FileError(root_, "the files exceed 512 MiB");
    KVORUM_ASSIGN_OR_RETURN(files[name], PosixEnv().ReadFile(real));
    return absl::OkStatus();
  }

  Files files;

 private:
  absl::Status AddFolder(const fs::path& folder, const std::string& prefix) {
    if (std::ranges::contains(parents_, folder)) return FileError(root_ / prefix, "this link forms a loop");
    parents_.push_back(folder);
    const absl::Cleanup leave = [this] { parents_.pop_back(); };
    // Kubernetes updates a mounted ConfigMap by replacing this link, so one version is read as a whole.
    if (std::error_code error; fs::is_symlink(folder / "..data", error))
      return Add(folder / "..data", prefix.substr(0, prefix.rfind('/')));
    KVORUM_ASSIGN_OR_RETURN(const std::vector<std::string> names, PosixEnv().ListDirectory(folder));
    for (const std::string& name : names) {
      if (!name.starts_with('.')) KVORUM_RETURN_IF_ERROR(Add(folder / name, prefix + name));
    }
    return absl::OkStatus();
  }

  const fs::path root_;
  const size_t max_file_bytes_;
  std::vector<fs::path> parents_;
  size_t bytes_ = 0;
};

/// The folders that the files need, parents first.
absl::StatusOr<std::set<std::string>> PlanFolders(const fs::path& root, const Files& files) {
  std::set<std::string> folders;
  std::error_code error;
  for (const auto& [name, content] : files) {
    for (size_t slash = name.find('/'); slash != std::string::npos; slash = name.find('/', slash + 1))
      folders.insert(name.substr(0, slash));
    const fs::file_status status = fs::symlink_status(root / name, error);
    if (fs::is_directory(status))
      return FileError(root / name, "a key needs a file here, but this is a folder: remove it");
    if (error == std::errc::filename_too_long) return FileError(root / name, error.message());
  }
  for (const std::string& name : folders) {
    if (files.contains(name))
      return FileError(root / name, "this is a key, and also the folder of other keys");
    const fs::file_status status = fs::symlink_status(root / name, error);
    if (fs::exists(status) && !fs::is_directory(status))
      return FileError(root / name, "keys need a folder here, but this is a file or a link: remove it");
  }
  return folders;
}

/// Keeps the permissions and, if allowed, the owner of an existing file.
absl::Status ReplaceFile(const fs::path& path, const std::string& content, const fs::file_status& existing) {
  constexpr mode_t kReadWrite = 0666;
  const fs::path part = path.parent_path() / fmt::format(".kvorumctl-{:x}", Random(SystemEntropy()).Next());
  const bool exists = fs::is_regular_file(existing);
  const mode_t mode = exists ? static_cast<mode_t>(existing.permissions() & fs::perms::all) : kReadWrite;
  KVORUM_ASSIGN_OR_RETURN(const auto file, PosixEnv().OpenForWriting(part, Env::Create::kMustBeNew, mode));
  absl::Cleanup remove = [&part] { PosixEnv().RemoveFile(part).IgnoreError(); };
  KVORUM_RETURN_IF_ERROR(file->Append(content));
  KVORUM_RETURN_IF_ERROR(file->Close());
  if (struct stat old{}; exists && stat(path.c_str(), &old) == 0) {
    std::ignore =
        chown(part.c_str(), old.st_uid, old.st_gid) == 0 || chown(part.c_str(), geteuid(), old.st_gid) == 0;
    chmod(part.c_str(), mode);  // despite the umask
  }
  KVORUM_RETURN_IF_ERROR(PosixEnv().Rename(part, path));
  std::move(remove).Cancel();
  return absl::OkStatus();
}

}  // namespace

bool IsHiddenPath(std::string_view path) { return path.starts_with('.') || path.contains("/."); }

absl::StatusOr<Files> ReadFolder(const std::string& folder, size_t max_file_bytes) {
  std::error_code error;
  const fs::path root = fs::canonical(folder, error);
  if (error) return FileError(folder, error.message());
  FolderReader reader(root, max_file_bytes);
  KVORUM_RETURN_IF_ERROR(reader.Add(root, ""));
  return std::move(reader.files);
}

std::string_view WhyNoFileName(std::string_view path) {
  if (path.starts_with('/')) return "the rest after the prefix begins with a slash";
  if (path.contains('\0')) return "the name contains a zero byte";
  for (const auto segment : absl::StrSplit(std::string(path), '/')) {
    if (segment.empty()) return "a part of the name is empty";
    if (segment == "." || segment == "..") return "a part of the name is . or ..";
    if (segment.size() > NAME_MAX) return "a part of the name is longer than 255 bytes";
  }
  return "";
}

absl::StatusOr<int64_t> WriteFolder(const std::string& folder, const Files& files) {
  const fs::path root(folder);
  KVORUM_ASSIGN_OR_RETURN(const std::set<std::string> folders, PlanFolders(root, files));
  std::error_code error;
  if (fs::create_directories(root, error); error) return FileError(root, error.message());
  for (const std::string& name : folders) {
    if (fs::create_directory(root / name, error); error) return FileError(root / name, error.message());
  }
  int64_t written = 0;
  for (const auto& [name, content] : files) {
    const fs::path path = root / name;
    const fs::file_status existing = fs::symlink_status(path, error);
    if (fs::is_regular_file(existing) && fs::file_size(path, error) == content.size()) {
      const absl::StatusOr<std::string> stored = PosixEnv().ReadFile(path);
      if (stored.ok() && *stored == content) continue;
    }
    KVORUM_RETURN_IF_ERROR(ReplaceFile(path, content, existing));
    ++written;
  }
  return written;
}

}  // namespace kvorum::ctl
