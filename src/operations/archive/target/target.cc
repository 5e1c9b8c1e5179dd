#include "operations/archive/target/target.h"

#include <algorithm>
#include <filesystem>
#include <utility>

#include "absl/strings/match.h"
#include "absl/strings/str_split.h"
#include "base/piped_input.h"
#include "base/random.h"
#include "base/status.h"
#include "fmt/format.h"

namespace kvorum::archive {
namespace {

constexpr absl::string_view kS3 = "s3://";
constexpr absl::string_view kFile = "file://";

/// ".." is kept, because the component before it may be a symbolic link.
absl::StatusOr<Location> DirectoryOf(const std::string& text) {
  std::error_code error;
  std::filesystem::path path;
  for (const std::filesystem::path& part : std::filesystem::absolute(text, error)) {
    if (!part.empty() && part != ".") path /= part;
  }
  if (error)
    return absl::InvalidArgumentError(fmt::format("\"{}\" is not a valid path: {}", text, error.message()));
  return Location{.path = path};
}

/// Two slashes in a row stay, because they are part of an object's name.
absl::StatusOr<Location> BucketOf(const std::string& text) {
  const std::vector<std::string> parts = absl::StrSplit(text.substr(kS3.size()), '/');
  Location location{.bucket = parts.front()};
  if (location.bucket.empty())
    return absl::InvalidArgumentError(fmt::format("\"{}\" has no bucket name", text));
  for (size_t i = 1; i < parts.size(); ++i) {
    if (parts[i] == "..")
      return absl::InvalidArgumentError(fmt::format("\"{}\": the prefix must not contain \"..\"", text));
    if (parts[i] != ".") location.path += parts[i] + "/";
  }
  while (location.path.ends_with("//") || location.path == "/") location.path.pop_back();
  return location;
}

}  // namespace

absl::StatusOr<Location> ParseLocation(const std::string& text) {
  if (absl::StartsWithIgnoreCase(text, kS3)) return BucketOf(text);
  if (absl::StartsWithIgnoreCase(text, kFile)) return DirectoryOf(text.substr(kFile.size()));
  // "s3:/bucket" is a typing error, not a directory.
  const size_t colon = std::min(text.find_first_of(":/"), text.size());
  if (text.empty() || text.contains("://") || text.substr(colon, 2) == ":/")
    return absl::InvalidArgumentError(
        fmt::format("\"{}\" is neither a directory nor s3://BUCKET/PREFIX", text));
  return DirectoryOf(text);
}

absl::StatusOr<std::unique_ptr<Target>> OpenTarget(const std::string& location, const std::string& key_file,
                                                   Env* env) {
  KVORUM_ASSIGN_OR_RETURN(const Location parsed, ParseLocation(location));
  std::unique_ptr<Target> target =
      parsed.bucket.empty()
          ? NewTimeoutTarget(NewDirectoryTarget(parsed.path, env, SystemEntropy()), std::chrono::minutes(5))
          : NewBucketTarget(parsed, env);
  return key_file.empty() ? std::move(target)
                          : NewEncryptedTarget(std::move(target), Rereadable(key_file), env);
}

}  // namespace kvorum::archive
