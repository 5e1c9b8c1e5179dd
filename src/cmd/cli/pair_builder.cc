#include "cmd/cli/pair_builder.h"

#include <algorithm>
#include <charconv>
#include <span>
#include <utility>

#include "absl/strings/ascii.h"
#include "absl/strings/escaping.h"
#include "base/config/go_text.h"
#include "base/status.h"
#include "cmd/cli/exit.h"
#include "fmt/format.h"

namespace kvorum::cli {
namespace {

using Kind = Token::Kind;

constexpr size_t kMaxFrames = 16;
constexpr size_t kShownNameBytes = 60;
constexpr int64_t kMaxTtl = 9'000'000'000;
constexpr std::string_view kPairFields[] = {"key", "value", "key_base64",      "value_base64", "lease",
                                            "ttl", "flags", "create_revision", "mod_revision", "version"};
/// The top-level fields of `etcdctl get -w json`.
constexpr std::string_view kResponseFields[] = {"header", "kvs", "count", "more"};

bool IsAmong(std::span<const std::string_view> names, std::string_view name) {
  return std::ranges::contains(names, name);
}

bool IsBase64(const std::string& text) {
  std::string bytes;
  return absl::Base64Unescape(text, &bytes) && absl::Base64Escape(bytes) == text;
}

absl::Status Invalid(const Token& token, std::string_view name, std::string_view reason) {
  return InvalidLine(token.line, fmt::format("\"{}\" {}", name, reason));
}

absl::StatusOr<std::string> BytesOf(Token token, std::string_view name, bool is_base64) {
  if (token.kind != Kind::kString && token.kind != Kind::kPlain)
    return Invalid(token, name, "is not a string");
  if (!is_base64) return std::move(token.text);
  std::string bytes;
  if (!absl::Base64Unescape(token.text, &bytes)) return Invalid(token, name, "is not valid base64");
  return bytes;
}

std::optional<int64_t> NumberOf(const Token& token, int base) {
  int64_t number = 0;
  const char* const end = token.text.data() + token.text.size();
  const auto [stop, error] = std::from_chars(token.text.data(), end, number, base);
  return error == std::errc() && stop == end ? std::optional(number) : std::nullopt;
}

}  // namespace

absl::Status PairBuilder::Take(Token token) {
  using enum Frame::Role;
  if (token.kind == Kind::kEnd) return Close();
  const Frame::Role role = frames_.empty() ? kPairs : frames_.back().role;
  const bool opens = token.kind == Kind::kMap || token.kind == Kind::kList;
  if (role == kIgnored) return opens ? Open(token, kIgnored) : absl::OkStatus();
  if (role == kPair || role == kMerged)
    return frames_.back().name ? TakeValue(std::move(token)) : TakeName(token);
  if (token.kind == Kind::kMap) return Open(token, role == kMerges ? kMerged : kPair);
  if (frames_.empty() && token.kind == Kind::kList) return Open(token, kPairs);
  if (frames_.empty() && token.kind == Kind::kNull && token.text.empty()) return absl::OkStatus();  // `---`
  return InvalidLine(token.line, frames_.empty()
                                     ? "the file has neither JSON objects nor a YAML list of pairs"
                                     : R"(not a pair of "key" and "value")");
}

absl::Status PairBuilder::TakeName(const Token& token) {
  Frame& frame = frames_.back();
  const std::string name = absl::AsciiStrToLower(token.text);
  const bool is_known = IsAmong(kPairFields, name) ||
                        (frames_.size() == 1 && IsAmong(kResponseFields, name)) ||
                        (name == "<<" && token.kind == Kind::kPlain);
  if (!is_known) {
    return InvalidLine(token.line, fmt::format(R"(unknown field {}: a pair has "key" and "value")",
                                               config::Quoted(token.text.substr(0, kShownNameBytes))));
  }
  if (frame.fields.contains(name)) return Invalid(token, name, "is given twice");
  frame.name = name;
  return absl::OkStatus();
}

absl::Status PairBuilder::TakeValue(Token token) {
  using enum Frame::Role;
  Frame& frame = frames_.back();
  const std::string name = *std::exchange(frame.name, std::nullopt);
  const Token& value =
      frame.fields.emplace(name, Field{std::move(token), frame.fields.size()}).first->second.value;
  const bool is_map = value.kind == Kind::kMap;
  const bool is_list = value.kind == Kind::kList;
  if (name == "header" && is_map) return Open(value, kIgnored);
  if (name == "kvs") return is_list ? Open(value, kPairs) : Invalid(value, name, "is not a list");
  if (name == "<<")
    return is_map || is_list ? Open(value, is_map ? kMerged : kMerges) : Invalid(value, name, "is not a map");
  return is_map || is_list ? Invalid(value, name, "is not a string") : absl::OkStatus();
}

absl::Status PairBuilder::Open(const Token& token, Frame::Role role) {
  if (frames_.size() == kMaxFrames) return InvalidLine(token.line, "nested too deeply");
  const bool is_etcd_format =
      !frames_.empty() && (role == Frame::Role::kPairs || frames_.back().is_etcd_format);
  frames_.push_back({.role = role, .line = token.line, .is_etcd_format = is_etcd_format});
  return absl::OkStatus();
}

absl::Status PairBuilder::Close() {
  using enum Frame::Role;
  Frame frame = std::move(frames_.back());
  frames_.pop_back();
  frame.fields.merge(frame.merged);
  frame.fields.erase("<<");
  if (frame.role == kMerged || frame.role == kMerges) frames_.back().merged.merge(frame.fields);
  if (frame.role != kPair) return absl::OkStatus();
  const auto of_response = [](const auto& field) { return IsAmong(kResponseFields, field.first); };
  if (const auto odd = std::ranges::find_if(frame.fields, of_response); odd != frame.fields.end()) {
    const bool is_response = std::ranges::all_of(frame.fields, of_response) &&
                             (frame.fields.contains("kvs") || !frame.fields.contains("count"));
    if (!is_response)
      return Invalid(odd->second.value, odd->first, "is only valid next to \"kvs\", outside a pair");
    if (const auto more = frame.fields.find("more");
        more != frame.fields.end() && more->second.value.text == "true")
      return Invalid(more->second.value, "more",
                     "shows that the response is truncated: get the keys again without --limit");
    return Finish();
  }
  KVORUM_ASSIGN_OR_RETURN(Pair pair, PairOf(frame));
  ++pairs_;
  ++recent_pairs_;
  return on_pair_(std::move(pair), frame.line);
}

/// A pair of `etcdctl get -w json` has the fields of `get -o json`, but in base64 and in another order.
absl::StatusOr<bool> PairBuilder::IsEtcdFormat(const Frame& frame) const {
  const Fields& fields = frame.fields;
  if (frame.is_etcd_format || options_.encoding != PairOptions::Encoding::kDetect)
    return frame.is_etcd_format || options_.encoding == PairOptions::Encoding::kBase64;
  const auto key = fields.find("key");
  const auto value = fields.find("value");
  const bool has_revision =
      fields.contains("create_revision") || fields.contains("mod_revision") || fields.contains("version");
  if (!has_revision || fields.contains("value_base64") || key == fields.end() ||
      !IsBase64(key->second.value.text))
    return false;
  if (value == fields.end()) return true;
  if (!IsBase64(value->second.value.text)) return false;
  const auto is_at = [&fields](std::string_view name, size_t position) {
    const auto field = fields.find(name);
    return field != fields.end() && field->second.position == position;
  };
  if (is_at("key", 0) && is_at("value", 1) && is_at("create_revision", 2)) return false;
  if (is_at("key", 0) && is_at("create_revision", 1) && is_at("value", 4)) return true;
  return InvalidLine(frame.line, "cannot tell whether this pair is text or base64: set --encoding");
}

absl::StatusOr<Pair> PairBuilder::PairOf(Frame& frame) {
  Fields& fields = frame.fields;
  const bool is_consul_format = fields.contains("flags");
  if (is_consul_format && fields["flags"].value.text != "0" && !options_.ignore_flags)
    return Invalid(fields["flags"].value, "flags",
                   "from Consul cannot be stored: use --ignore-flags to drop them");
  KVORUM_ASSIGN_OR_RETURN(const bool is_etcd_format, is_consul_format ? false : IsEtcdFormat(frame));
  const auto take = [&](const std::string& name, bool is_base64) -> absl::StatusOr<std::string> {
    const auto plain = fields.find(name);
    const auto encoded = fields.find(name + "_base64");
    if (plain == fields.end() && encoded == fields.end())
      return Invalid({.line = frame.line}, name, "is missing");
    if (plain == fields.end()) return BytesOf(std::move(encoded->second.value), encoded->first, true);
    if (encoded != fields.end()) return Invalid(encoded->second.value, name, "is given twice");
    return BytesOf(std::move(plain->second.value), name, is_base64);
  };
  Pair pair;
  KVORUM_ASSIGN_OR_RETURN(pair.key, take("key", is_etcd_format));
  if (pair.key.empty()) return InvalidLine(frame.line, "the key is empty");
  if (is_etcd_format && !fields.contains("value") && !fields.contains("value_base64")) {
    ++without_value_;  // etcdctl omits an empty value
  } else {
    KVORUM_ASSIGN_OR_RETURN(pair.value, take("value", is_etcd_format || is_consul_format));
  }
  if (const size_t bytes = pair.key.size() + pair.value.size(); bytes > options_.max_bytes) {
    return InvalidLine(frame.line,
                       fmt::format("this pair has {} bytes, more than --max-request-bytes allows", bytes));
  }
  if (!options_.ignore_leases) KVORUM_RETURN_IF_ERROR(SetLease(fields, is_etcd_format, &pair));
  return pair;
}

absl::Status PairBuilder::SetLease(const Fields& fields, bool is_etcd_format, Pair* pair) const {
  if (const auto lease = fields.find("lease"); lease != fields.end()) {
    const Token& token = lease->second.value;
    const bool is_number = is_etcd_format || (token.kind != Kind::kString && NumberOf(token, 10));
    const std::optional<int64_t> id = NumberOf(token, is_number ? 10 : 16);
    if (!id) return Invalid(token, "lease", "is not a lease ID");
    pair->lease = *id;
  }
  const auto ttl = fields.find("ttl");
  if (ttl == fields.end()) return absl::OkStatus();
  pair->ttl = NumberOf(ttl->second.value, 10);
  const bool is_valid = pair->ttl >= (pair->lease == 0 ? 1 : 0) && pair->ttl <= kMaxTtl;
  return is_valid ? absl::OkStatus()
                  : Invalid(ttl->second.value, "ttl", "is not a positive number of seconds");
}

absl::Status PairBuilder::Finish() {
  const uint64_t pairs = std::exchange(recent_pairs_, 0);
  if (std::exchange(without_value_, 0) < pairs || pairs == 0) return absl::OkStatus();
  return ExitWith(
      kExitInvalidInput,
      "none of the keys in a response has a value: the file may have been written with --keys-only",
      "If all values are meant to be empty, add \"value\":\"\" to one of the keys.");
}

}  // namespace kvorum::cli
