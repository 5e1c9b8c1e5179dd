#pragma once

#include <memory>

#include "api/admin/exchange.h"
#include "api/admin/handlers.h"

namespace kvorum::api_admin {

/// /health, /livez and /readyz (docs/internals/etcd/http-endpoints.md, "/health" and "/livez and /readyz").
/// Thread-safe; outlives its requests.
class Health {
 public:
  explicit Health(const HandlerOptions& options);

  /// Adds these paths, and those of the single checks.
  void AddPages(Pages* pages);

 private:
  struct Probe;
  struct Run;

  std::unique_ptr<http::RequestSink> StartLegacy(const http::Request& request, http::ResponseWriter& writer);
  void AnswerLegacy(http::ResponseWriter& writer, std::string_view reason);
  std::unique_ptr<http::RequestSink> StartProbe(const Probe& probe, std::string_view sub_path,
                                                const http::Request& request, http::ResponseWriter& writer);
  void Advance(std::shared_ptr<Run> run);
  void Record(Run& run, const absl::Status& result);
  void AnswerProbe(Run& run);
  std::string ArchiveLine() const;

  /// Reads as a client would, after confirming it where `linearizable`; `done` runs on the loop, perhaps at
  /// once.
  void Read(http::Loop& loop, bool linearizable, absl::AnyInvocable<void(absl::Status)> done);

  member::Member& member_;
  Logger& logger_;
  metrics::Counter& health_success_;
  metrics::Counter& health_failures_;
  metrics::Family<metrics::Gauge>& healthcheck_;
  metrics::Family<metrics::Counter>& healthchecks_;
};

}  // namespace kvorum::api_admin
