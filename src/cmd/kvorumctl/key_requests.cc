#include "cmd/kvorumctl/key_requests.h"

#include <array>
#include <cerrno>
#include <chrono>
#include <cstring>
#include <iostream>
#include <string>
#include <utility>

#include "absl/strings/ascii.h"
#include "base/prefix.h"
#include "base/status.h"
#include "cmd/cli/ending.h"
#include "cmd/cli/extra_words.h"
#include "cmd/cli/password.h"
#include "cmd/kvorumctl/session.h"
#include "fmt/format.h"

namespace kvorum::ctl {
namespace {

using etcdserverpb::RangeRequest;

constexpr std::string_view kPrefixOrFromKey =
    "`--prefix` and `--from-key` cannot be set at the same time, choose one";

/// The range that KEY, [END], --prefix and --from-key name.
template <typename Request>
absl::Status SetRange(const Arguments& arguments, Request* request) {
  const std::vector<std::string>& words = arguments.rest();
  const bool prefix = arguments.IsOn("prefix");
  const bool from_key = arguments.IsOn("from-key");
  request->set_key(words[0]);
  if (words.size() > 1) {
    if (prefix || from_key) {
      return BadArguments(
          "too many arguments, only accept one argument when `--prefix` or `--from-key` is set");
    }
    request->set_range_end(words[1]);
  }
  if (!prefix && !from_key) return absl::OkStatus();
  request->set_range_end(prefix ? PrefixEnd(words[0]) : std::string(1, '\0'));
  if (words[0].empty()) request->set_key(std::string(1, '\0'));
  return absl::OkStatus();
}

absl::Status SetSort(const Arguments& arguments, RangeRequest* request) {
  const std::string order = absl::AsciiStrToUpper(arguments.Text("order"));
  if (order == "ASCEND") {
    request->set_sort_order(RangeRequest::ASCEND);
  } else if (order == "DESCEND") {
    request->set_sort_order(RangeRequest::DESCEND);
  } else if (!order.empty()) {
    return cli::ExitWith(cli::kExitBadFeature, "bad sort order " + arguments.Text("order"));
  }
  static constexpr std::pair<std::string_view, RangeRequest::SortTarget> kTargets[] = {
      {"", RangeRequest::KEY},       {"KEY", RangeRequest::KEY},     {"CREATE", RangeRequest::CREATE},
      {"MODIFY", RangeRequest::MOD}, {"VALUE", RangeRequest::VALUE}, {"VERSION", RangeRequest::VERSION},
  };
  const std::string name = absl::AsciiStrToUpper(arguments.Text("sort-by"));
  const auto* target =
      std::ranges::find(kTargets, name, &std::pair<std::string_view, RangeRequest::SortTarget>::first);
  if (target == std::end(kTargets)) {
    return cli::ExitWith(cli::kExitBadFeature, "bad sort target " + arguments.Text("sort-by"));
  }
  request->set_sort_target(target->second);
  // This is the default order. An explicit sort would make the server read all keys despite a limit.
  if (target->second == RangeRequest::KEY && request->sort_order() == RangeRequest::ASCEND) {
    request->set_sort_order(RangeRequest::NONE);
  }
  return absl::OkStatus();
}

absl::Status SetRevisions(const Arguments& arguments, RangeRequest* request) {
  const auto between = [&](const char* min_flag, const char* max_flag, const char* min_name,
                           const char* max_name, auto set_min, auto set_max) -> absl::Status {
    KVORUM_ASSIGN_OR_RETURN(const int64_t min, IntegerOf(arguments, min_flag));
    KVORUM_ASSIGN_OR_RETURN(const int64_t max, IntegerOf(arguments, max_flag));
    if (max > 0 && min > max) {
      return cli::ExitWith(cli::kExitBadFeature,
                           fmt::format("{}(={}) > {}(={})", min_name, min, max_name, max));
    }
    if (min > 0) (request->*set_min)(min);
    if (max > 0) (request->*set_max)(max);
    return absl::OkStatus();
  };
  KVORUM_RETURN_IF_ERROR(between("min-create-rev", "max-create-rev", "getMinCreateRev", "getMaxCreateRev",
                                 &RangeRequest::set_min_create_revision,
                                 &RangeRequest::set_max_create_revision));
  return between("min-mod-rev", "max-mod-rev", "getMinModRev", "getMaxModRev",
                 &RangeRequest::set_min_mod_revision, &RangeRequest::set_max_mod_revision);
}

/// Reads all of standard input, up to the maximum size of a request.
absl::StatusOr<std::string> ReadValue(const Arguments& arguments) {
  cli::ReserveInputForData();
  const size_t max_bytes = cli::MaxRequestBytes(arguments, cli::ProcessEnvironment());
  std::string value;
  for (std::array<char, 64 << 10> piece{};
       std::cin.read(piece.data(), piece.size()) || std::cin.gcount() > 0;) {
    value.append(piece.data(), static_cast<size_t>(std::cin.gcount()));
    if (value.size() > max_bytes) {
      return cli::ExitWith(
          cli::kExitError,
          fmt::format("standard input has more than the {} bytes of --max-request-bytes", max_bytes));
    }
  }
  if (std::cin.bad())
    return cli::ExitWith(cli::kExitError, fmt::format("read standard input: {}", strerror(errno)));
  return value;
}

}  // namespace

absl::StatusOr<bool> IsSerializable(const std::string& consistency) {
  if (consistency == "s") return true;
  if (consistency == "l") return false;
  return cli::ExitWith(cli::kExitBadFeature, fmt::format("unknown consistency flag {}", Quoted(consistency)));
}

const std::vector<CommandFlag>& GetFlags() {
  static const auto& flags = *new std::vector<CommandFlag>{
      {"consistency", "l", "l: linearizable; s: serializable (served by one member, may be stale)"},
      {"order", "", "ASCEND or DESCEND"},
      {"sort-by", "", "CREATE, KEY, MODIFY, VALUE or VERSION"},
      {"limit", "0", "Maximum number of keys"},
      {"prefix", "false", "All keys that begin with KEY", true},
      {"from-key", "false", "KEY and all keys after it", true},
      {"rev", "0", "Show the keys as they were at this revision"},
      {"keys-only", "false", "Show only the keys", true},
      {"count-only", "false", "Show only the number of keys (with --write-out=fields)", true},
      {"print-value-only", "false", "Show only the values", true},
      {"min-create-rev", "0", "Only keys that were created at this revision or later"},
      {"max-create-rev", "0", "Only keys that were created at this revision or earlier"},
      {"min-mod-rev", "0", "Only keys that were changed at this revision or later"},
      {"max-mod-rev", "0", "Only keys that were changed at this revision or earlier"},
      {"stream", "false", "Let the server send the result in several parts", true},
      {"output", "", "raw: only the bytes of the values; json: JSON with readable text; tree: keys and sizes",
       false, 'o'}};
  return flags;
}

absl::StatusOr<RangeRequest> GetRequest(const Arguments& arguments) {
  KVORUM_RETURN_IF_ERROR(cli::RefuseExtraWords(arguments, 2));
  if (arguments.rest().empty()) {
    return BadArguments("get command needs one argument as key and an optional argument as range_end");
  }
  if (arguments.IsOn("prefix") && arguments.IsOn("from-key")) return BadArguments(kPrefixOrFromKey);
  if (arguments.IsOn("keys-only") && arguments.IsOn("count-only")) {
    return BadArguments("`--keys-only` and `--count-only` cannot be set at the same time, choose one");
  }
  RangeRequest request;
  KVORUM_ASSIGN_OR_RETURN(const bool serializable, IsSerializable(arguments.Text("consistency")));
  request.set_serializable(serializable);
  KVORUM_RETURN_IF_ERROR(SetRange(arguments, &request));
  KVORUM_ASSIGN_OR_RETURN(const int64_t limit, IntegerOf(arguments, "limit"));
  request.set_limit(limit);
  KVORUM_ASSIGN_OR_RETURN(const int64_t revision, IntegerOf(arguments, "rev"));
  if (revision > 0) request.set_revision(revision);
  KVORUM_RETURN_IF_ERROR(SetSort(arguments, &request));
  request.set_keys_only(arguments.IsOn("keys-only"));
  request.set_count_only(arguments.IsOn("count-only"));
  KVORUM_RETURN_IF_ERROR(SetRevisions(arguments, &request));
  return request;
}

const std::vector<CommandFlag>& PutFlags() {
  static const auto& flags = *new std::vector<CommandFlag>{
      {"lease", "0", "ID of a lease in hexadecimal; the key is deleted when the lease ends"},
      {"prev-kv", "false", "Also show the previous value", true},
      {"ignore-value", "false", "Keep the current value", true},
      {"ignore-lease", "false", "Keep the current lease", true}};
  return flags;
}

absl::StatusOr<etcdserverpb::PutRequest> PutRequest(const Arguments& arguments, bool may_read) {
  static constexpr std::string_view kUsage =
      "put command needs 1 argument and input from stdin or 2 arguments";
  const std::vector<std::string>& words = arguments.rest();
  if (words.empty()) return BadArguments(kUsage);
  KVORUM_RETURN_IF_ERROR(cli::RefuseExtraWords(arguments, 2));
  etcdserverpb::PutRequest request;
  request.set_key(words[0]);
  request.set_ignore_value(arguments.IsOn("ignore-value"));
  request.set_ignore_lease(arguments.IsOn("ignore-lease"));
  request.set_prev_kv(arguments.IsOn("prev-kv"));
  if (request.ignore_value()) {
    if (words.size() > 1) return BadArguments("put command needs only 1 argument when 'ignore-value' is set");
  } else if (words.size() > 1) {
    request.set_value(words[1]);
  } else if (may_read) {
    KVORUM_ASSIGN_OR_RETURN(*request.mutable_value(), ReadValue(arguments));
    if (request.value().empty()) return BadArguments(kUsage);
  } else {
    return BadArguments(kUsage);
  }
  KVORUM_ASSIGN_OR_RETURN(const uint64_t lease, IdFrom(IdKind::kLease, arguments.Text("lease"),
                                                       "bad lease ID ({}), expecting ID in Hex"));
  request.set_lease(static_cast<int64_t>(lease));
  return request;
}

const std::vector<CommandFlag>& DeleteFlags() {
  static const auto& flags =
      *new std::vector<CommandFlag>{{"prefix", "false", "All keys that begin with KEY", true},
                                    {"from-key", "false", "KEY and all keys after it", true},
                                    {"range", "false", "With END: delete without a two-second delay", true},
                                    {"prev-kv", "false", "Show the deleted keys and values", true}};
  return flags;
}

absl::StatusOr<etcdserverpb::DeleteRangeRequest> DeleteRequest(const Arguments& arguments) {
  if (arguments.rest().empty() || arguments.rest().size() > 2) {
    return BadArguments("del command needs one argument as key and an optional argument as range_end");
  }
  if (arguments.IsOn("prefix") && arguments.IsOn("from-key")) return BadArguments(kPrefixOrFromKey);
  etcdserverpb::DeleteRangeRequest request;
  KVORUM_RETURN_IF_ERROR(SetRange(arguments, &request));
  request.set_prev_kv(arguments.IsOn("prev-kv"));
  if (arguments.rest().size() > 1 && !arguments.IsOn("range")) {
    cli::PrintNotice(fmt::format(
        "Warning: Keys between {} and {} will be deleted. Please interrupt the command within next "
        "2 seconds to cancel. You can provide `--range` flag to avoid the delay.\n",
        Quoted(arguments.rest()[0]), Quoted(arguments.rest()[1])));
    cli::Pause(std::chrono::seconds(2));
  }
  return request;
}

}  // namespace kvorum::ctl
