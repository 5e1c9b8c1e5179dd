#include "api/client/encoder.h"

#include "base/prefix.h"

namespace kvorum {
namespace {

using etcdserverpb::Compare;
using etcdserverpb::RangeRequest;

const std::string kOpenEnd(1, '\0');

RangeRequest::SortTarget TargetOf(SortBy sort_by) {
  switch (sort_by) {
    case SortBy::kKey:
      return RangeRequest::KEY;
    case SortBy::kVersion:
      return RangeRequest::VERSION;
    case SortBy::kCreateRevision:
      return RangeRequest::CREATE;
    case SortBy::kModRevision:
      return RangeRequest::MOD;
    case SortBy::kValue:
      return RangeRequest::VALUE;
  }
  return RangeRequest::KEY;
}

}  // namespace

KeyRange KeyRange::Prefix(std::string prefix) {
  if (prefix.empty()) return {kOpenEnd, kOpenEnd};
  std::string end = PrefixEnd(prefix);
  return {std::move(prefix), std::move(end)};
}
KeyRange KeyRange::Between(std::string begin, std::string end) { return {std::move(begin), std::move(end)}; }
KeyRange KeyRange::From(std::string begin) {
  if (begin.empty()) return All();
  return {std::move(begin), kOpenEnd};
}

Op Op::Get(KeyRange keys, GetOptions options) { return Op(GetOp{std::move(keys), options}); }
Op Op::Put(std::string key, std::string value, PutOptions options) {
  return Op(PutOp{std::move(key), std::move(value), options});
}
Op Op::Delete(KeyRange keys, DeleteOptions options) { return Op(DeleteOp{std::move(keys), options}); }
Op Op::Txn(TxnSpec txn) { return Op(std::make_shared<const TxnSpec>(std::move(txn))); }

template <typename Request>
void Encoder::SetRange(const KeyRange& keys, Request* request) const {
  // With a prefix, the range of all keys starts at the prefix itself, not at prefix + "\0".
  const bool all = !prefix_.empty() && keys.begin() == kOpenEnd && keys.end() == kOpenEnd;
  request->set_key(all ? prefix_ : Key(keys.begin()));
  if (keys.end().empty()) return;
  const bool open = keys.end() == kOpenEnd;
  request->set_range_end(!open ? Key(keys.end()) : prefix_.empty() ? kOpenEnd : PrefixEnd(prefix_));
}

RangeRequest Encoder::Range(const KeyRange& keys, const GetOptions& options) const {
  RangeRequest request;
  SetRange(keys, &request);
  request.set_revision(options.revision);
  request.set_limit(options.limit);
  request.set_serializable(options.serializable);
  request.set_keys_only(options.keys_only);
  request.set_count_only(options.count_only);
  // By key, ascending, is the store's own order.
  if (options.sort_by != SortBy::kKey || options.descending) {
    request.set_sort_target(TargetOf(options.sort_by));
    request.set_sort_order(options.descending ? RangeRequest::DESCEND : RangeRequest::ASCEND);
  }
  return request;
}

etcdserverpb::PutRequest Encoder::Put(std::string_view key, std::string value,
                                      const PutOptions& options) const {
  etcdserverpb::PutRequest request;
  request.set_key(Key(key));
  request.set_value(std::move(value));
  request.set_lease(options.lease);
  request.set_prev_kv(options.previous);
  request.set_ignore_value(options.keep_value);
  request.set_ignore_lease(options.keep_lease);
  return request;
}

etcdserverpb::DeleteRangeRequest Encoder::Delete(const KeyRange& keys, const DeleteOptions& options) const {
  etcdserverpb::DeleteRangeRequest request;
  SetRange(keys, &request);
  request.set_prev_kv(options.previous);
  return request;
}

void Encoder::Set(const Condition& condition, Compare* compare) const {
  SetRange(condition.keys, compare);
  switch (condition.is) {
    case Condition::Is::kEqual:
      compare->set_result(Compare::EQUAL);
      break;
    case Condition::Is::kGreater:
      compare->set_result(Compare::GREATER);
      break;
    case Condition::Is::kLess:
      compare->set_result(Compare::LESS);
      break;
    case Condition::Is::kNotEqual:
      compare->set_result(Compare::NOT_EQUAL);
      break;
  }
  switch (condition.target) {
    case Condition::Target::kVersion:
      compare->set_target(Compare::VERSION);
      compare->set_version(condition.number);
      break;
    case Condition::Target::kCreateRevision:
      compare->set_target(Compare::CREATE);
      compare->set_create_revision(condition.number);
      break;
    case Condition::Target::kModRevision:
      compare->set_target(Compare::MOD);
      compare->set_mod_revision(condition.number);
      break;
    case Condition::Target::kValue:
      compare->set_target(Compare::VALUE);
      compare->set_value(condition.text);
      break;
    case Condition::Target::kLease:
      compare->set_target(Compare::LEASE);
      compare->set_lease(condition.number);
      break;
  }
}

void Encoder::Set(const Op& op, etcdserverpb::RequestOp* request) const {
  if (const auto* get = std::get_if<Op::GetOp>(&op.what_)) {
    *request->mutable_request_range() = Range(get->keys, get->options);
  } else if (const auto* put = std::get_if<Op::PutOp>(&op.what_)) {
    *request->mutable_request_put() = Put(put->key, put->value, put->options);
  } else if (const auto* remove = std::get_if<Op::DeleteOp>(&op.what_)) {
    *request->mutable_request_delete_range() = Delete(remove->keys, remove->options);
  } else {
    *request->mutable_request_txn() = Txn(*std::get<std::shared_ptr<const TxnSpec>>(op.what_));
  }
}

etcdserverpb::TxnRequest Encoder::Txn(const TxnSpec& txn) const {
  etcdserverpb::TxnRequest request;
  for (const Condition& condition : txn.when) Set(condition, request.add_compare());
  for (const Op& op : txn.then) Set(op, request.add_success());
  for (const Op& op : txn.otherwise) Set(op, request.add_failure());
  return request;
}

etcdserverpb::WatchCreateRequest Encoder::Watch(const KeyRange& keys, const WatchOptions& options) const {
  etcdserverpb::WatchCreateRequest request;
  SetRange(keys, &request);
  request.set_prev_kv(options.previous);
  if (options.no_puts) request.add_filters(etcdserverpb::WatchCreateRequest::NOPUT);
  if (options.no_deletes) request.add_filters(etcdserverpb::WatchCreateRequest::NODELETE);
  return request;
}

KeyValue Encoder::Decode(mvccpb::KeyValue& pair) const {
  return {.key = prefix_.empty() ? std::move(*pair.mutable_key()) : StripPrefix(pair.key()),
          .value = std::move(*pair.mutable_value()),
          .create_revision = pair.create_revision(),
          .mod_revision = pair.mod_revision(),
          .version = pair.version(),
          .lease = pair.lease()};
}

GetResult Encoder::Decode(etcdserverpb::RangeResponse& response) const {
  GetResult result{.pairs = {},
                   .count = response.count(),
                   .more = response.more(),
                   .revision = response.header().revision()};
  result.pairs.reserve(static_cast<size_t>(response.kvs_size()));
  for (mvccpb::KeyValue& pair : *response.mutable_kvs()) result.pairs.push_back(Decode(pair));
  return result;
}

PutResult Encoder::Decode(etcdserverpb::PutResponse& response) const {
  PutResult result{.previous = std::nullopt, .revision = response.header().revision()};
  if (response.has_prev_kv()) result.previous = Decode(*response.mutable_prev_kv());
  return result;
}

DeleteResult Encoder::Decode(etcdserverpb::DeleteRangeResponse& response) const {
  DeleteResult result{
      .deleted = response.deleted(), .previous = {}, .revision = response.header().revision()};
  for (mvccpb::KeyValue& pair : *response.mutable_prev_kvs()) result.previous.push_back(Decode(pair));
  return result;
}

TxnResult Encoder::Decode(etcdserverpb::TxnResponse& response) const {
  TxnResult result{.succeeded = response.succeeded(), .parts = {}, .revision = response.header().revision()};
  for (etcdserverpb::ResponseOp& part : *response.mutable_responses()) {
    if (part.has_response_range()) {
      result.parts.emplace_back(Decode(*part.mutable_response_range()));
    } else if (part.has_response_put()) {
      result.parts.emplace_back(Decode(*part.mutable_response_put()));
    } else if (part.has_response_delete_range()) {
      result.parts.emplace_back(Decode(*part.mutable_response_delete_range()));
    } else {
      result.parts.emplace_back(std::make_shared<TxnResult>(Decode(*part.mutable_response_txn())));
    }
  }
  return result;
}

Event Encoder::Decode(mvccpb::Event& event) const {
  Event result{.type = event.type() == mvccpb::Event::DELETE ? Event::Type::kDelete : Event::Type::kPut,
               .pair = Decode(*event.mutable_kv()),
               .previous = std::nullopt};
  if (event.has_prev_kv()) result.previous = Decode(*event.mutable_prev_kv());
  return result;
}

}  // namespace kvorum
