#include "api/v2/open_keys_warning.h"

#include <chrono>

namespace kvorum::api_v2 {
namespace {

constexpr std::chrono::seconds kCheckInterval(1);
constexpr std::chrono::hours kWarningInterval(1);

}  // namespace

OpenKeysWarning::OpenKeysWarning(member::Member* member, Executor* executor, Logger* logger,
                                 metrics::Registry* metrics)
    : member_(*member), table_(&member->v2_store()), executor_(*executor), logger_(*logger) {
  metrics->NewGaugeCallback("kvorum_v2_open", "1 while the v3 API needs a login and the v2 API does not.",
                            [this] { return applies() ? 1.0 : 0.0; });
  executor_.Post([this] { Check(); });
}

bool OpenKeysWarning::applies() const {
  if (!member_.auth().enabled()) return false;
  if (!table_.enabled()) return true;
  // The guest role, which applies to anonymous clients, permits everything by default.
  const std::shared_ptr<const Role> guest = table_.FindRole(kGuest);
  return guest != nullptr && guest->Allows("/", /*write_access=*/true, /*recursive=*/true);
}

void OpenKeysWarning::Check() {
  executor_.PostAfter(kCheckInterval, [this] { Check(); });
  const MonotonicTime now = executor_.clock().Now();
  if (!applies()) {
    next_warning_ = MonotonicTime::min();
  } else if (now >= next_warning_) {
    next_warning_ = now + kWarningInterval;
    KVORUM_LOG(
        logger_, kWarn,
        "authentication is enabled, but the v2 API is unprotected: anyone can read and write v2 keys. Start "
        "with --enable-v2=false (in a configuration file: `enable-v2: false`), or enable the v2 API's own "
        "authentication and restrict its guest role");
  }
}

}  // namespace kvorum::api_v2
