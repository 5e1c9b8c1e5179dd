#include <algorithm>
#include <cstdlib>
#include <utility>

#include "archive/target.h"
#include "base/status.h"
#include "fmt/format.h"
#include "s3/bucket.h"

namespace kvorum::archive {
namespace {

class S3Target final : public Target {
 public:
  S3Target(std::unique_ptr<s3::Bucket> bucket, std::string prefix)
      : bucket_(std::move(bucket)), prefix_(std::move(prefix)) {}

  absl::StatusOr<std::vector<Object>> List(const std::string& prefix) override {
    KVORUM_ASSIGN_OR_RETURN(const std::vector<s3::Object> listed, bucket_->List(prefix_ + prefix));
    std::vector<Object> objects;
    objects.reserve(listed.size());
    for (const s3::Object& one : listed)
      objects.push_back({.name = one.key.substr(prefix_.size()), .bytes = one.bytes});
    std::ranges::sort(objects, {}, &Object::name);
    return objects;
  }
  absl::StatusOr<std::string> Read(const std::string& name) override { return bucket_->Get(prefix_ + name); }
  absl::Status Write(const std::string& name, std::string_view content) override {
    return bucket_->Put(prefix_ + name, content);
  }
  absl::Status Remove(const std::string& name) override { return bucket_->Delete(prefix_ + name); }
  void GiveUpAfter(std::chrono::nanoseconds time) override { bucket_->GiveUpAfter(time); }

 private:
  const std::unique_ptr<s3::Bucket> bucket_;
  const std::string prefix_;  ///< empty, or ends with a slash
};

std::string Variable(const char* name) {
  const char* const value = std::getenv(name);
  return value == nullptr ? "" : value;
}

std::unique_ptr<Target> OpenDirectory(std::string directory, Env* env) {
  return NewImpatientTarget(NewDirectoryTarget(std::move(directory), env), std::chrono::minutes(5));
}

absl::StatusOr<std::unique_ptr<Target>> OpenPlace(const std::string& place, Env* env) {
  constexpr std::string_view kS3 = "s3://";
  constexpr std::string_view kFile = "file://";
  if (place.starts_with(kFile)) return OpenDirectory(place.substr(kFile.size()), env);
  if (!place.starts_with(kS3)) {
    // "s3:/bucket" is a typing error, not a directory.
    const size_t colon = place.find_first_of(":/");
    if (place.empty() || place.find("://") != std::string::npos ||
        place.substr(std::min(colon, place.size()), 2) == ":/") {
      return absl::InvalidArgumentError(
          fmt::format("\"{}\" is neither a directory nor s3://BUCKET/PREFIX", place));
    }
    return OpenDirectory(place, env);
  }
  const std::string rest = place.substr(kS3.size());
  const size_t slash = std::min(rest.find('/'), rest.size());
  std::string prefix = slash < rest.size() ? rest.substr(slash + 1) : "";
  while (prefix.ends_with('/')) prefix.pop_back();
  if (!prefix.empty()) prefix += '/';
  if (slash == 0) return absl::InvalidArgumentError(fmt::format("\"{}\" names no bucket", place));
  KVORUM_ASSIGN_OR_RETURN(auto bucket, s3::Bucket::Open(rest.substr(0, slash), s3::Settings(&Variable, env)));
  return std::make_unique<S3Target>(std::move(bucket), std::move(prefix));
}

}  // namespace

absl::StatusOr<std::unique_ptr<Target>> OpenTarget(const std::string& place, const std::string& key_file,
                                                   Env* env) {
  KVORUM_ASSIGN_OR_RETURN(std::unique_ptr<Target> target, OpenPlace(place, env));
  if (key_file.empty()) return target;
  return NewEncryptedTarget(std::move(target), key_file, env);
}

}  // namespace kvorum::archive
