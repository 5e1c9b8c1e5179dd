#include <algorithm>
#include <set>
#include <utility>

#include "base/status.h"
#include "fmt/format.h"
#include "operations/archive/format/catalog.h"
#include "operations/archive/target/target.h"

namespace kvorum::archive {
namespace {

/// Objects are files under one directory.
class DirectoryTarget final : public Target {
 public:
  DirectoryTarget(std::string directory, Env* env, uint64_t writer)
      : directory_(std::move(directory)), env_(*env), writer_(writer) {}

  absl::StatusOr<std::vector<Object>> List(const std::string& prefix) override {
    std::vector<Object> objects;
    const size_t slash = prefix.rfind('/');
    KVORUM_RETURN_IF_ERROR(
        Walk(slash == std::string::npos ? "" : prefix.substr(0, slash + 1), prefix, &objects));
    std::ranges::sort(objects, {}, &Object::name);
    return objects;
  }

  absl::StatusOr<std::string> Read(const std::string& name) override {
    absl::StatusOr<std::string> content = env_.ReadFile(PathOf(name));
    if (content.ok() && name.ends_with("/head")) heads_.insert(name);
    return content;
  }

  absl::Status Write(const std::string& name, std::string_view content) override {
    KVORUM_RETURN_IF_ERROR(CheckStillMounted(name));
    const std::string path = PathOf(name);
    const std::string unfinished = fmt::format("{}.{:x}{}", path, writer_, kUnfinishedSuffix);
    const std::string folder = ParentDirectory(path);
    KVORUM_RETURN_IF_ERROR(env_.CreateDirectories(folder));
    absl::Status written = WriteFile(unfinished, content);
    if (written.ok()) written = env_.Rename(unfinished, path);
    if (!written.ok()) {
      env_.RemoveFile(unfinished).IgnoreError();
      return written;
    }
    KVORUM_RETURN_IF_ERROR(env_.SyncDirectory(folder));
    if (name.ends_with("/head")) heads_.insert(name);
    return CheckStillMounted(name);
  }

  absl::Status Remove(const std::string& name) override {
    heads_.erase(name);
    absl::Status removed = env_.RemoveFile(PathOf(name));
    if (!removed.ok() && !absl::IsNotFound(removed)) return removed;
    // The folder of a base backup is removed with its last object.
    const std::string folder = ParentDirectory(PathOf(name));
    if (!ParentDirectory(folder).ends_with("/base")) return absl::OkStatus();
    const absl::StatusOr<std::vector<std::string>> left = env_.ListDirectory(folder);
    return left.ok() && left->empty() ? env_.RemoveTree(folder) : absl::OkStatus();
  }

 private:
  std::string PathOf(const std::string& name) const { return directory_ + "/" + name; }

  /// Fails once if the head of the object's timeline has disappeared, so that the writer lists the archive
  /// again. An object that went into an empty mount point would be missing from the archive.
  absl::Status CheckStillMounted(const std::string& name) {
    const size_t folder_end = std::min({name.find("/log/"), name.find("/base/"), name.rfind('/')});
    const auto head = heads_.find(name.substr(0, folder_end) + "/head");
    if (head == heads_.end()) return absl::OkStatus();
    absl::Status found = env_.FileSize(PathOf(*head)).status();
    if (absl::IsNotFound(found)) heads_.erase(head);
    return found;
  }

  absl::Status WriteFile(const std::string& path, std::string_view content) {
    KVORUM_ASSIGN_OR_RETURN(const auto file, env_.OpenForWriting(path, Env::Create::kTruncate));
    KVORUM_RETURN_IF_ERROR(file->Append(content));
    KVORUM_RETURN_IF_ERROR(file->Sync());
    return file->Close();
  }

  /// `folder` is "" or ends with a slash.
  absl::Status Walk(const std::string& folder, const std::string& prefix, std::vector<Object>* objects) {
    const absl::StatusOr<std::vector<std::string>> names = env_.ListDirectory(PathOf(folder));
    if (absl::IsNotFound(names.status())) return absl::OkStatus();
    if (!names.ok()) return names.status();
    for (const std::string& name : *names) {
      const std::string whole = folder + name;
      const std::string_view common = std::string_view(whole).substr(0, prefix.size());
      if (!prefix.starts_with(common)) continue;
      // Recognize folders by name, so that a folder that cannot be opened is not mistaken for a file.
      if (IsFolder(whole)) {
        KVORUM_RETURN_IF_ERROR(Walk(whole + "/", prefix, objects));
      } else if (whole.starts_with(prefix)) {
        const absl::StatusOr<uint64_t> bytes = env_.FileSize(PathOf(whole));
        if (absl::IsNotFound(bytes.status())) continue;
        KVORUM_RETURN_IF_ERROR(bytes.status());
        objects->push_back({.name = whole, .bytes = *bytes});
      }
    }
    return absl::OkStatus();
  }

  const std::string directory_;
  Env& env_;
  const uint64_t writer_;
  std::set<std::string> heads_;  ///< the head objects that were read or written
};

}  // namespace

std::unique_ptr<Target> NewDirectoryTarget(std::string directory, Env* env, uint64_t writer) {
  return std::make_unique<DirectoryTarget>(std::move(directory), env, writer);
}

}  // namespace kvorum::archive
