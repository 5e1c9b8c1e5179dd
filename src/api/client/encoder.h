#pragma once

#include <string>
#include <string_view>
#include <utility>

#include "kvorum/client.h"
#include "proto/rpc.pb.h"

namespace kvorum {

/// Converts between the library's types and etcd's messages. Adds the client's prefix to the keys of
/// requests, and removes the prefix in responses.
class Encoder {
 public:
  explicit Encoder(std::string prefix) : prefix_(std::move(prefix)) {}

  etcdserverpb::RangeRequest Range(const KeyRange& keys, const GetOptions& options) const;
  etcdserverpb::PutRequest Put(std::string_view key, std::string value, const PutOptions& options) const;
  etcdserverpb::DeleteRangeRequest Delete(const KeyRange& keys, const DeleteOptions& options) const;
  etcdserverpb::TxnRequest Txn(const TxnSpec& txn) const;
  etcdserverpb::WatchCreateRequest Watch(const KeyRange& keys, const WatchOptions& options) const;

  GetResult Decode(etcdserverpb::RangeResponse& response) const;
  PutResult Decode(etcdserverpb::PutResponse& response) const;
  DeleteResult Decode(etcdserverpb::DeleteRangeResponse& response) const;
  TxnResult Decode(etcdserverpb::TxnResponse& response) const;
  Event Decode(mvccpb::Event& event) const;
  KeyValue Decode(mvccpb::KeyValue& pair) const;
  std::string Key(std::string_view key) const { return prefix_ + std::string(key); }
  bool HasPrefix(std::string_view key) const { return key.starts_with(prefix_); }
  std::string StripPrefix(std::string_view key) const { return std::string(key.substr(prefix_.size())); }

 private:
  /// Sets `key` and `range_end` of a request.
  template <typename Request>
  void SetRange(const KeyRange& keys, Request* request) const;
  void Set(const Condition& condition, etcdserverpb::Compare* compare) const;
  void Set(const Op& op, etcdserverpb::RequestOp* request) const;

  const std::string prefix_;
};

}  // namespace kvorum
