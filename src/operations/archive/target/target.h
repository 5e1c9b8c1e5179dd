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

/// The storage of an archive: named objects, whose names may contain slashes. Calls block and are not
/// thread-safe. Errors name the location, and ConditionOf classifies them.
class Target {
 public:
  virtual ~Target() = default;

  struct Object {
    std::string name;
    uint64_t bytes = 0;
  };
  /// Returns all objects whose names begin with `prefix`, sorted by name, or an error; never a partial list.
  virtual absl::StatusOr<std::vector<Object>> List(const std::string& prefix) = 0;
  virtual absl::StatusOr<std::string> Read(const std::string& name) = 0;
  /// Creates or replaces an object atomically. On OK the object is durable; on an error it is unchanged.
  virtual absl::Status Write(const std::string& name, std::string_view content) = 0;
  virtual absl::Status Remove(const std::string& name) = 0;
  /// After `time`, calls that can be interrupted fail instead of waiting. Thread-safe.
  virtual void GiveUpAfter(std::chrono::nanoseconds /*time*/) {}
  /// The storage beneath the encryption, for objects from before the archive's first key.
  virtual Target& WithoutKeys() { return *this; }
};

/// The location of an archive, in normalized form.
struct Location {
  std::string bucket{};  ///< empty: a directory
  std::string path{};    ///< absolute for a directory; in a bucket, empty or with a trailing slash

  std::string Text() const { return bucket.empty() ? path : "s3://" + bucket + "/" + path; }
};
/// "s3://bucket/prefix", or a path, also as "file:///…". Errors: InvalidArgument.
absl::StatusOr<Location> ParseLocation(const std::string& text);

/// With a `key_file`, objects are encrypted. `env` must live as long as the process. Errors: those of
/// ParseLocation. The storage is not accessed before the first call, so its failure cannot keep a member from
/// starting.
absl::StatusOr<std::unique_ptr<Target>> OpenTarget(const std::string& location, const std::string& key_file,
                                                   Env* env);

/// `writer` becomes part of temporary file names, because several members may write the same object at once.
std::unique_ptr<Target> NewDirectoryTarget(std::string directory, Env* env, uint64_t writer = 0);
std::unique_ptr<Target> NewBucketTarget(const Location& location, Env* env);

/// Runs each call on its own thread, and abandons the call after `timeout`, because a network file system
/// can hang forever. Further calls fail while an abandoned call is still running.
std::unique_ptr<Target> NewTimeoutTarget(std::unique_ptr<Target> inner, std::chrono::nanoseconds timeout);

/// Encrypts each object and authenticates it together with its name (docs/internals/formats.md, "Archive").
/// The key file is read again for each object, so that keys can be rotated.
std::unique_ptr<Target> NewEncryptedTarget(std::unique_ptr<Target> inner, std::string key_file, Env* env);

}  // namespace kvorum::archive
