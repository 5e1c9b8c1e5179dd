#include "node/peer/greetings.h"

#include <openssl/crypto.h>
#include <openssl/hmac.h>

#include <algorithm>
#include <array>

#include "absl/strings/ascii.h"
#include "absl/strings/escaping.h"
#include "absl/strings/str_split.h"
#include "base/check.h"
#include "base/status.h"
#include "base/text.h"
#include "base/utf8.h"
#include "fmt/format.h"
#include "node/health/report_format.h"
#include "proto/join.pb.h"
#include "store/cluster/members_json.h"

namespace kvorum::peer {
namespace {

using member::Greeting;

constexpr size_t kMaxGreetingBytes = 64 << 10;
constexpr size_t kMinSecretBytes = 16;
// Values of the field `claim`.
constexpr uint32_t kMoved = 1;
constexpr uint32_t kNotMoved = 2;

std::string ProofBy(const std::string& secret, std::string_view request, std::string_view response) {
  const std::string text = fmt::format("{} {}{}", request.size(), request, response);
  std::array<unsigned char, EVP_MAX_MD_SIZE> mac{};
  unsigned int size = 0;
  KVORUM_CHECK(HMAC(EVP_sha256(), secret.data(), static_cast<int>(secret.size()),
                    reinterpret_cast<const unsigned char*>(text.data()), text.size(), mac.data(),
                    &size) != nullptr);
  return absl::BytesToHexString({reinterpret_cast<const char*>(mac.data()), size});
}

class GreetingHandler final : public http::Handler {
 public:
  GreetingHandler(JoinSecrets secrets, std::function<std::optional<Greeting>(const Greeting&)> answer)
      : secrets_(std::move(secrets)), answer_(std::move(answer)) {}

  std::unique_ptr<http::RequestSink> Start(const http::Request& request,
                                           http::ResponseWriter& writer) override {
    const std::string_view* const proof = request.Find(kProofHeader);
    return http::CollectBody(writer, kMaxGreetingBytes,
                             [this, &writer, proof = std::string(proof == nullptr ? "" : *proof)](
                                 const std::string& body) { Answer(body, proof, writer); });
  }

 private:
  void Answer(const std::string& body, const std::string& proof, http::ResponseWriter& writer) const {
    if (!secrets_.Accepts(proof, body, "")) return writer.ReplyError(401, "the join secret does not match");
    const absl::StatusOr<Greeting> greeting = DecodeGreeting(body);
    if (!greeting.ok()) return writer.ReplyError(400, "error unmarshalling request");
    const std::optional<Greeting> own = answer_(*greeting);
    if (!own) return writer.ReplyError(503, "the member is starting");
    const std::string encoded = EncodeGreeting(*own);
    writer.Reply(200,
                 {{"content-type", "application/protobuf"},
                  {std::string(kProofHeader), secrets_.Prove(body, encoded)}},
                 encoded);
  }

