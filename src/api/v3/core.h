#pragma once

#include "api/v3/audit.h"
#include "api/v3/call_admission.h"
#include "api/v3/call_metrics.h"
#include "api/v3/gate.h"
#include "api/v3/request_latency.h"
#include "api/v3/response_header.h"
#include "api/v3/services.h"
#include "api/v3/workers.h"
#include "store/auth/passwords.h"

namespace kvorum::api_v3 {

/// Owns the components that all services share. Thread-safe, as each component is.
class Services::Core {
 public:
  explicit Core(const ServicesOptions& options);

  const ServicesOptions& options() const { return options_; }
  member::Member& member() const { return *options_.member; }
  MonotonicTime Now() const { return options_.clock->Now(); }
  Logger& logger() const { return *options_.logger; }
  ResponseHeader header() const { return header_.With(member().leader()); }
  const Gate& gate() const { return gate_; }
  auth::Passwords& passwords() { return passwords_; }
  CallAdmission& admission() { return admission_; }
  const Auditor& auditor() const { return auditor_; }
  CallMetrics& metrics() { return metrics_; }
  const RequestLatency& latency() const { return latency_; }
  Workers& workers() { return workers_; }

  /// The earlier of the call's own deadline and now + the member's request time-out.
  MonotonicTime Deadline(const grpc::CallInfo& info, MonotonicTime now) const;

 private:
  const ServicesOptions options_;
  const ResponseHeader header_;
  const Gate gate_;
  const Auditor auditor_;
  CallMetrics metrics_;
  const RequestLatency latency_;
  CallAdmission admission_;
  // Last: their tasks use the rest.
  Workers workers_;
  auth::Passwords passwords_;
};

using Core = Services::Core;

// One function a service; each adds its methods to the server.
void RegisterKv(Core* core, grpc::Server* server);
void RegisterWatch(Core* core, grpc::Server* server);
void RegisterLease(Core* core, grpc::Server* server);
void RegisterCluster(Core* core, grpc::Server* server);
void RegisterMaintenance(Core* core, grpc::Server* server);
void RegisterAuth(Core* core, grpc::Server* server);
void RegisterSnapshot(Core* core, grpc::Server* server);
void RegisterLock(Core* core, grpc::Server* server);
void RegisterElection(Core* core, grpc::Server* server);
void RegisterHistory(Core* core, grpc::Server* server);
void RegisterConsole(Core* core, grpc::Server* server);
void RegisterSettings(Core* core, grpc::Server* server);
void RegisterQuotas(Core* core, grpc::Server* server);
void RegisterShadow(Core* core, grpc::Server* server);

}  // namespace kvorum::api_v3
