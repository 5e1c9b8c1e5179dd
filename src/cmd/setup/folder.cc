#include "cmd/setup/folder.h"

#include <algorithm>

#include "base/status.h"
#include "fmt/format.h"

namespace kvorum::setup {

absl::Status Folder::Lock() {
  KVORUM_RETURN_IF_ERROR(env_.CreateDirectories(path_));
  absl::StatusOr<std::unique_ptr<FileLock>> lock = env_.LockFile(PathOf(".lock"));
  if (absl::IsUnavailable(lock.status()))
    return absl::UnavailableError(fmt::format("another `kvorumutl setup` is using {}", path_));
  KVORUM_ASSIGN_OR_RETURN(lock_, std::move(lock));
  return absl::OkStatus();
}

absl::StatusOr<std::optional<std::string>> Folder::Find(std::string_view name) const {
  absl::StatusOr<std::string> content = Read(name);
  if (content.ok()) return std::optional(*std::move(content));
  if (!absl::IsNotFound(content.status())) return content.status();
  // A symbolic link to a volume that is not mounted must not be replaced.
  const std::string path = PathOf(name);
  const auto siblings = env_.ListDirectory(ParentDirectory(path));
  if (siblings.ok() && std::ranges::contains(*siblings, path.substr(path.rfind('/') + 1)))
    return content.status();
  return std::optional<std::string>();
}

absl::StatusOr<std::vector<std::string>> Folder::List(std::string_view subfolder) const {
  absl::StatusOr<std::vector<std::string>> names =
      env_.ListDirectory(subfolder.empty() ? path_ : PathOf(subfolder));
  if (absl::IsNotFound(names.status())) return std::vector<std::string>();
  if (names.ok()) std::erase_if(*names, [](const std::string& name) { return name.starts_with('.'); });
  return names;
}

absl::Status Folder::Write(std::string_view name, std::string_view content, Access access) const {
  const std::string path = PathOf(name);
  const std::string parent = ParentDirectory(path);
  const std::string unfinished = parent + "/.unfinished";
  KVORUM_RETURN_IF_ERROR(env_.CreateDirectories(parent));
  // A file from an interrupted run could have a wider mode.
  if (const absl::Status removed = env_.RemoveFile(unfinished); !removed.ok() && !absl::IsNotFound(removed))
    return removed;
  KVORUM_ASSIGN_OR_RETURN(
      const auto file, env_.OpenForWriting(unfinished, Env::Create::kMustBeNew, static_cast<mode_t>(access)));
  KVORUM_RETURN_IF_ERROR(file->Append(content));
  KVORUM_RETURN_IF_ERROR(file->Sync());
  KVORUM_RETURN_IF_ERROR(file->Close());
  KVORUM_RETURN_IF_ERROR(env_.Rename(unfinished, path));
  return env_.SyncDirectory(parent);
}

absl::Status Folder::WriteIfMissing(std::string_view name, std::string_view content, Access access) const {
  KVORUM_ASSIGN_OR_RETURN(const std::optional<std::string> present, Find(name));
  return present ? absl::OkStatus() : Write(name, content, access);
}

absl::Status Folder::Remove(std::string_view name) const {
  const absl::Status removed = env_.RemoveFile(PathOf(name));
  return absl::IsNotFound(removed) ? absl::OkStatus() : removed;
}

}  // namespace kvorum::setup
