#pragma once

#include <cstdint>
#include <string>
#include <string_view>

namespace kvorum::member {

/// The field `password` of a log entry that adds a user or changes a password. Members from 3.5 on take the
/// field `hashedPassword`, and this one is empty for them. etcd 3.4 knows only this one, and would let
/// everybody in with an empty password. So it gets `password`; where that is null, or where it is not known
/// yet whether such a member is there, it gets one that nobody knows.
std::string PasswordForEtcd34(std::string_view cluster_version, const std::string* password,
                              uint64_t (*entropy)());

}  // namespace kvorum::member
