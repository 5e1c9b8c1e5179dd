#pragma once

#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "absl/status/statusor.h"
#include "base/env.h"

namespace kvorum::setup {

// The names in the folder. A certificate and its key are STEM.pem and STEM.key.
inline constexpr std::string_view kCaFile = "ca.pem";
inline constexpr std::string_view kCaKeyFile = "ca.key";
inline constexpr std::string_view kJoinSecretFile = "join.secret";
inline constexpr std::string_view kPasswordFile = "root.password";
/// A random ID, by which a script recognizes the machines that were set up from this folder.
inline constexpr std::string_view kIdFile = "setup.id";
inline constexpr std::string_view kConfigFile = "kvorum.yaml";
inline constexpr std::string_view kCredentialsFile = "archive.env";
inline constexpr std::string_view kPrometheusFile = "prometheus/prometheus.yml";
inline constexpr std::string_view kCrlFile = "crl.pem";
/// Further names for the machines' certificates, one on each line.
inline constexpr std::string_view kExtraNamesFile = "extra-names";
/// Has every certificate that was issued, as STEM/SERIAL.pem.
inline constexpr std::string_view kIssuedFolder = "issued";
inline constexpr std::string_view kRootStem = "root";
inline constexpr std::string_view kMachinesFolder = "machines";
inline constexpr std::string_view kClientsFolder = "clients";
inline constexpr std::string_view kArchiveKeysFile = "archive.keys";
/// The members get these files if the administrator has put them into the folder.
inline constexpr std::string_view kOptionalFiles[] = {kCredentialsFile, kArchiveKeysFile, kCrlFile};

/// The folder of --out. Names are relative to the folder.
class Folder {
 public:
  enum class Access : mode_t { kPrivate = 0600, kPublic = 0644 };

  /// Borrows `env`.
  Folder(Env* env, std::string path) : env_(*env), path_(std::move(path)) {}

  /// Creates the folder if necessary, and excludes other runs until this object is destroyed.
  absl::Status Lock();

  /// Returns nullopt if the file does not exist.
  absl::StatusOr<std::optional<std::string>> Find(std::string_view name) const;
  absl::StatusOr<std::string> Read(std::string_view name) const { return env_.ReadFile(PathOf(name)); }
  /// Empty if the subfolder does not exist. Omits hidden files.
  absl::StatusOr<std::vector<std::string>> List(std::string_view subfolder) const;

  /// Replaces the file atomically and durably. REQUIRES, as for the next two: Lock has succeeded
  absl::Status Write(std::string_view name, std::string_view content, Access access) const;
  absl::Status WriteIfMissing(std::string_view name, std::string_view content, Access access) const;
  /// Succeeds if the file does not exist.
  absl::Status Remove(std::string_view name) const;

  std::string PathOf(std::string_view name) const { return path_ + "/" + std::string(name); }
  Env& env() const { return env_; }
  const std::string& path() const { return path_; }

 private:
  Env& env_;
  const std::string path_;
  std::unique_ptr<FileLock> lock_;
};

}  // namespace kvorum::setup
