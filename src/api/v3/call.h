#pragma once

#include <functional>
#include <memory>
#include <string>
#include <string_view>
#include <type_traits>
#include <utility>

#include "absl/functional/function_ref.h"
#include "api/v3/core.h"
#include "google/protobuf/message_lite.h"
#include "store/apply/read_cost.h"

namespace kvorum::api_v3 {

/// One unary call on its way through a service: its answer in the one form that clients expect, its duration
/// metric, and its "request stats" line. On the call's loop only, except where it says otherwise; it may be
/// carried through other threads meanwhile.
class Call {
 public:
  Call(Core* core, MethodStats* stats, std::unique_ptr<grpc::UnaryCall> call)
      : core_(core), stats_(stats), call_(std::move(call)), start_(core->Now()) {
    if (const Tracing* const tracing = core->options().tracing) trace_ = tracing->Begin(call_->info());
  }

  Core& core() const { return *core_; }
  member::Member& member() const { return core_->member(); }
  std::string_view request() const { return call_->request(); }
  const grpc::CallInfo& info() const { return call_->info(); }
  /// When it came, or when it could go on after its last wait for a confirmed read or for its turn.
  MonotonicTime ready() const { return ready_; }
  /// The read that it has waited for is confirmed.
  void SetReady(MonotonicTime ready) {
    if (trace_ != nullptr) trace_->AddStage("confirm", ready_, ready);
    confirmation_ += ready - ready_;
    ready_ = ready;
    awaited_ = Awaited::kNothing;
  }
  /// The call now waits for the other members.
  void Await(RequestLatency::Awaited what) { awaited_ = what; }
  /// It has waited for its turn.
  void SetAdmitted() {
    const MonotonicTime now = core_->Now();
    if (trace_ != nullptr) trace_->AddStage("turn", ready_, now);
    ready_ = now;
  }
  /// Its write has just been applied as entry `index`. On any thread.
  void NoteApplied(uint64_t index) {
    index_ = index;
    if (trace_ != nullptr) TraceWrite(*trace_, *core_->options().stage_times, ready_, index);
  }
  MonotonicTime Deadline() const { return core_->Deadline(call_->info(), start_ + memory_wait_); }
  /// Who asks, as of now. Errors: those of Gate::Identify.
  absl::StatusOr<auth::Identity> Identify() const { return core_->gate().Identify(info()); }
  /// Thread-safe.
  http::Loop& loop() const { return *loop_; }
  /// As grpc::UnaryCall::OnCancel.
  void OnCancel(absl::AnyInvocable<void()> callback) { call_->OnCancel(std::move(callback)); }
  bool cancelled() const { return call_->cancelled(); }

  /// Who is charged for it; null without admission.
  admission::Client* client() const { return client_; }
  void ChargeToUser() { client_ = core_->admission().ClientOf(info()); }
  /// Work that was done for it, besides receiving and answering it.
  void AddCost(admission::Cost cost) { cost_ += cost; }
  void AddWrite(admission::Cost cost, size_t entry_bytes) {
    cost_ += cost;
    written_bytes_ = entry_bytes;
  }
  /// Reserves memory until the answer. After false, the call is to be refused.
  bool Reserve(size_t bytes) { return call_->Reserve(bytes); }
  /// Keeps the memory until the response is sent. The request timeout does not run during `waited`.
  void Keep(admission::Reservation reservation, std::chrono::nanoseconds waited = {}) {
    reservation_ = std::move(reservation);
    memory_wait_ += waited;
  }
  bool has_reservation() const { return reservation_ != nullptr; }

  // Exactly one of these, once.

  /// A response header, then `body`: the response without its field 1.
  void Reply(int64_t revision, uint64_t term, std::string_view body);
  /// The same for a body that memory may have been reserved for.
  void ReplyWithBody(int64_t revision, uint64_t term, std::string body);
  /// `fill` writes the whole response of `size` bytes. `count`: what "request stats" calls the response
  /// count. Gives the time at which it was answered.
  MonotonicTime ReplyInPlace(size_t size, int64_t count, absl::FunctionRef<void(char* out)> fill);
  void Reply(grpc::Payload response, int64_t count);
  /// A whole response, with its header, which has `revision`.
  void Reply(int64_t revision, const google::protobuf::MessageLite& response) {
    revision_ = revision;
    Reply(grpc::Payload{.head = response.SerializeAsString(), .shared = {}}, 0);
  }
  /// `written_revision` is for the audit log.
  void Reply(std::unique_ptr<grpc::MessageSource> response, int64_t count, int64_t written_revision = 0);
  /// An error of the member, the store or the leases.
  void Fail(const absl::Status& internal);
  /// An error in the form that clients get.
  void FailWith(const absl::Status& status);
  /// admission::OverloadError, for a call that has had no effect.
  void Refuse();

