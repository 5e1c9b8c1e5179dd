#pragma once

#include <cstdint>
#include <string>
#include <string_view>

namespace kvorum::member {

/// The field `password` of an entry that adds a user or changes a password. Empty from etcd 3.5 on, which
/// uses `hashedPassword`. etcd 3.4 reads only this field, and would accept an empty password, so 3.4 gets
/// `password`. If `password` is null or the cluster version is undecided, returns a random password.
std::string PasswordForEtcd34(std::string_view cluster_version, const std::string* password,
                              uint64_t (*entropy)());

}  // namespace kvorum::member
