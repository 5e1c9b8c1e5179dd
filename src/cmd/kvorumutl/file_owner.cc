#include "cmd/kvorumutl/file_owner.h"

#include <linux/capability.h>
#include <sys/fsuid.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <unistd.h>

#include <array>

#include "operations/bootstrap/bootstrap.h"

namespace kvorum::utl {
namespace {

/// Returns whether the change has taken effect. Linux drops the capabilities for file access along with the
/// change, so they are raised again.
bool SetFileIds(uid_t user, gid_t group) {
  __user_cap_header_struct header{.version = _LINUX_CAPABILITY_VERSION_3, .pid = 0};
  std::array<__user_cap_data_struct, _LINUX_CAPABILITY_U32S_3> capabilities{};
  if (::syscall(SYS_capget, &header, capabilities.data()) != 0) return false;
  ::setfsgid(group);
  ::setfsuid(user);
  ::syscall(SYS_capset, &header, capabilities.data());
  return static_cast<uid_t>(::setfsuid(user)) == user;  // returns the previous ID, and no error
}

}  // namespace

FileOwner::FileOwner(const std::string& data_dir, Logger& logger) {
  struct stat owner{};
  const bool exists = ::stat(bootstrap::LayoutOf(data_dir, "").member_dir.c_str(), &owner) == 0 ||
                      ::stat(data_dir.c_str(), &owner) == 0;
  if (::geteuid() != 0 || !exists || owner.st_uid == 0) return;
  owner_ = {owner.st_uid, owner.st_gid};
  before_ = {::geteuid(), ::getegid()};
  if (SetFileIds(owner.st_uid, owner.st_gid)) return;
  KVORUM_LOG(logger, kWarn, "new files will belong to root; give them to the member's user with chown -R",
             {"data-dir", data_dir}, {"owner", static_cast<uint64_t>(owner.st_uid)});
}

void FileOwner::CheckAccess(const std::string& directory, Logger& logger) const {
  struct stat found{};
  if (!before_ || ::stat(directory.c_str(), &found) != 0) return;
  const mode_t needed = found.st_uid == owner_.first    ? S_IWUSR
                        : found.st_gid == owner_.second ? S_IWGRP
                                                        : S_IWOTH;
  if ((found.st_mode & needed) != 0) return;
  KVORUM_LOG(logger, kWarn,
             "the owner of the data directory cannot write to this directory; change its owner with chown",
             {"path", directory}, {"owner", static_cast<uint64_t>(owner_.first)});
}

FileOwner::~FileOwner() {
  if (before_) SetFileIds(before_->first, before_->second);
}

}  // namespace kvorum::utl
