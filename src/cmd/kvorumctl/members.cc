#include "cmd/kvorumctl/members.h"

#include <vector>

#include "absl/strings/str_join.h"
#include "fmt/format.h"

namespace kvorum::ctl {

absl::StatusOr<uint64_t> MemberFrom(Session& session, const std::string& text, std::string_view error) {
  // Names such as "db1" are hexadecimal, too, but not as long as nearly all IDs.
  constexpr size_t kDigitsOfIds = 14;
  absl::StatusOr<uint64_t> id = IdFrom(IdKind::kMember, text, error);
  if (id.ok() && text.size() >= kDigitsOfIds) return id;
  etcdserverpb::MemberListRequest request;
  request.set_linearizable(true);  // a name may have gone to a new member
  const auto list =
      session.Read<etcdserverpb::MemberListResponse>("/etcdserverpb.Cluster/MemberList", request);
  if (!list.ok()) return list.status();
  std::vector<uint64_t> named;
  std::vector<std::string> all;
  for (const etcdserverpb::Member& member : list->members()) {
    if (id.ok() && member.id() == *id) return id;
    if (member.name() == text && !text.empty()) named.push_back(member.id());
    all.push_back(fmt::format("{} ({:x})", Quoted(member.name()), member.id()));
  }
  if (named.size() == 1) return named[0];
  if (named.empty() && id.ok()) return id;
  return cli::WithAdvice(
      named.empty() ? id.status() : BadArguments("several members have this name: use the ID"),
      fmt::format("The members are {}.", absl::StrJoin(all, ", ")));
}

}  // namespace kvorum::ctl
