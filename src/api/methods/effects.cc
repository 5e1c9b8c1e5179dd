#include "api/methods/effects.h"

#include <vector>

#include "base/wire.h"
#include "proto/console.pb.h"
#include "proto/rpc.pb.h"

namespace kvorum::api_methods {
namespace {

using etcdserverpb::RequestOp;
using etcdserverpb::TxnRequest;

bool ParseRequest(std::string_view encoded, google::protobuf::MessageLite& request) {
  return request.ParseFromArray(encoded.data(), static_cast<int>(encoded.size()));
}

/// Appends the operation's nested transaction, if any, to `nested`, without checking that transaction.
bool OperationOnlyReads(std::string_view operation, std::vector<std::string_view>& nested) {
  wire::Reader reader(operation);
  for (wire::Field field; reader.Next(&field);) {
    if (field.number == RequestOp::kRequestTxnFieldNumber) {
      nested.push_back(field.bytes);
    } else if (field.number != RequestOp::kRequestRangeFieldNumber) {
      return false;
    }
  }
  return reader.ok();
}

}  // namespace

// Reads the wire format, because parsing would copy every value. A loop replaces recursion, because the
// caller chooses the depth.
bool TxnOnlyReads(std::string_view request) {
  std::vector<std::string_view> unchecked = {request};
  while (!unchecked.empty()) {
    wire::Reader reader(unchecked.back());
    unchecked.pop_back();
    for (wire::Field field; reader.Next(&field);) {
      const bool is_operation =
          field.number == TxnRequest::kSuccessFieldNumber || field.number == TxnRequest::kFailureFieldNumber;
      if (is_operation && !OperationOnlyReads(field.bytes, unchecked)) return false;
    }
    if (!reader.ok()) return false;
  }
  return true;
}

bool AlarmOnlyReads(std::string_view request) {
  etcdserverpb::AlarmRequest alarm;
  return ParseRequest(request, alarm) && alarm.action() == etcdserverpb::AlarmRequest::GET;
}

bool DowngradeOnlyReads(std::string_view request) {
  etcdserverpb::DowngradeRequest downgrade;
  return ParseRequest(request, downgrade) && downgrade.action() == etcdserverpb::DowngradeRequest::VALIDATE;
}

bool SettingsOnlyReads(std::string_view request) {
  kvorumpb::SettingsRequest settings;
  return ParseRequest(request, settings) && settings.name().empty();
}

bool QuotasOnlyReads(std::string_view request) {
  kvorumpb::QuotasRequest quotas;
  return ParseRequest(request, quotas) && quotas.pattern().empty();
}

}  // namespace kvorum::api_methods
