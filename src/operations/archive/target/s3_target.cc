#include <algorithm>
#include <cstdlib>
#include <utility>

#include "base/status.h"
#include "net/s3/bucket.h"
#include "operations/archive/target/target.h"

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
    for (const s3::Object& object : listed)
      objects.push_back({.name = object.key.substr(prefix_.size()), .bytes = object.bytes});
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

}  // namespace

std::unique_ptr<Target> NewBucketTarget(const Location& location, Env* env) {
  return std::make_unique<S3Target>(
      std::make_unique<s3::Bucket>(location.bucket, s3::Settings(&Variable, env)), location.path);
}

}  // namespace kvorum::archive
