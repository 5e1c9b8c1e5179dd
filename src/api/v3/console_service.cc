#include <algorithm>

#include "api/v3/call.h"
#include "api/v3/clients_report.h"
#include "api/v3/core.h"
#include "api/v3/errors.h"
#include "api/v3/long_read.h"
#include "api/v3/older_clients.h"
#include "base/prefix.h"
#include "base/version.h"
#include "proto/console.pb.h"
#include "store/apply/control_entry.h"
#include "store/quotas/enforcer.h"

namespace kvorum::api_v3 {
namespace {

using reads::KeyTree;

constexpr int64_t kMaxEntries = 1000;
constexpr int64_t kLookupsPerEntry = 3;
constexpr size_t kMaxSeparatorBytes = 64;
constexpr std::string_view kOpenEnd("\0", 1);

template <typename Ranges>
void Add(const auth::RangeSet& keys, Ranges* ranges) {
  for (const auth::RangeSet::Interval& interval : keys.intervals()) {
    kvorumpb::KeyRange& range = *ranges->Add();
    range.set_key(interval.from.empty() ? std::string(kOpenEnd) : interval.from);
    range.set_range_end(interval.to.empty() ? std::string(kOpenEnd) : interval.to);
  }
}

/// The client no longer has the token, so only this member can finish a logout that found no quorum.
void RepeatLogout(member::Member& member, http::Loop& loop, uint32_t id, int attempts) {
  loop.PostAfter(std::chrono::seconds(1), [&member, &loop, id, attempts] {
    member.writes().ProposeControl(apply::Logout{id}, member::Leader::kAny,
                                   [&member, &loop, id, attempts](const apply::Result& result) {
                                     if (!result.status.ok() && attempts > 1)
                                       RepeatLogout(member, loop, id, attempts - 1);
                                   });
  });
}

void Logout(Call call) {
  constexpr int kMaxAttempts = 3600;
  const absl::StatusOr<auth::Identity> caller = call.Identify();
  if (!caller.ok()) return call.Fail(caller.status());
  kvorumpb::LogoutResponse response;
  response.set_stays_valid(caller->by_token && call.core().options().credentials.jwt != nullptr);
  member::Member& member = call.member();
  const auto reply = [body = response.SerializeAsString()](Call done, const absl::Status&) {
    done.Reply(done.member().current_revision(), done.member().status().term, body);
  };
  if (!caller->by_token || response.stays_valid()) return reply(std::move(call), absl::OkStatus());
  const uint32_t id = auth::SimpleTokens::IdOf(TokenOf(call.info()).value_or(""));
  member.tokens().Forget(id);  // also without a quorum
  if (!member.profile().affects_cluster()) return reply(std::move(call), absl::OkStatus());
  http::Loop& loop = call.loop();
  member.writes().ProposeControl(
      apply::Logout{id}, member::Leader::kAny,
      [&member, &loop, id,
       answer = AnswerOnLoop<absl::Status>(std::move(call), reply)](const apply::Result& result) mutable {
        if (!result.status.ok()) RepeatLogout(member, loop, id, kMaxAttempts);
        answer(result.status);
      });
}

void Session(Call call) {
  member::Member& member = call.member();
  const auth::Store& users = member.auth();
  const absl::StatusOr<auth::Identity> caller = call.Identify();
  if (!caller.ok()) return call.Fail(caller.status());
  kvorumpb::SessionResponse response;
  response.set_authentication(users.enabled());
  response.set_user(caller->user);
  if (const auto reach = users.ReachOf(*caller, auth::Access::kRead); reach.ok()) {
    Add(reach->keys, response.mutable_readable());
    response.set_member_name(member.options().name);
    response.set_version(std::string(kKvorumVersion));
  }
  if (const auto reach = users.ReachOf(*caller, auth::Access::kWrite);
      reach.ok() && member.profile().affects_cluster()) {
    Add(reach->keys, response.mutable_writable());
  }
  response.set_administrator(users.CheckAdmin(caller->user).ok());
  if (response.administrator() && member.history() != nullptr) {
    if (const std::optional<member::ArchiveStatus> archive = member.history()->archive()) {
      response.set_archive(call.core().options().archive);
      response.set_archive_lag_seconds(std::chrono::floor<std::chrono::seconds>(archive->lag).count());
      response.set_archive_error(archive->error);
      response.set_archive_awaits_base_backup(archive->awaits_base_backup);
      const auto range = archive->restorable.value_or(member::ArchiveStatus::Range());
      response.set_archive_from_unix_seconds(range.from_unix_seconds);
      response.set_archive_to_unix_seconds(range.to_unix_seconds);
      response.set_archive_from_revision(range.from_revision);
      response.set_archive_to_revision(range.to_revision);
    }
  }
  call.Reply(member.current_revision(), member.status().term, response.SerializeAsString());
}

size_t ClampLimit(int64_t limit) {
  return static_cast<size_t>(limit <= 0 ? kMaxEntries : std::min(limit, kMaxEntries));
}

template <typename Entries>
void Add(const std::vector<KeyTree::Entry>& found, Entries* entries) {
  for (const KeyTree::Entry& entry : found) {
    kvorumpb::LevelEntry& out = *entries->Add();
    out.set_name(entry.name);
    out.set_is_prefix(entry.is_prefix);
    out.set_keys(entry.keys);
    out.set_mod_revision(entry.mod_revision);
  }
}

/// A call waits for its turn as a typical long read, but counts as the work that it turned out to be.
/// Otherwise the console's polling would rank above busy clients.
void CorrectCost(Call& call, int64_t keys) { call.AddCost(admission::ReadCost(keys) - kTypicalLongReadCost); }

/// Runs `read(tree)` on a thread for long reads, and replies with `respond(call, result)`.
template <typename Read, typename Respond>
void ReadTree(Call call, Read read, Respond respond) {
  const absl::StatusOr<auth::Identity> caller = call.Identify();
  if (!caller.ok()) return call.Fail(caller.status());
  absl::StatusOr<KeyTree> tree = call.member().reads().Open(*caller).Tree();
  if (!tree.ok()) return call.Fail(tree.status());
  ReadOffLoop(
      std::move(call), kTypicalLongReadCost,
      [tree = *std::move(tree), read = std::move(read)](const std::atomic<bool>&) { return read(tree); },
      [respond](Call answered, const auto& found) {
        const std::string body = respond(answered, found).SerializeAsString();
        const int64_t revision = answered.member().current_revision();
        const uint64_t term = answered.member().status().term;
        answered.Reply(revision, term, body);
      });
}

void Level(Call call) {
  kvorumpb::LevelRequest request;
  if (!Parse(call.request(), &request)) return call.FailWith(MalformedRequestError());
  if (request.separator().empty()) request.set_separator("/");
  if (request.separator().size() > kMaxSeparatorBytes) {
    return call.FailWith(absl::InvalidArgumentError("kvorum: the separator is too long"));
  }
  ReadTree(
      std::move(call),
      [request](const KeyTree& tree) {
        return tree.Level(request.prefix(), request.separator(), request.from(), ClampLimit(request.limit()));
      },
      [](Call& answered, const KeyTree::Page& page) {
        CorrectCost(answered, kLookupsPerEntry * std::ssize(page.entries));
        kvorumpb::LevelResponse response;
        Add(page.entries, response.mutable_entries());
        response.set_next(page.next);
        response.set_keys(page.keys);
        return response;
      });
}

void Search(Call call) {
  kvorumpb::SearchRequest request;
  if (!Parse(call.request(), &request)) return call.FailWith(MalformedRequestError());
  if (request.text().empty())
    return call.FailWith(absl::InvalidArgumentError("kvorum: no text to search for"));
  ReadTree(
      std::move(call),
      [request](const KeyTree& tree) {
        return tree.Search(request.text(), request.from(), ClampLimit(request.limit()));
      },
      [](Call& answered, const KeyTree::Page& page) {
        CorrectCost(answered, page.keys);
        kvorumpb::SearchResponse response;
        Add(page.entries, response.mutable_found());
        response.set_next(page.next);
        response.set_searched(page.keys);
        return response;
      });
}

/// `Out` is a PrefixUsage or a UsageResponse.
template <typename Out>
void SetSize(const reads::Size& size, Out& out) {
  out.set_keys(size.keys);
  out.set_bytes(size.bytes);
  out.set_stored_bytes(size.stored_bytes);
  out.set_history_bytes(size.history_bytes);
  out.set_stored_history_bytes(size.stored_history_bytes);
}

void ReplyWithFullPrefixes(Call call) {
  member::Member& member = call.member();
  const absl::StatusOr<auth::Identity> caller = call.Identify();
  if (!caller.ok()) return call.Fail(caller.status());
  if (const auto reach = member.auth().ReachOf(*caller, auth::Access::kRead); !reach.ok())
    return call.Fail(reach.status());
  kvorumpb::UsageResponse response;
  for (const quotas::PrefixUsage& full : member.prefix_quotas().nearly_full()) {
    if (!member.auth().CheckRange(*caller, auth::Access::kRead, full.prefix, PrefixEnd(full.prefix)).ok())
      continue;
    kvorumpb::PrefixQuota::Prefix& out = *response.add_full_prefixes();
    out.set_name(full.prefix);
    out.set_keys(full.usage.keys);
    out.set_bytes(full.usage.bytes);
    out.set_share(full.share);
  }
  call.Reply(member.current_revision(), member.status().term, response.SerializeAsString());
}

void Usage(Call call) {
  using Order = reads::UsageQuery::Order;
  static_assert(static_cast<int>(Order::kStoredBytes) == kvorumpb::UsageRequest::STORED_BYTES &&
                static_cast<int>(Order::kStoredHistoryBytes) == kvorumpb::UsageRequest::Order_MAX);
  kvorumpb::UsageRequest request;
  if (!Parse(call.request(), &request)) return call.FailWith(MalformedRequestError());
  if (request.only_full_prefixes()) return ReplyWithFullPrefixes(std::move(call));
  if (!kvorumpb::UsageRequest::Order_IsValid(request.order()))
    return call.FailWith(absl::InvalidArgumentError("kvorum: unknown order"));
  if (request.depth() < 0) return call.FailWith(absl::InvalidArgumentError("kvorum: the depth is negative"));
  const reads::UsageQuery query{
      .prefix = request.prefix(),
      .from = {.key = request.from(), .revision = request.from_revision()},
      .depth = request.depth(),
      .order = static_cast<Order>(request.order()),
      // A compressed size can depend on other users' values.
      .hides_compression = !call.core().gate().Admit(call.info(), Audience::kAdministrators).ok()};
  ReadTree(
      std::move(call), [query](const KeyTree& tree) { return tree.Measure(query); },
      [](const Call&, const reads::Usage& usage) {
        kvorumpb::UsageResponse response;
        for (const reads::Size& size : usage.children) {
          kvorumpb::PrefixUsage& out = *response.add_prefixes();
          out.set_name(size.name);
          out.set_is_key(size.is_key);
          SetSize(size, out);
        }
        SetSize(usage.all, response);
        response.set_next(usage.next.key);
        response.set_next_revision(usage.next.revision);
        return response;
      });
}

void Recent(Call call) {
  kvorumpb::RecentRequest request;
  if (!Parse(call.request(), &request)) return call.FailWith(MalformedRequestError());
  ReadTree(
      std::move(call),
      [request](const KeyTree& tree) {
        return tree.Recent(request.after_revision(), ClampLimit(request.limit()), request.prefix());
      },
      [has_prefix = !request.prefix().empty()](Call& call, const KeyTree::Changes& recent) {
        // With a prefix, the number of skipped changes is unknown.
        if (!has_prefix) CorrectCost(call, std::ssize(recent.changes));
        const member::History* history = call.member().history();
        const bool show_users = call.core().gate().Admit(call.info(), Audience::kAdministrators).ok();
        kvorumpb::RecentResponse response;
        response.set_more(recent.more);
        for (const KeyTree::Change& change : recent.changes) {
          kvorumpb::RecentChange& out = *response.add_changes();
          out.set_key(change.key);
          out.set_revision(change.revision);
          out.set_created(change.created);
          out.set_deleted(change.deleted);
          out.set_value_bytes(static_cast<int64_t>(change.value_bytes));
          const auto moment = history == nullptr ? std::nullopt : history->MomentOf(change.revision);
          if (!moment) continue;
          out.set_unix_seconds(
              std::chrono::floor<std::chrono::seconds>(moment->time.time_since_epoch()).count());
          if (show_users) out.set_user(moment->user);
        }
        return response;
      });
}

void Members(Call call) {
  kvorumpb::MembersRequest request;
  if (!Parse(call.request(), &request)) return call.FailWith(MalformedRequestError());
  const auto& report = call.core().options().report_members;
  if (!report)
    return call.FailWith(
        absl::UnimplementedError("kvorum: this server cannot report the state of the members"));
  http::Loop& loop = call.loop();
  report(request.since_unix_seconds(), [call = std::move(call), &loop](std::string body) mutable {
    loop.Post([call = std::move(call), body = std::move(body)]() mutable {
      const int64_t revision = call.member().current_revision();
      const uint64_t term = call.member().status().term;
      call.Reply(revision, term, body);
    });
  });
}

void Clients(Call call) {
  kvorumpb::ClientsResponse response;
  if (call.client() != nullptr) response = ReportClients(call.client()->admission());
  if (const OlderClients* const older = call.core().options().credentials.older_clients) {
    for (const std::string& address : older->addresses()) response.add_older_clients(address);
  }
  response.set_member_name(call.member().options().name);
  call.Reply(call.member().current_revision(), call.member().status().term, response.SerializeAsString());
}

}  // namespace

void RegisterConsole(Core* core, grpc::Server* server) {
  AddUnary(core, server, "/kvorumpb.Console/Session", &Session);
  AddUnary(core, server, "/kvorumpb.Console/Logout", &Logout);
  AddUnary(core, server, "/kvorumpb.Console/Level", &Level);
  AddUnary(core, server, "/kvorumpb.Console/Search", &Search);
  AddUnary(core, server, "/kvorumpb.Console/Usage", &Usage);
  AddUnary(core, server, "/kvorumpb.Console/Recent", &Recent);
  AddUnary(core, server, "/kvorumpb.Console/Clients", &Clients);
  AddUnary(core, server, "/kvorumpb.Console/Members", &Members);
}

}  // namespace kvorum::api_v3
