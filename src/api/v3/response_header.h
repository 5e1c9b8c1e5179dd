#pragma once

#include <array>
#include <cstdint>
#include <cstring>
#include <string>

#include "base/ids.h"
#include "base/wire.h"

namespace kvorum::api_v3 {

/// Writes field 1 of every response: an etcdserverpb.ResponseHeader with this member's ids. Immutable.
class ResponseHeader {
 public:
  ResponseHeader(ClusterId cluster, MemberId member) {
    ids_size_ = static_cast<uint8_t>(PutField(PutField(ids_.data(), 1, cluster.value()), 2, member.value()) -
                                     ids_.data());
  }
  /// The same with `leader_id`, which etcd has from 3.8 on. Our proto/ does not, so that JSON stays that
  /// of 3.7.
  ResponseHeader With(MemberId leader) const {
    ResponseHeader header = *this;
    header.leader_ = leader.value();
    return header;
  }

  /// With the tag and length of field 1.
  size_t Size(int64_t revision, uint64_t term) const { return 2 + BodySize(revision, term); }

  /// Writes Size() bytes at `out` and returns the byte after them.
  char* Put(char* out, int64_t revision, uint64_t term) const {
    *out++ = static_cast<char>(wire::Tag(1, wire::Type::kLength));
    *out++ = static_cast<char>(BodySize(revision, term));
    std::memcpy(out, ids_.data(), ids_size_);
    return PutField(PutField(PutField(out + ids_size_, 3, static_cast<uint64_t>(revision)), 4, term), 5,
                    leader_);
  }

  void Append(std::string& out, int64_t revision, uint64_t term) const {
    char buffer[kMaxSize];
    out.append(buffer, Put(buffer, revision, term) - buffer);
  }

  /// Five varints of at most 10 bytes with tags of one: the length always fits one byte.
  static constexpr size_t kMaxSize = 2 + 5 * (1 + wire::kMaxVarintBytes);

 private:
  static size_t FieldSize(uint64_t value) { return value == 0 ? 0 : 1 + wire::VarintSize(value); }
  static char* PutField(char* out, uint32_t field, uint64_t value) {
    if (value == 0) return out;
    *out++ = static_cast<char>(wire::Tag(field, wire::Type::kVarint));
    return wire::PutVarint(out, value);
  }
  size_t BodySize(int64_t revision, uint64_t term) const {
    return ids_size_ + FieldSize(static_cast<uint64_t>(revision)) + FieldSize(term) + FieldSize(leader_);
  }

  std::array<char, 2 * (1 + wire::kMaxVarintBytes)> ids_{};  // fields 1 and 2, encoded
  uint8_t ids_size_ = 0;
  uint64_t leader_ = 0;
};

}  // namespace kvorum::api_v3
