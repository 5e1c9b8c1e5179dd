// Sends a script's requests to a member with authentication. A party is `root`, `ann`, who may use the keys
// that begin with "a", or else nobody. Besides those of FuzzTarget, an action is the name of a gRPC method.

#include <map>
#include <memory>
#include <string>
#include <utility>

#include "absl/strings/escaping.h"
#include "api/methods/methods.h"
#include "base/check.h"
#include "base/crc32c.h"
#include "proto/rpc.pb.h"
#include "sim/fuzz/target.h"

namespace kvorum::sim {
namespace {

/// Any other name also selects a method, so that a mutated name reaches methods that no corpus has.
const google::protobuf::MethodDescriptor* MethodNamed(std::string_view name) {
  const std::span<const api_methods::Method> all = api_methods::AllMethods();
  const auto named = std::ranges::find_if(
      all, [name](const api_methods::Method& method) { return method.name.ends_with(name); });
  std::string path((named != all.end() ? *named : all[Crc32c(0, name) % all.size()]).name.substr(1));
  std::ranges::replace(path, '/', '.');
  return google::protobuf::DescriptorPool::generated_pool()->FindMethodByName(path);
}

class ClientScript {
 public:
  ClientScript() {
    const auto run = [this](std::string_view action, std::string_view body) {
      Run({.party = "root", .action = action, .body = body});
    };
    run("UserAdd", R"(name: "root" password: "root")");
    run("UserAdd", R"(name: "ann" password: "ann")");
    run("RoleAdd", R"(name: "ann")");
    run("RoleGrantPermission", R"(name: "ann" perm { permType: READWRITE key: "a" range_end: "b" })");
    run("UserGrantRole", R"(user: "ann" role: "ann")");
    run("UserGrantRole", R"(user: "root" role: "root")");
    run("AuthEnable", "");
    KVORUM_CHECK(target_.scene().Until([this] { return node_.member()->auth().enabled(); }));
  }
  ~ClientScript() { target_.Finish(); }

  void Run(const Step& step) {
    const std::string user(step.party == "root" || step.party == "ann" ? step.party : "");
    if (target_.RunCommonStep(step, node_, kClientPort, HeadersOf(user, step.body))) return;
    const google::protobuf::MethodDescriptor* const method = MethodNamed(step.action);
    if (method == nullptr) return;
    const std::string path = fmt::format("/{}/{}", method->service()->full_name(), method->name());
    const auto* const request =
        google::protobuf::MessageFactory::generated_factory()->GetPrototype(method->input_type());
    for (std::string& message : target_.MutatorOf(step).Messages(*request)) {
      // A method that takes a stream gets all of a user's messages on one call, as long as the call lasts.
      Wire::CallId& call = calls_[{user, path}];
      if (!method->client_streaming() || !target_.wire().Send(user, call, message)) {
        call = target_.wire().Begin(
            node_, user, path, std::move(message), !method->client_streaming(),
            {.on_message = [](std::string_view) {}, .on_end = [](const absl::Status&) {}});
      }
      target_.LetRequestRun();
    }
  }

 private:
  /// gRPC calls are identified by their certificate. The password of each user is the user's name.
  http::Headers HeadersOf(const std::string& user, std::string_view path) {
    if (!path.starts_with('/') || user.empty()) return {};
    if (!path.starts_with("/v3")) {
      return {{"content-type", "application/x-www-form-urlencoded"},
              {"authorization", "Basic " + absl::Base64Escape(user + ":" + user)}};
    }
    etcdserverpb::AuthenticateRequest login;
    login.set_name(user);
    login.set_password(user);
    auto response = std::make_shared<etcdserverpb::AuthenticateResponse>();
    target_.wire().Call(node_, "", "/etcdserverpb.Auth/Authenticate", login,
                        [response](const auto& messages) {
                          if (messages.ok()) response->ParseFromString(messages->front());
                        });
    target_.scene().Until([&] { return response->has_header(); }, 100 * kMillisecond);
    return {{"authorization", response->token()}};
  }

  FuzzTarget target_{/*members=*/1};
  Node& node_ = target_.scene().node(0);
  std::map<std::pair<std::string, std::string>, Wire::CallId> calls_;  // by user and method
};

}  // namespace
}  // namespace kvorum::sim

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  kvorum::sim::ClientScript script;
  for (const kvorum::sim::Step& step : kvorum::sim::ParseScript({data, size})) script.Run(step);
  return 0;
}
