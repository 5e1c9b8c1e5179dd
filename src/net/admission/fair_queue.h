#pragma once

#include <cstdint>
#include <map>
#include <set>
#include <utility>

#include "net/admission/cost.h"

namespace kvorum::admission {

/// Weighted fair queuing between flows: the next flow is the one whose request would finish first if all
/// flows were served at once, at equal speed. A cheap request therefore overtakes expensive ones, and flows
/// that stay busy get equal shares of the cost. An idle flow has no state. Not thread-safe.
class FairOrder {
 public:
  /// Sets the cost of the flow's next request, and adds the flow if necessary.
  void Set(uint64_t flow, Cost cost);
  void Remove(uint64_t flow);
  /// REQUIRES: there is a flow
  uint64_t next() const { return by_finish_.begin()->second; }
  /// Charges next() for its request. To be followed by Set or Remove for that flow.
  void ServeNext();

 private:
  /// A flow's next request in virtual time, which is the cost served so far to each busy flow.
  struct Span {
    double start = 0;
    double finish = 0;
  };

  double now_ = 0;
  std::map<uint64_t, Span> flows_;
  std::set<std::pair<double, uint64_t>> by_finish_;
};

/// Waiting requests, served fairly between accounts, then between an account's connections, then in the order
/// of arrival. Not thread-safe.
class FairQueue {
 public:
  struct Request {
    uint64_t account = 0;
    uint64_t connection = 0;
    uint64_t id = 0;  ///< unique, and ascending in the order of arrival
    Cost cost = 0;
  };

  bool empty() const { return accounts_.empty(); }
  void Push(const Request& request);
  /// REQUIRES: !empty()
  Request Pop();
  /// REQUIRES: `request` is in the queue
  void Remove(const Request& request);

 private:
  struct Account {
    std::map<uint64_t, std::map<uint64_t, Cost>> connections;  // the costs of their requests, by ID
    FairOrder order;
  };

  /// Brings both orders up to date with the first request of the connection.
  void Reorder(uint64_t account, uint64_t connection);

  std::map<uint64_t, Account> accounts_;
  FairOrder order_;
};

}  // namespace kvorum::admission
