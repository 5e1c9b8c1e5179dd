#include "api/v3/core.h"

#include <algorithm>

namespace kvorum::api_v3 {

Core::Core(const ServicesOptions& options)
    : options_(options),
      header_(options.member->cluster_id(), options.member->id()),
      gate_(options.member, options.credentials),
      auditor_(options.audit, &gate_, options.member),
      metrics_(options),
      latency_(*options.metrics, options.stage_times),
      admission_(options.member, &gate_, options.user_limits, &metrics_),
      workers_(options_.start_worker),
      passwords_(&workers_.password(), options.bcrypt_cost) {}

MonotonicTime Core::Deadline(const grpc::CallInfo& info, MonotonicTime now) const {
  const MonotonicTime ours = now + member().options().request_timeout();
  return info.deadline.has_value() ? std::min(*info.deadline, ours) : ours;
}

Services::Services(const ServicesOptions& options) {
  KVORUM_CHECK(options.member != nullptr && options.metrics != nullptr);
  core_ = std::make_unique<Core>(options);
}

Services::~Services() = default;

grpc::ServerOptions Services::ServerOptions() {
  // docs/internals/etcd/v3-api.md, "Limits and keep-alive"
  static constexpr size_t kOverheadBytes = 512 << 10;
  grpc::ServerOptions options;
  options.max_receive_bytes = core_->member().options().max_request_bytes + kOverheadBytes;
  options.admit = [core = core_.get()](const grpc::CallInfo& info, grpc::MethodKind kind) {
    return core->admission().Admit(info, kind);
  };
  options.finished = [core = core_.get()](const grpc::ServerOptions::Finished& finished) {
    const MethodStats* stats = core->metrics().Find(finished.info.method);
    if (stats == nullptr) return;
    core->metrics().CountFinished(*stats, finished);
    // Call has the spans of unary calls.
    if (Tracing* const tracing = core->options().tracing;
        tracing != nullptr && finished.kind != grpc::MethodKind::kUnary) {
      const MonotonicTime now = core->Now();
      if (const std::unique_ptr<tracing::Trace> trace = tracing->Begin(finished.info))
        tracing->exporter.Add(
            trace->End(stats->method->name, now - finished.duration, now, {finished.code, ""}));
    }
  };
  return options;
}

void Services::Stop() { core_->workers().Stop(); }

void Services::Register(grpc::Server* server) {
  RegisterKv(core_.get(), server);
  RegisterWatch(core_.get(), server);
  RegisterLease(core_.get(), server);
  RegisterCluster(core_.get(), server);
  RegisterMaintenance(core_.get(), server);
  RegisterAuth(core_.get(), server);
  RegisterSnapshot(core_.get(), server);
  RegisterLock(core_.get(), server);
  RegisterElection(core_.get(), server);
  RegisterHistory(core_.get(), server);
  RegisterConsole(core_.get(), server);
  RegisterSettings(core_.get(), server);
  RegisterQuotas(core_.get(), server);
  RegisterShadow(core_.get(), server);
}

}  // namespace kvorum::api_v3
