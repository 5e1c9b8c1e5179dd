#include "api/v3/call.h"
#include "api/v3/core.h"
#include "api/v3/errors.h"
#include "base/wire.h"
#include "proto/shadow.pb.h"

namespace kvorum::api_v3 {
namespace {

void Evidence(Call call) {
  kvorumpb::EvidenceRequest request;
  if (!Parse(call.request(), &request)) return call.FailWith(MalformedRequestError());
  const auto& record = call.core().options().shadow_record;
  if (!record) return call.FailWith(absl::FailedPreconditionError("kvorum: this member is not a shadow"));
  std::string body;
  wire::AppendBytes(body, kvorumpb::EvidenceResponse::kRecordFieldNumber, record());
  call.Reply(call.member().current_revision(), call.member().status().term, body);
}

}  // namespace

void RegisterShadow(Core* core, grpc::Server* server) {
  AddUnary(core, server, "/kvorumpb.Shadow/Evidence", &Evidence);
}

}  // namespace kvorum::api_v3
