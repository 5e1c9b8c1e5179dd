#include "net/admission/fair_queue.h"

#include <algorithm>

#include "base/check.h"

namespace kvorum::admission {

void FairOrder::Set(uint64_t flow, Cost cost) {
  const auto [found, added] = flows_.try_emplace(flow, Span{.start = now_});
  Span& span = found->second;
  if (!added) by_finish_.erase({span.finish, flow});
  span.finish = span.start + static_cast<double>(std::max<Cost>(cost, 1));
  by_finish_.emplace(span.finish, flow);
}

void FairOrder::Remove(uint64_t flow) {
  const auto found = flows_.find(flow);
  KVORUM_CHECK(found != flows_.end(), "a flow without requests is removed");
  by_finish_.erase({found->second.finish, flow});
  flows_.erase(found);
  if (flows_.empty()) now_ = 0;
}

void FairOrder::ServeNext() {
  Span& span = flows_.at(next());
  // If time jumped to the finish, a newcomer would wait for one request of every flow with the same finish.
  // A share of the remaining time, not of the cost, keeps the pace even while the served flows leave.
  const double share = (span.finish - now_) / static_cast<double>(flows_.size());
  now_ = std::max(now_, std::clamp(now_ + share, span.start, span.finish));
  span.start = span.finish;
}

void FairQueue::Push(const Request& request) {
  auto& requests = accounts_[request.account].connections[request.connection];
  requests.emplace_hint(requests.end(), request.id, request.cost);
  if (requests.size() == 1) Reorder(request.account, request.connection);
}

FairQueue::Request FairQueue::Pop() {
  Request request{.account = order_.next()};
  Account& account = accounts_.at(request.account);
  request.connection = account.order.next();
  const auto& [id, cost] = *account.connections.at(request.connection).begin();
  request.id = id;
  request.cost = cost;
  order_.ServeNext();
  account.order.ServeNext();
  Remove(request);
  return request;
}

void FairQueue::Remove(const Request& request) {
  accounts_.at(request.account).connections.at(request.connection).erase(request.id);
  Reorder(request.account, request.connection);
}

void FairQueue::Reorder(uint64_t account, uint64_t connection) {
  auto& [connections, order] = accounts_.at(account);
  if (const auto& requests = connections.at(connection); !requests.empty()) {
    order.Set(connection, requests.begin()->second);
  } else {
    order.Remove(connection);
    connections.erase(connection);
  }
  if (!connections.empty()) return order_.Set(account, connections.at(order.next()).begin()->second);
  order_.Remove(account);
  accounts_.erase(account);
}

}  // namespace kvorum::admission