 private:
  /// Gives the time that it took as the end.
  MonotonicTime Measure(const absl::Status& status, std::string_view response, size_t size, int64_t count);

  using Awaited = RequestLatency::Awaited;

  Core* core_;
  MethodStats* stats_;
  std::unique_ptr<grpc::UnaryCall> call_;
  http::Loop* loop_ = &call_->loop();
  admission::Client* client_ = call_->info().client();
  admission::Cost cost_ = 0;
  size_t written_bytes_ = 0;
  int64_t revision_ = 0;  // of the response to a write, for the audit log
  admission::Reservation reservation_;
  std::chrono::nanoseconds memory_wait_{0};
  MonotonicTime start_;
  MonotonicTime ready_ = start_;
  std::chrono::nanoseconds confirmation_{0};
  uint64_t index_ = 0;  // of a write's entry
  bool is_over_quota_ = false;
  Awaited awaited_ = Awaited::kNothing;
  std::unique_ptr<tracing::Trace> trace_;  // null unless it is sampled
};

/// False for a request that is no Protocol Buffer: MalformedRequestError.
template <typename Message>
bool Parse(std::string_view encoded, Message* message) {
  return message->ParseFromArray(encoded.data(), static_cast<int>(encoded.size()));
}

/// Goes on with `implementation` where the method is for the caller.
void Admit(Call call, const AccessRule& rule, std::function<void(Call)> implementation);

/// Adds a unary method that `implementation` answers.
template <typename Implementation>
void AddUnary(Core* core, grpc::Server* server, std::string_view path, Implementation implementation) {
  MethodStats* stats = core->metrics().Find(path);
  KVORUM_CHECK(stats != nullptr, "{} is in no service", path);
  const AccessRule rule = stats->method->access;
  server->AddUnary(std::string(path),
                   [core, stats, rule, implementation](std::unique_ptr<grpc::UnaryCall> call) {
                     Call begun(core, stats, std::move(call));
                     if (core->gate().closed() || rule.confirmation == Confirmation::kAlways) {
                       return Admit(std::move(begun), rule, implementation);
                     }
                     implementation(std::move(begun));
                   });
}

/// What applying a request takes, besides writing its bytes.
struct ApplyEstimate {
  apply::ChangeCost changes = {.keys = 1};
  apply::ReadCost reads = {};
};

/// Proposes an encoded request when it is the caller's turn; the reply is a header and the result's body, or
/// its error.
void Propose(Call call, apply::RequestKind kind, std::string_view encoded,
             const ApplyEstimate& estimate = {});
/// The same as somebody whom the caller was found to be, or nobody.
void ProposeAs(Call call, const auth::Caller& caller, apply::RequestKind kind, std::string_view encoded,
               absl::AnyInvocable<void(Call, apply::Result)> then, const ApplyEstimate& estimate = {});
/// The same, with what else is to be done on the call's loop with a result that is no error.
void Propose(Call call, apply::RequestKind kind, std::string_view encoded,
             absl::AnyInvocable<void(Call, apply::Result)> then, const ApplyEstimate& estimate = {});

/// A callback for the member: on the call's loop, `answer(Call, result)` with a result that is no error, else
/// the error. `Result`: an absl::Status or an absl::StatusOr.
template <typename Result, typename Answer>
absl::AnyInvocable<void(Result)> AnswerOnLoop(Call call, Answer answer) {
  return [call = std::move(call), answer = std::move(answer)](Result result) mutable {
    http::Loop& loop = call.loop();
    loop.Post([call = std::move(call), answer = std::move(answer), result = std::move(result)]() mutable {
      if (!result.ok()) {
        if constexpr (std::is_same_v<Result, absl::Status>) {
          call.Fail(result);
        } else {
          call.Fail(result.status());
        }
        return;
      }
      answer(std::move(call), std::move(result));
    });
  };
}

/// Runs `read(Call)` on the call's loop, at once or later, when a linearizable read may be made; answers with
/// the error where that cannot be had.
template <typename Read>
void WhenReadConfirmed(Call call, Read read) {
  member::Reads& reads = call.member().reads();
  if (reads.AreConfirmed()) return read(std::move(call));
  http::Loop& loop = call.loop();
  const MonotonicTime deadline = call.Deadline();
  call.Await(RequestLatency::Awaited::kConfirmation);
  reads.ConfirmOn(loop, deadline,
                  [call = std::move(call), read = std::move(read)](const absl::Status& status) mutable {
                    if (!status.ok()) return call.Fail(status);
                    call.SetReady(call.core().Now());
                    read(std::move(call));
                  });
}

}  // namespace kvorum::api_v3