  const JoinSecrets secrets_;
  const std::function<std::optional<Greeting>(const Greeting&)> answer_;
};

}  // namespace

std::string EncodeGreeting(const Greeting& greeting) {
  kvorumpb::Greeting encoded;
  encoded.set_id(greeting.id.value());
  encoded.set_cluster(greeting.cluster.value());
  encoded.set_incarnation(greeting.incarnation);
  encoded.set_stage(static_cast<uint32_t>(greeting.stage));
  encoded.set_claim(greeting.has_moved ? kMoved : kNotMoved);
  encoded.set_name(ToUtf8(greeting.name));
  *encoded.mutable_profile() = health::EncodeProfile(greeting.profile);
  for (const std::string& ability : greeting.abilities) encoded.add_abilities(ability);
  encoded.set_proposal(greeting.proposal.value());
  for (const std::string& url : greeting.bootstrap_list) encoded.add_founding_list(ToUtf8(url));
  encoded.set_members(cluster::MembersToJson(greeting.members));
  encoded.set_leader(greeting.leader.value());
  encoded.set_standing(static_cast<uint32_t>(greeting.standing));
  encoded.set_objection(ToUtf8(greeting.objection));
  encoded.set_applied_index(greeting.applied_index.value());
  encoded.set_history(identity::Encode(greeting.history));
  kvorumpb::Terms& terms = *encoded.mutable_terms();
  terms.set_token(greeting.terms.token);
  terms.mutable_list()->Add(greeting.terms.list.begin(), greeting.terms.list.end());
  terms.set_restore_place(greeting.terms.restore_place);
  terms.set_restore_goal(greeting.terms.restore_goal);
  terms.set_restore_digest(greeting.terms.restore_digest);
  terms.set_restore_unix_seconds(greeting.terms.restore_unix_seconds);
  return encoded.SerializeAsString();
}

absl::StatusOr<Greeting> DecodeGreeting(const std::string& encoded) {
  kvorumpb::Greeting read;
  const bool is_parsed = read.ParseFromString(encoded);
  absl::StatusOr<std::vector<cluster::Member>> members = cluster::MembersFromJson(read.members());
  if (!is_parsed || !members.ok() || read.profile().peer_urls().empty() ||
      read.stage() > static_cast<uint32_t>(Greeting::Stage::kRunning) || read.claim() > kNotMoved ||
      read.standing() > static_cast<uint32_t>(Greeting::Standing::kRemoved)) {
    return absl::InvalidArgumentError("malformed join handshake");
  }
  Greeting greeting{.id = MemberId(read.id()),
                    .cluster = ClusterId(read.cluster()),
                    .history = identity::ParseHistoryId(read.history()).value_or(identity::HistoryId()),
                    .incarnation = read.incarnation(),
                    .stage = static_cast<Greeting::Stage>(read.stage()),
                    .has_moved = read.claim() != kNotMoved,
                    .name = read.name(),
                    .profile = health::DecodeProfile(read.profile()),
                    .abilities = {read.abilities().begin(), read.abilities().end()},
                    .proposal = ClusterId(read.proposal()),
                    .bootstrap_list = {read.founding_list().begin(), read.founding_list().end()},
                    .members = *std::move(members),
                    .applied_index = raft::Index(read.applied_index()),
                    .leader = MemberId(read.leader()),
                    .standing = static_cast<Greeting::Standing>(read.standing()),
                    .objection = read.objection()};
  std::ranges::sort(greeting.profile.peer_urls);
  const kvorumpb::Terms& terms = read.terms();
  greeting.terms = {.token = terms.token(),
                    .list = {terms.list().begin(), terms.list().end()},
                    .restore_place = terms.restore_place(),
                    .restore_goal = terms.restore_goal(),
                    .restore_digest = terms.restore_digest(),
                    .restore_unix_seconds = terms.restore_unix_seconds()};
  return greeting;
}

absl::StatusOr<JoinSecrets> JoinSecrets::Parse(std::string_view content) {
  KVORUM_ASSIGN_OR_RETURN(const std::string_view text, DecodeText(content));
  JoinSecrets parsed;
  size_t number = 0;
  for (absl::string_view line :
       absl::StrSplit(absl::string_view(text.data(), text.size()), absl::ByAnyChar("\r\n"))) {
    line = absl::StripAsciiWhitespace(line);
    if (line.empty() || line[0] == '#') continue;
    ++number;
    if (line.size() < kMinSecretBytes)
      return absl::InvalidArgumentError(
          fmt::format("secret {} has fewer than {} characters", number, kMinSecretBytes));
    parsed.secrets_.emplace_back(line);
  }
  if (parsed.secrets_.empty()) return absl::InvalidArgumentError("the file contains no secret");
  return parsed;
}

std::string JoinSecrets::Prove(std::string_view request, std::string_view response) const {
  return secrets_.empty() ? "none" : ProofBy(secrets_.front(), request, response);
}

bool JoinSecrets::Accepts(std::string_view proof, std::string_view request, std::string_view response) const {
  return secrets_.empty() || std::ranges::any_of(secrets_, [&](const std::string& secret) {
           const std::string expected = ProofBy(secret, request, response);
           return expected.size() == proof.size() &&
                  CRYPTO_memcmp(expected.data(), proof.data(), proof.size()) == 0;
         });
}

std::unique_ptr<http::Handler> NewGreetingHandler(
    JoinSecrets secrets, std::function<std::optional<Greeting>(const Greeting&)> answer) {
  return std::make_unique<GreetingHandler>(std::move(secrets), std::move(answer));
}

}  // namespace kvorum::peer
