#pragma once

#include <chrono>
#include <cstdint>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "base/env.h"

namespace kvorum::archive {

/// Where an archive lies: objects by name, with slashes in them. Blocks; not thread-safe. Errors name the
/// place, and ConditionOf tells what they say of an object.
class Target {
 public:
  virtual ~Target() = default;

  struct Object {
    std::string name;
    uint64_t bytes = 0;
  };
  /// Every object whose name begins with `prefix`, by name, or an error: never some of them.
  virtual absl::StatusOr<std::vector<Object>> List(const std::string& prefix) = 0;
  virtual absl::StatusOr<std::string> Read(const std::string& name) = 0;
  /// The object is there as a whole and durable when this returns OK, or else as it was. Replaces one of that
  /// name.
  virtual absl::Status Write(const std::string& name, std::string_view content) = 0;
  virtual absl::Status Remove(const std::string& name) = 0;
  /// From then on calls fail instead of waiting, where they can be interrupted. Thread-safe.
  virtual void GiveUpAfter(std::chrono::nanoseconds /*time*/) {}
};

/// Where an archive is, however that was spelt.
struct Place {
  std::string bucket{};  ///< empty: a directory
  std::string path{};    ///< of a directory: absolute. In a bucket: empty, or with a slash at the end

  std::string Text() const { return bucket.empty() ? path : "s3://" + bucket + "/" + path; }
};
/// "s3://bucket/prefix", or a path, also as "file:///…". Errors: InvalidArgument.
absl::StatusOr<Place> ParsePlace(const std::string& text);

/// With a `key_file` its objects are encrypted. `env` lives as long as the process. Errors: those of
/// ParsePlace. Nothing else is looked at before the first call, so nothing else keeps a member from starting.
absl::StatusOr<std::unique_ptr<Target>> OpenTarget(const std::string& place, const std::string& key_file,
                                                   Env* env);

/// `writer` is in the names of unfinished files, for several members may write the same object at once.
std::unique_ptr<Target> NewDirectoryTarget(std::string directory, Env* env, uint64_t writer = 0);
std::unique_ptr<Target> NewBucketTarget(const Place& place, Env* env);

/// Makes each call on a thread of its own, and gives it up after `patience`: a file system over the network
/// can hang for good. Calls fail while such a one is left.
std::unique_ptr<Target> NewImpatientTarget(std::unique_ptr<Target> inner, std::chrono::nanoseconds patience);

/// Encrypts and authenticates each object with its name (docs/formats.md, "Archive"). The file is read again
/// for each, so that keys can be changed.
std::unique_ptr<Target> NewEncryptedTarget(std::unique_ptr<Target> inner, std::string key_file, Env* env);

}  // namespace kvorum::archive
