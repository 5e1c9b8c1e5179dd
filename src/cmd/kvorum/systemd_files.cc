#include "cmd/kvorum/systemd_files.h"

#include <fnmatch.h>

#include <algorithm>
#include <deque>
#include <filesystem>

#include "absl/strings/str_split.h"
#include "base/manual.h"
#include "base/status.h"
#include "fmt/format.h"

namespace kvorum::cmd {
namespace {

/// The search path for units, by decreasing precedence (systemd.unit(5)).
constexpr std::string_view kUnitFolders[] = {
    "/etc/systemd/system.control",   "/run/systemd/system.control",  "/run/systemd/transient",
    "/run/systemd/generator.early",  "/etc/systemd/system",          "/etc/systemd/system.attached",
    "/run/systemd/system",           "/run/systemd/system.attached", "/run/systemd/generator",
    "/usr/local/lib/systemd/system", "/lib/systemd/system",          "/usr/lib/systemd/system",
    "/run/systemd/generator.late"};
/// As in Linux.
constexpr int kMaxLinks = 40;

/// "etcd@" for "etcd@a"; otherwise the name itself.
std::string TemplateOf(const std::string& name) {
  const size_t at = name.find('@');
  return at == std::string::npos ? name : name.substr(0, at + 1);
}

/// Appends the names whose drop-ins apply, by decreasing precedence: "a-b@c", "a-b@", "a-", "a-@c", "a-@".
void AppendDropInNames(const std::string& name, std::vector<std::string>& names) {
  names.push_back(name);
  const bool is_instance = TemplateOf(name) != name;
  if (is_instance) AppendDropInNames(TemplateOf(name), names);
  const std::string prefix = name.substr(0, name.find('@'));
  const size_t dash = prefix.substr(0, prefix.size() - 1).rfind('-');
  if (dash != std::string::npos && dash > 0)
    AppendDropInNames(prefix.substr(0, dash + 1) + (is_instance ? name.substr(prefix.size()) : ""), names);
}

}  // namespace

std::string SystemFiles::Resolve(const std::string& path) const {
  std::deque<std::string> rest = absl::StrSplit(path, '/', absl::SkipEmpty());
  std::filesystem::path resolved = "/";
  for (int links = 0; !rest.empty();) {
    const std::filesystem::path next = (resolved / rest.front()).lexically_normal();
    rest.pop_front();
    std::error_code not_a_link;
    const std::string target = std::filesystem::read_symlink(root_ + next.string(), not_a_link);
    if (not_a_link || ++links > kMaxLinks) {
      resolved = next;
      continue;
    }
    if (target.starts_with('/')) resolved = "/";
    const std::vector<std::string> parts = absl::StrSplit(target, '/', absl::SkipEmpty());
    rest.insert(rest.begin(), parts.begin(), parts.end());
  }
  return resolved;
}

absl::StatusOr<bool> SystemFiles::Exists(const std::string& path) const {
  const std::string resolved = Resolve(path);
  return resolved == "/dev/null" ? true : env_.Exists(root_ + resolved);
}

absl::StatusOr<std::string> SystemFiles::Read(const std::string& path) const {
  const std::string resolved = Resolve(path);
  return resolved == "/dev/null" ? std::string() : env_.ReadFile(root_ + resolved);
}

absl::StatusOr<std::vector<std::string>> SystemFiles::Match(const std::string& pattern) const {
  std::vector<std::string> paths = {""};
  const std::vector<std::string> parts = absl::StrSplit(pattern, '/', absl::SkipEmpty());
  for (const std::string& part : parts) {
    std::vector<std::string> longer;
    for (const std::string& folder : paths) {
      std::error_code error;
      const std::string resolved = root_ + Resolve(folder);
      if (!std::filesystem::is_directory(resolved, error)) continue;
      std::vector<std::string> names = {part};
      if (part.find_first_of("*?[\\") != std::string::npos) {
        KVORUM_ASSIGN_OR_RETURN(names, env_.ListDirectory(resolved));
      }
      for (const std::string& name : names) {
        if (fnmatch(part.c_str(), name.c_str(), FNM_PERIOD) != 0) continue;
        KVORUM_ASSIGN_OR_RETURN(const bool exists, Exists(fmt::format("{}/{}", folder, name)));
        if (exists) longer.push_back(fmt::format("{}/{}", folder, name));
      }
    }
    paths = std::move(longer);
  }
  std::ranges::sort(paths);
  return paths;
}

absl::StatusOr<std::vector<std::string>> SystemFiles::FindDropIns(const std::string& name) const {
  std::vector<std::string> names;
  AppendDropInNames(name, names);
  std::vector<std::string> folders;
  for (const std::string_view folder : kUnitFolders) {
    for (const std::string& unit : names) folders.push_back(fmt::format("{}/{}.service.d", folder, unit));
  }
  for (const std::string_view folder : kUnitFolders) folders.push_back(fmt::format("{}/service.d", folder));
  // The file names decide the order. For equal names, the earlier folder wins.
  std::map<std::string, std::string> by_name;
  for (const std::string& folder : folders) {
    KVORUM_ASSIGN_OR_RETURN(const bool exists, Exists(folder));
    if (!exists) continue;
    KVORUM_ASSIGN_OR_RETURN(const auto files, env_.ListDirectory(root_ + Resolve(folder)));
    for (const std::string& file : files) {
      if (file.ends_with(".conf") && !file.starts_with('.'))
        by_name.emplace(file, fmt::format("{}/{}", folder, file));
    }
  }
  std::vector<std::string> paths;
  paths.reserve(by_name.size());
  for (const auto& [file, path] : by_name) paths.push_back(path);
  return paths;
}

absl::StatusOr<LoadedUnit> SystemFiles::FindUnit(const std::string& name) const {
  for (const std::string& unit : {name, TemplateOf(name)}) {
    for (const std::string_view folder : kUnitFolders) {
      const std::string path = fmt::format("{}/{}.service", folder, unit);
      KVORUM_ASSIGN_OR_RETURN(const bool exists, Exists(path));
      if (!exists) continue;
      const std::filesystem::path target = Resolve(path);
      if (target != "/dev/null" && target.stem() != unit && target.stem() != TemplateOf(name)) {
        return absl::InvalidArgumentError(
            fmt::format("{} is a link to {}: name that service with --service", path, target.string()));
      }
      KVORUM_ASSIGN_OR_RETURN(auto drop_ins, FindDropIns(name));
      return LoadedUnit{.name = name, .unit_path = path, .drop_in_paths = std::move(drop_ins)};
    }
  }
  return absl::NotFoundError(
      fmt::format("there is no service {} in systemd. Name the service with --service, or see "
                  "{} for machines without systemd",
                  name, InManual("Migration", "guide/migration.md")));
}

}  // namespace kvorum::cmd
