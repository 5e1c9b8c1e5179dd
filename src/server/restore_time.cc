#include "server/restore_time.h"

#include <string>
#include <utility>

#include "absl/strings/numbers.h"
#include "absl/strings/str_split.h"
#include "base/clock.h"
#include "base/config/time_text.h"
#include "base/env.h"
#include "base/status.h"
#include "fmt/format.h"
#include "operations/bootstrap/bootstrap.h"

namespace kvorum::server {
namespace {

std::string PathOf(const config::Config& config) {
  return bootstrap::LayoutOf(config.data_dir, config.wal_dir).member_dir + "/restore-time";
}

absl::Status Save(const std::string& path, const std::string& content) {
  KVORUM_ASSIGN_OR_RETURN(const auto file, PosixEnv().OpenForWriting(path, Env::Create::kTruncate));
  KVORUM_RETURN_IF_ERROR(file->Append(content));
  KVORUM_RETURN_IF_ERROR(file->Sync());
  return PosixEnv().SyncDirectory(ParentDirectory(path));
}

}  // namespace

int64_t ResolveRestoreTime(const config::Config& config) {
  const std::string& text = config.restore_to;
  if (int64_t revision = 0; text.empty() || absl::SimpleAtoi(text, &revision)) return 0;
  const std::pair<std::string, std::string> saved =
      absl::StrSplit(PosixEnv().ReadFile(PathOf(config)).value_or(""), absl::MaxSplits(' ', 1));
  if (int64_t seconds = 0; saved.second == text && absl::SimpleAtoi(saved.first, &seconds)) return seconds;
  // The restore reports a malformed time, and a disk that takes no writes.
  const absl::StatusOr<WallTime> time = config::ParseTime(text, SystemClock().WallNow());
  if (!time.ok()) return 0;
  const int64_t seconds = time->time_since_epoch() / std::chrono::seconds(1);
  Save(PathOf(config), fmt::format("{} {}", seconds, text)).IgnoreError();
  return seconds;
}

void ForgetRestoreTime(const config::Config& config) { PosixEnv().RemoveFile(PathOf(config)).IgnoreError(); }

}  // namespace kvorum::server
