#include "cmd/kvorumctl/txn_text.h"

#include <iterator>

#include "absl/strings/ascii.h"
#include "absl/strings/escaping.h"
#include "base/hex.h"
#include "base/status.h"
#include "cmd/cli/exit.h"
#include "cmd/kvorumctl/key_requests.h"
#include "cmd/kvorumctl/session.h"
#include "fmt/format.h"

namespace kvorum::ctl {
namespace {

using etcdserverpb::Compare;

constexpr std::string_view kSpaces = " \t\r\n\f\v";

absl::Status Invalid(std::string_view text) { return cli::ExitWith(cli::kExitInvalidInput, text); }

void SkipSpaces(std::string_view* text) {
  text->remove_prefix(std::min(text->find_first_not_of(kSpaces), text->size()));
}

std::string_view TakeWord(std::string_view* text) {
  const std::string_view word = text->substr(0, text->find_first_of(kSpaces));
  text->remove_prefix(word.size());
  return word;
}

/// The length of the string literal at the start of `text`; 0 if there is no complete literal.
size_t LiteralEnd(std::string_view text) {
  if (text.empty() || (text[0] != '"' && text[0] != '`')) return 0;
  for (size_t i = 1; i < text.size(); ++i) {
    if (text[i] == text[0]) return i + 1;
    if (text[i] == '\\' && text[0] == '"') ++i;
  }
  return 0;
}

/// Go's escapes are C's, except that \x has exactly two digits. Each escape is therefore decoded alone.
std::optional<std::string> Unescape(std::string_view text) {
  std::string value;
  while (!text.empty()) {
    // A piece is one escape, and the plain text up to the next one.
    size_t end = text.find('\\', text[0] == '\\' ? 2 : 1);
    if (text.starts_with("\\x") || text.starts_with("\\X")) {
      end = 4;
      if (text.size() < end || !absl::ascii_isxdigit(static_cast<unsigned char>(text[3])))
        return std::nullopt;
    }
    const std::string piece(text.substr(0, end));
    std::string bytes;
    if (!absl::CUnescape(piece, &bytes)) return std::nullopt;
    value += bytes;
    text.remove_prefix(piece.size());
  }
  return value;
}

absl::Status SetTarget(std::string_view target, const std::string& value, std::string_view line,
                       Compare* compare) {
  const std::optional<int64_t> number = ParseDecimal(value);
  const auto numeric = [&](Compare::CompareTarget which, auto set) -> absl::Status {
    if (!number) return Invalid(fmt::format("invalid txn compare request: {}", line));
    compare->set_target(which);
    (compare->*set)(*number);
    return absl::OkStatus();
  };
  if (target == "ver" || target == "version") return numeric(Compare::VERSION, &Compare::set_version);
  if (target == "c" || target == "create") return numeric(Compare::CREATE, &Compare::set_create_revision);
  if (target == "m" || target == "mod") return numeric(Compare::MOD, &Compare::set_mod_revision);
  if (target == "lease") {
    const std::optional<uint64_t> id = ParseHex(value);
    if (!id) return Invalid(fmt::format("invalid txn compare request: {}", line));
    compare->set_target(Compare::LEASE);
    compare->set_lease(static_cast<int64_t>(*id));
    return absl::OkStatus();
  }
  if (target != "val" && target != "value") {
    return Invalid(fmt::format("malformed comparison: {} (unknown target {})", line, target));
  }
  compare->set_target(Compare::VALUE);
  compare->set_value(value);
  return absl::OkStatus();
}

}  // namespace

std::optional<std::string> TakeQuoted(std::string_view* text) {
  const size_t end = LiteralEnd(*text);
  if (end == 0) return std::nullopt;
  const std::string_view inside = text->substr(1, end - 2);
  std::optional<std::string> value = (*text)[0] == '"' ? Unescape(inside) : std::string(inside);
  if (value) text->remove_prefix(end);
  return value;
}

absl::StatusOr<std::vector<std::string>> WordsOf(std::string_view line) {
  std::vector<std::string> words;
  while (true) {
    SkipSpaces(&line);
    if (line.empty()) return words;
    if (line[0] == '"') {
      const size_t end = LiteralEnd(line);
      if (end == 0) return Invalid(fmt::format("missing closing quote: {}", line));
      const std::optional<std::string> word = TakeQuoted(&line);
      if (!word) return Invalid(fmt::format("unknown escape sequence: {}", line.substr(0, end)));
      words.push_back(*word);
    } else if (line[0] == '\'') {
      const size_t end = line.find('\'', 1);
      if (end == std::string_view::npos) return Invalid(fmt::format("missing closing quote: {}", line));
      words.emplace_back(line.substr(1, end - 1));
      line.remove_prefix(end + 1);
    } else {
      words.emplace_back(TakeWord(&line));
    }
  }
}

absl::StatusOr<Compare> CompareFrom(std::string_view line) {
  const size_t paren = line.find('(');
  if (paren == std::string_view::npos) return Invalid(fmt::format("malformed comparison: {}", line));
  const std::string_view target = line.substr(0, paren);
  std::string_view rest = line.substr(paren + 1);
  const std::optional<std::string> key = TakeQuoted(&rest);
  std::string_view sign;
  std::optional<std::string> value;
  if (key && rest.starts_with(')')) {
    rest.remove_prefix(1);
    SkipSpaces(&rest);
    sign = TakeWord(&rest);
    SkipSpaces(&rest);
    value = TakeQuoted(&rest);
  }
  if (!value) {
    return Invalid(fmt::format("malformed comparison: {}; got {}({}) {} {}", line, target,
                               Quoted(key.value_or("")), sign, Quoted("")));
  }
  SkipSpaces(&rest);
  if (!rest.empty()) {
    return cli::ExitWith(cli::kExitInvalidInput,
                         fmt::format("unexpected text after the comparison: {}", rest),
                         "Write each comparison on its own line. All comparisons must hold.");
  }
  static constexpr std::pair<std::string_view, Compare::CompareResult> kSigns[] = {
      {"=", Compare::EQUAL}, {"!=", Compare::NOT_EQUAL}, {">", Compare::GREATER}, {"<", Compare::LESS}};
  const auto* result =
      std::ranges::find(kSigns, sign, &std::pair<std::string_view, Compare::CompareResult>::first);
  if (result == std::end(kSigns)) {
    return Invalid(
        fmt::format("malformed comparison: {} (unknown operator {}: use =, !=, < or >)", line, sign));
  }
  Compare compare;
  compare.set_key(*key);
  compare.set_result(result->second);
  KVORUM_RETURN_IF_ERROR(SetTarget(target, *value, line, &compare));
  return compare;
}

absl::StatusOr<etcdserverpb::RequestOp> OperationFrom(std::string_view line) {
  KVORUM_ASSIGN_OR_RETURN(const std::vector<std::string> words, WordsOf(line));
  if (words.size() < 2) return Invalid(fmt::format("invalid txn compare request: {}", line));
  const bool is_get = words[0] == "get";
  const bool is_put = words[0] == "put";
  const auto arguments = Arguments::Parse(is_get   ? GetFlags()
                                          : is_put ? PutFlags()
                                                   : DeleteFlags(),
                                          std::span(words).subspan(1));
  if (!arguments.ok() || arguments->help() || (!is_get && !is_put && words[0] != "del")) {
    return Invalid(fmt::format("invalid txn request: {}", line));
  }
  etcdserverpb::RequestOp operation;
  if (is_get) {
    for (const char* flag : {"output", "print-value-only", "stream"}) {
      if (arguments->IsGiven(flag)) return Invalid(fmt::format("--{} cannot be used in a transaction", flag));
    }
    KVORUM_ASSIGN_OR_RETURN(*operation.mutable_request_range(), GetRequest(*arguments));
  } else if (is_put) {
    KVORUM_ASSIGN_OR_RETURN(*operation.mutable_request_put(), PutRequest(*arguments, false));
  } else {
    KVORUM_ASSIGN_OR_RETURN(*operation.mutable_request_delete_range(), DeleteRequest(*arguments));
  }
  return operation;
}

}  // namespace kvorum::ctl
