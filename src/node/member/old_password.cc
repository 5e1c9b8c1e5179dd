#include "node/member/old_password.h"

#include "fmt/format.h"
#include "store/cluster/version.h"

namespace kvorum::member {

std::string PasswordForEtcd34(std::string_view cluster_version, const std::string* password,
                              uint64_t (*entropy)()) {
  constexpr cluster::Version kOld = {.major = 3, .minor = 4};
  const cluster::Version version = cluster::ParseVersion(cluster_version).value_or(cluster::Version());
  if (version > kOld) return "";
  if (version == kOld && password != nullptr) return *password;
  return fmt::format("{:016x}{:016x}", entropy(), entropy());
}

}  // namespace kvorum::member
