#include "sim/fuzz/target.h"

#include <algorithm>
#include <array>
#include <string>
#include <string_view>

#include "base/check.h"

namespace kvorum::sim {
namespace {

constexpr int64_t kLease = 7;
constexpr std::array<std::string_view, 5> kHttpMethods = {"GET", "HEAD", "POST", "PUT", "DELETE"};

Scene::Options SceneOptions(uint64_t members) {
  Scene::Options options{.members = members, .serves_apis = true};
  options.member.abilities = cluster::KnownAbilities();
  return options;
}

}  // namespace

FuzzTarget::FuzzTarget(uint64_t members) : scene_(SceneOptions(members)) {
  scene_.ForgetHistory();
  Node& leader = scene_.Leader();
  scene_.Grant(leader, kLease, 10);
  for (const char* key : {"a", "a/1", "b", "a"}) scene_.Put(leader, key, "value");
  scene_.Put(leader, "a/2", "leased", kLease);
  scene_.Delete(leader, "b");
}

Mutator FuzzTarget::MutatorOf(const Step& step) const {
  std::vector<uint64_t> ids = {kLease};
  for (const Node* node : scene_.nodes()) ids.push_back(node->id().value());
  return {step, ids};
}

bool FuzzTarget::RunCommonStep(const Step& step, Node& node, uint16_t port, const http::Headers& headers) {
  if (step.action == "wait") {
    scene_.Let(static_cast<Instant>(step.count) * kSecond / 2);
  } else if (step.action == "restart") {
    Restart(node);
  } else if (std::ranges::contains(kHttpMethods, step.action)) {
    for (const std::string& text : MutatorOf(step).Texts(Unescaped(step.body))) {
      const std::string path = text.substr(0, text.find(' '));
      wire().CallHttp(
          node,
          {.method = std::string(step.action),
           .headers = headers,
           .body = text.substr(std::min(path.size() + 1, text.size())),
           .below = path},
          [](const auto&) {}, port);
      LetRequestRun();
    }
  } else {
    return false;
  }
  return true;
}

void FuzzTarget::LetRequestRun() { scene_.Let(10 * kMillisecond); }

void FuzzTarget::CheckRunning(const Node& node) const {
  KVORUM_CHECK(allows_stops_ || (node.fatal().ok() && !node.is_damaged()), "{} has stopped: {}", node.name(),
               node.fatal().ToString());
}

void FuzzTarget::Restart(Node& node) {
  CheckRunning(node);
  if (!node.up() || node.removed()) return;
  node.Kill(/*power_cut=*/true);
  const absl::Status started = node.Start();
  KVORUM_CHECK(allows_stops_ || started.ok(), "{} does not start: {}", node.name(), started.ToString());
  scene_.Until([&node] { return node.published(); }, 3 * kSecond);
}

void FuzzTarget::Finish() {
  scene_.Let(kSecond);
  Restart(scene_.node(0));
  for (const Node* node : scene_.nodes()) CheckRunning(*node);
}

}  // namespace kvorum::sim
