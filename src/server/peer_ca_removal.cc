#include "server/peer_ca_removal.h"

#include <algorithm>
#include <chrono>
#include <utility>
#include <vector>

#include "net/http/io/dialer.h"
#include "net/http/tls/trust.h"

namespace kvorum::server {
namespace {

constexpr std::chrono::seconds kCheckInterval(2);
constexpr std::chrono::seconds kHandshakeTimeout(5);

}  // namespace

/// One handshake with each voter. Open connections do not count, because they began with earlier
/// certificates. Shared with the handshakes, and used on the executor.
struct PeerCaRemoval::Round {
  std::shared_ptr<const http::Trust> of_server;
  std::shared_ptr<const http::Trust> of_client;
  size_t voters = 0;
  size_t answered = 0;
  size_t accepted = 0;
};

PeerCaRemoval::PeerCaRemoval(const Parts& parts) : parts_(parts) { CheckLater(); }

void PeerCaRemoval::CheckLater() {
  parts_.executor->PostAfter(kCheckInterval, [this] { Check(); });
}

void PeerCaRemoval::Check() {
  const SideTls& peers = *parts_.peers;
  const auto round = std::make_shared<Round>(Round{.of_server = http::PendingRemoval(*peers.server),
                                                   .of_client = http::PendingRemoval(*peers.client)});
  std::vector<cluster::Member> voters;
  if (round->of_server != nullptr || round->of_client != nullptr) voters = parts_.cluster->members();
  std::erase_if(voters, [](const cluster::Member& member) { return !member.votes(); });
  round->voters = voters.size();
  if (voters.empty()) return Finish(/*is_refused=*/false, *round);
  const auto url_of = [](const cluster::Member& member) {
    return config::ParseUrl(member.peer_urls.empty() ? "" : member.peer_urls[0]);
  };
  // A handshake tells nothing about client certificates. So a member with any old certificate keeps its
  // connections, and either those members or the others form a quorum.
  const auto self = std::ranges::find(voters, parts_.cluster->local(), &cluster::Member::id);
  const absl::StatusOr<config::Url> own = self == voters.end() ? absl::NotFoundError("") : url_of(*self);
  if (voters.size() > 1 && own.ok() && own->IsSecure() &&
      !(http::WhyRefused(*peers.server, *peers.client, "") +
        http::WhyRefused(*peers.client, *peers.server, own->Hostname()))
           .empty())
    return Finish(/*is_refused=*/true, *round);
  for (const cluster::Member& voter : voters) {
    const absl::StatusOr<config::Url> url = url_of(voter);
    url.ok() && url->IsSecure() && voter.id != parts_.cluster->local() ? Dial(round, *url)
                                                                       : Count(round, url.ok());
  }
}

void PeerCaRemoval::Dial(const std::shared_ptr<Round>& round, const config::Url& url) {
  parts_.loop->Post([this, round, url] {
    http::Loop& loop = *parts_.loop;
    http::Dialer::Start(
        loop,
        {.host = url.Hostname(), .port = url.Port(), .socket = url.IsSocket() ? url.host + url.path : ""},
        loop.clock().Now() + kHandshakeTimeout,
        [this, round](absl::StatusOr<std::unique_ptr<http::ByteStream>> stream) {
          if (stream.ok()) (*stream)->Close();
          parts_.executor->Post([this, round, is_accepted = stream.ok()] { Count(round, is_accepted); });
        },
        {.context = parts_.peers->client, .protocols = {}});
  });
}

void PeerCaRemoval::Count(const std::shared_ptr<Round>& round, bool is_accepted) {
  if (is_accepted) ++round->accepted;
  const bool has_quorum = round->accepted > round->voters / 2;
  if (has_quorum) {
    http::ConfirmRemoval(*parts_.peers->server, round->of_server);
    http::ConfirmRemoval(*parts_.peers->client, round->of_client);
  }
  if (++round->answered == round->voters) Finish(!has_quorum, *round);
}

void PeerCaRemoval::Finish(bool is_refused, const Round& round) {
  if (!std::exchange(has_refused_, is_refused) && is_refused) {
    KVORUM_LOG(*parts_.logger, kError,
               "keeping the peer connections of a removed CA open, because this member or most voters lack "
               "certificates that --peer-trusted-ca-file accepts",
               {"accepted", round.accepted}, {"voters", round.voters});
  }
  parts_.is_refused->Set(is_refused ? 1 : 0);
  CheckLater();
}

}  // namespace kvorum::server
