#include "sim/network.h"

#include "fmt/format.h"
#include "sim/net/socket.h"

namespace kvorum::sim {
namespace {

constexpr Instant kLookupTimeout = 5'000'000'000;

std::string AddressOf(size_t number) { return fmt::format("10.0.{}.{}", number >> 8, number & 0xff); }

}  // namespace

std::string Host::address() const { return AddressOf(number_); }

std::vector<std::shared_ptr<Socket>> Host::AllSockets() const {
  std::vector<std::shared_ptr<Socket>> all;
  all.reserve(sockets_.size());
  for (const auto& [serial, socket] : sockets_) all.push_back(socket.lock());
  return all;
}

void Host::EndProcess(bool power_cut) {
  listeners_.clear();
  has_power_ = has_power_ && !power_cut;
  for (const auto& socket : AllSockets()) power_cut ? socket->Vanish() : socket->HangUp();
}

void Host::ForgetProcess() {
  for (const auto& socket : AllSockets()) socket->Abandon();
  sockets_.clear();
}

void Host::ResetConnections() {
  for (const auto& socket : AllSockets()) socket->Reset();
}

Host& Network::NewHost() {
  Host& host = *hosts_.emplace_back(std::make_unique<Host>(this, owners_.size()));
  owners_.push_back(&host);
  return host;
}

void Network::SetNames(Host& host, const std::vector<std::string>& names) {
  for (const auto& [name, number] : names_) {
    if (owners_[number] == &host) owners_[number] = nullptr;
  }
  for (const std::string& name : names) {
    const auto [entry, is_new] = names_.try_emplace(name, owners_.size());
    if (is_new) owners_.emplace_back();
    owners_[entry->second] = &host;
  }
}

std::pair<http::Loop::Addresses, Instant> Network::LookUp(const std::string& name) {
  if (manner_.lookup_fails_one_in != 0 && scheduler_.chance().OneIn(1, manner_.lookup_fails_one_in))
    return {absl::UnavailableError(fmt::format("lookup {}: i/o timeout", name)), kLookupTimeout};
  const auto found = names_.find(name);
  if (found == names_.end())
    return {absl::NotFoundError(fmt::format("lookup {}: no such host", name)), manner_.min_delay};
  return {std::vector{AddressOf(found->second)}, manner_.min_delay};
}

Host* Network::HostAt(const sockaddr_in& address) const {
  const size_t number = ntohl(address.sin_addr.s_addr) & 0xffff;
  Host* const owner = owners_.at(number);
  const auto lent = owner == nullptr || owner->number_ == number ? lent_.end() : lent_.find(owner->number_);
  return lent == lent_.end() ? owner : lent->second;
}

void Network::HealAll() {
  troubles_.clear();
  lent_.clear();
}

Network::Fate Network::FateOf(const Host& from, const Host& to, size_t bytes) const {
  const auto trouble = troubles_.find({from.number_, to.number_});
  if (trouble != troubles_.end()) {
    if (trouble->second == Trouble::kRefuses) return Fate::kRefused;
    if (trouble->second == Trouble::kDrops || bytes > kSmallBytes) return Fate::kLost;
  }
  return to.has_power_ ? Fate::kArrives : Fate::kLost;
}

Instant Network::Delay(const Host& from, const Host& to) {
  if (&from == &to) return manner_.min_delay;
  return from.distance_ + to.distance_ + scheduler_.Between(manner_.min_delay, manner_.max_delay);
}

}  // namespace kvorum::sim
