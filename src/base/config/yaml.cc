#include "base/config/yaml.h"

#include <yaml.h>

#include <algorithm>
#include <charconv>
#include <cmath>
#include <deque>
#include <limits>
#include <optional>
#include <set>

#include "absl/strings/escaping.h"
#include "absl/strings/match.h"
#include "base/check.h"
#include "base/config/go_text.h"
#include "base/status.h"
#include "base/text.h"
#include "fmt/format.h"

namespace kvorum::config {
namespace {

/// Limits the stack that the recursive conversion uses.
constexpr int kMaxDepth = 200;
/// Limit the total nodes and text that aliases expand to. A few lines can expand to billions of nodes.
constexpr int kMaxAliased = 200'000;
constexpr size_t kMaxAliasedBytes = size_t{128} << 20;
/// The prefix of a %TAG directive is copied into each tagged value.
constexpr size_t kMaxTagPrefixBytes = 256;

constexpr std::string_view kTagPrefix = "tag:yaml.org,2002:";

absl::Status ErrorAt(int line, std::string_view cause) {
  return absl::InvalidArgumentError(fmt::format("invalid YAML: line {}: {}", line, cause));
}

/// A node of the syntax tree, before aliases and merges are expanded.
struct Node {
  enum class Kind : uint8_t { kScalar, kList, kMap, kAlias };

  Kind kind = Kind::kScalar;
  int line = 0;
  bool plain = false;                 ///< a scalar without quotes and tag
  std::string tag;                    ///< a scalar's tag, without kTagPrefix
  std::string text;                   ///< of a scalar; the name of an alias
  std::vector<const Node*> children;  ///< items, alternating keys and values, or an alias's target
};

/// Builds nodes from libyaml's events.
class Parser {
 public:
  explicit Parser(std::string_view content) : content_(content.empty() ? "\n" : content) {
    KVORUM_CHECK(yaml_parser_initialize(&parser_) == 1, "out of memory");
    yaml_parser_set_input_string(&parser_, reinterpret_cast<const unsigned char*>(content_.data()),
                                 content_.size());
  }
  ~Parser() {
    yaml_event_delete(&event_);
    yaml_parser_delete(&parser_);
  }
  Parser(const Parser&) = delete;
  Parser& operator=(const Parser&) = delete;

  /// Returns the first document's root, which the parser owns, or null if the file has no document.
  absl::StatusOr<const Node*> ReadDocument() {
    KVORUM_RETURN_IF_ERROR(Next());  // the stream's start
    KVORUM_RETURN_IF_ERROR(Next());
    if (event_.type == YAML_STREAM_END_EVENT) return nullptr;
    return ReadStartedDocument();
  }

  /// REQUIRES: the current event is a document's start
  absl::StatusOr<const Node*> ReadStartedDocument() {
    KVORUM_RETURN_IF_ERROR(CheckTagPrefixes());
    KVORUM_RETURN_IF_ERROR(Next());
    KVORUM_ASSIGN_OR_RETURN(const Node* root, ReadNode(1));
    KVORUM_RETURN_IF_ERROR(Next());  // the document's end
    return root;
  }

  /// The line of any content after the document that was read, or 0.
  int TrailingContentLine() {
    if (!Next().ok()) return static_cast<int>(parser_.problem_mark.line) + 1;
    return event_.type == YAML_DOCUMENT_START_EVENT ? Line() : 0;
  }

  bool IsAtDocumentStart() const { return event_.type == YAML_DOCUMENT_START_EVENT; }

 private:
  absl::Status Next() {
    yaml_event_delete(&event_);
    if (yaml_parser_parse(&parser_, &event_) == 1) return absl::OkStatus();
    const int line = parser_.error == YAML_READER_ERROR ? LineOf(parser_.problem_offset)
                                                        : static_cast<int>(parser_.problem_mark.line) + 1;
    const std::string key = KeyOn(line);
    const std::string problem = parser_.problem == nullptr ? "unknown problem" : parser_.problem;
    return ErrorAt(line, key.empty() ? problem : fmt::format("{} ({})", problem, key));
  }

  /// REQUIRES: the current event is a document's start
  absl::Status CheckTagPrefixes() const {
    const auto& directives = event_.data.document_start.tag_directives;
    for (const yaml_tag_directive_t* directive = directives.start; directive != directives.end; ++directive) {
      const std::string_view prefix = reinterpret_cast<const char*>(directive->prefix);
      if (prefix.size() > kMaxTagPrefixBytes) return ErrorAt(Line(), "the prefix of a %TAG is too long");
    }
    return absl::OkStatus();
  }

  int Line() const { return static_cast<int>(event_.start_mark.line) + 1; }

  /// The line of a byte of the file.
  int LineOf(size_t offset) const {
    const std::string_view before = content_.substr(0, offset);
    int line = 1;
    for (size_t i = 0; i < before.size(); ++i) {
      line += before[i] == '\n' || (before[i] == '\r' && content_.substr(i + 1, 1) != "\n") ? 1 : 0;
    }
    return line;
  }

  /// The configuration key at the start of a line; empty if there is none.
  std::string KeyOn(int wanted) const {
    size_t start = 0;
    for (int line = 1; line < wanted && start < content_.size(); ++line) {
      start = content_.find_first_of("\r\n", start);
      if (start == std::string_view::npos) return "";
      start += content_.substr(start, 2) == "\r\n" ? 2 : 1;
    }
    const size_t begin = content_.find_first_not_of(" \t", start);
    if (begin == std::string_view::npos) return "";
    const size_t end =
        content_.find_first_not_of("abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789-_", begin);
    if (end == std::string_view::npos || content_[end] != ':') return "";
    return std::string(content_.substr(begin, end - begin));
  }

  /// Reads the node that begins with the current event.
  absl::StatusOr<const Node*> ReadNode(int depth) {
    if (depth > kMaxDepth) return ErrorAt(Line(), "nested too deeply");
    Node& node = nodes_.emplace_back();
    node.line = Line();
    switch (event_.type) {
      case YAML_ALIAS_EVENT:
        return ReadAlias(&node);
      case YAML_SCALAR_EVENT:
        node.plain = event_.data.scalar.plain_implicit != 0;
        node.text.assign(reinterpret_cast<const char*>(event_.data.scalar.value), event_.data.scalar.length);
        if (event_.data.scalar.tag != nullptr)
          node.tag = reinterpret_cast<const char*>(event_.data.scalar.tag);
        if (node.tag.starts_with(kTagPrefix)) node.tag.erase(0, kTagPrefix.size());
        Remember(event_.data.scalar.anchor, node);
        return &node;
      case YAML_SEQUENCE_START_EVENT:
        node.kind = Node::Kind::kList;
        Remember(event_.data.sequence_start.anchor, node);
        break;
      case YAML_MAPPING_START_EVENT:
        node.kind = Node::Kind::kMap;
        Remember(event_.data.mapping_start.anchor, node);
        break;
      default:
        return ErrorAt(node.line, "unexpected end of a value");
    }
    while (true) {
      KVORUM_RETURN_IF_ERROR(Next());
      if (event_.type == YAML_SEQUENCE_END_EVENT || event_.type == YAML_MAPPING_END_EVENT) return &node;
      KVORUM_ASSIGN_OR_RETURN(const Node* child, ReadNode(depth + 1));
      node.children.push_back(child);
    }
  }

  absl::StatusOr<const Node*> ReadAlias(Node* node) {
    node->kind = Node::Kind::kAlias;
    node->text = reinterpret_cast<const char*>(event_.data.alias.anchor);
    const auto target = anchors_.find(node->text);
    if (target == anchors_.end()) {
      // A password that begins with an asterisk looks like an alias.
      const bool is_secret = absl::EqualsIgnoreCase(KeyOn(node->line), "password");
      return ErrorAt(node->line,
                     fmt::format("unknown anchor '{}' referenced", is_secret ? "***" : node->text));
    }
    node->children.push_back(target->second);
    return node;
  }

  void Remember(const yaml_char_t* anchor, const Node& node) {
    if (anchor != nullptr) anchors_[reinterpret_cast<const char*>(anchor)] = &node;
  }

  const std::string_view content_;
  yaml_parser_t parser_{};
  yaml_event_t event_{};
  std::deque<Node> nodes_;
  std::map<std::string, const Node*> anchors_;
};

std::optional<bool> Truth(std::string_view word) {
  for (std::string_view yes : {"true", "True", "TRUE", "yes", "Yes", "YES", "on", "On", "ON", "y", "Y"}) {
    if (word == yes) return true;
  }
  for (std::string_view no : {"false", "False", "FALSE", "no", "No", "NO", "off", "Off", "OFF", "n", "N"}) {
    if (word == no) return false;
  }
  return std::nullopt;
}

bool IsNull(std::string_view word) {
  return word.empty() || word == "~" || word == "null" || word == "Null" || word == "NULL";
}

/// `.inf`, `-.Inf`, `.NaN`.
std::optional<double> NamedReal(std::string_view word) {
  for (std::string_view name : {".nan", ".NaN", ".NAN"}) {
    if (word == name) return std::numeric_limits<double>::quiet_NaN();
  }
  const bool negative = word.starts_with('-');
  if (negative || word.starts_with('+')) word.remove_prefix(1);
  for (std::string_view name : {".inf", ".Inf", ".INF"}) {
    if (word == name) return std::numeric_limits<double>::infinity() * (negative ? -1 : 1);
  }
  return std::nullopt;
}

/// Parses a decimal floating-point number. Returns nullopt on overflow.
std::optional<double> DecimalReal(std::string_view word) {
  const std::string_view magnitude = word.substr(word.starts_with('-') || word.starts_with('+') ? 1 : 0);
  if (magnitude.empty() || !std::string_view(".0123456789").contains(magnitude[0])) {
    return std::nullopt;
  }
  if (word.starts_with('+')) word.remove_prefix(1);
  double value = 0;
  const auto [end, error] = std::from_chars(word.data(), word.data() + word.size(), value);
  if (end != word.data() + word.size()) return std::nullopt;
  // An underflow yields 0.
  if (error == std::errc::result_out_of_range && word.find('-', 1) == std::string_view::npos)
    return std::nullopt;
  return value;
}

/// Parses a plain scalar as a number, if possible.
std::optional<YamlValue> Number(std::string_view word) {
  if (const std::optional<double> named = NamedReal(word)) return YamlValue{*named};
  if (word.empty() || !std::string_view("+-.0123456789").contains(word[0])) {
    return std::nullopt;
  }
  std::string digits(word);
  if (word[0] != '.') std::erase(digits, '_');
  int64_t integer = 0;
  if (ParseInt(digits, &integer) == NumberError::kNone) return YamlValue{integer};
  uint64_t natural = 0;
  if (ParseUint(digits, std::numeric_limits<uint64_t>::max(), &natural) == NumberError::kNone) {
    return YamlValue{natural};
  }
  if (const std::optional<double> real = DecimalReal(digits)) return YamlValue{*real};
  return std::nullopt;
}

std::string_view TagOf(const YamlValue& value) {
  constexpr std::string_view kTags[] = {"null", "bool", "int", "int", "float", "str", "seq", "map"};
  return kTags[value.data.index()];
}

/// Determines a scalar's type from the tag, or from the text of a plain scalar.
absl::StatusOr<YamlValue> Resolve(const Node& node) {
  const std::string& tag = node.tag;
  if (tag == "binary") {
    std::string bytes;
    std::string text = node.text;
    std::erase_if(text, [](char c) { return c == '\n' || c == '\r'; });
    if (absl::Base64Unescape(text, &bytes)) return YamlValue{std::move(bytes)};
    return ErrorAt(node.line, "!!binary value contains invalid base64 data");
  }
  const bool has_typed_tag = tag == "bool" || tag == "int" || tag == "float" || tag == "null";
  if (!has_typed_tag && !(tag.empty() && node.plain)) return YamlValue{node.text};

  YamlValue value{node.text};
  if (IsNull(node.text)) {
    value = YamlValue{};
  } else if (const std::optional<bool> truth = Truth(node.text)) {
    value = YamlValue{*truth};
  } else if (std::optional<YamlValue> number = Number(node.text)) {
    value = *std::move(number);
  }
  if (tag.empty() || tag == TagOf(value)) return value;
  const int64_t* integer = std::get_if<int64_t>(&value.data);
  if (tag == "float" && integer != nullptr) return YamlValue{static_cast<double>(*integer)};
  return ErrorAt(node.line, fmt::format("cannot decode !!{} `{}` as a !!{}", TagOf(value), node.text, tag));
}

/// Converts nodes to values, and expands aliases and merges.
class Converter {
 public:
  absl::StatusOr<YamlValue> Convert(const Node& node, int depth) {
    KVORUM_RETURN_IF_ERROR(Visit(node, depth));
    YamlValue value;
    switch (node.kind) {
      case Node::Kind::kAlias:
        KVORUM_RETURN_IF_ERROR(Follow(node, [&](const Node& target) -> absl::Status {
          KVORUM_ASSIGN_OR_RETURN(value, Convert(target, depth));
          return absl::OkStatus();
        }));
        break;
      case Node::Kind::kScalar: {
        KVORUM_ASSIGN_OR_RETURN(value, Resolve(node));
        const double* real = std::get_if<double>(&value.data);
        if (real != nullptr && !std::isfinite(*real)) {
          return ErrorAt(node.line, fmt::format("{} is not a JSON value", node.text));
        }
        break;
      }
      case Node::Kind::kList: {
        YamlValue::List list;
        for (const Node* child : node.children) {
          KVORUM_ASSIGN_OR_RETURN(YamlValue element, Convert(*child, depth + 1));
          list.push_back(std::move(element));
        }
        value.data = std::move(list);
        break;
      }
      case Node::Kind::kMap: {
        Entries entries;
        KVORUM_RETURN_IF_ERROR(Fill(node, depth + 1, &entries));
        YamlValue::Map map;
        for (auto& [key, entry] : entries) map.push_back(std::move(entry));
        value.data = std::move(map);
        break;
      }
    }
    value.line = node.line;
    return value;
  }

 private:
  using Entries = std::map<std::string, YamlEntry>;

  /// Enforces the limits. Called for every use of a node.
  absl::Status Visit(const Node& node, int depth) {
    if (depth > kMaxDepth) return ErrorAt(node.line, "nested too deeply");
    if (open_.empty()) return absl::OkStatus();
    aliased_bytes_ += node.text.size();
    if (++aliased_ <= kMaxAliased && aliased_bytes_ <= kMaxAliasedBytes) return absl::OkStatus();
    return ErrorAt(node.line, "document contains excessive aliasing");
  }

  template <typename Use>
  absl::Status Follow(const Node& alias, const Use& use) {
    if (std::ranges::contains(open_, &alias)) {
      return ErrorAt(alias.line, fmt::format("anchor '{}' value contains itself", alias.text));
    }
    open_.push_back(&alias);
    absl::Status status = use(*alias.children[0]);
    open_.pop_back();
    return status;
  }

  /// Adds the map's entries in order. The last value of a key wins, even if merged. `depth` is the entries'.
  absl::Status Fill(const Node& map, int depth, Entries* entries) {
    std::set<std::string> own_keys;  // overriding a merged key is no repetition
    for (size_t i = 0; i + 1 < map.children.size(); i += 2) {
      const Node& key = *map.children[i];
      const Node& value = *map.children[i + 1];
      const bool merges =
          key.kind == Node::Kind::kScalar && key.text == "<<" && (key.plain || key.tag == "merge");
      if (merges) {
        KVORUM_RETURN_IF_ERROR(Merge(value, depth, entries));
        continue;
      }
      KVORUM_ASSIGN_OR_RETURN(std::string name, KeyText(key, depth));
      KVORUM_ASSIGN_OR_RETURN(YamlValue converted, Convert(value, depth));
      YamlEntry& entry = (*entries)[name];
      if (!own_keys.insert(name).second) entry.replaced.push_back(std::move(entry.value));
      entry = {std::move(name), key.line, std::move(converted), std::move(entry.replaced)};
    }
    return absl::OkStatus();
  }

  absl::Status Merge(const Node& value, int depth, Entries* entries) {
    if (value.kind != Node::Kind::kList) return MergeOne(value, depth, entries);
    KVORUM_RETURN_IF_ERROR(Visit(value, depth));
    for (auto child = value.children.rbegin(); child != value.children.rend(); ++child) {
      KVORUM_RETURN_IF_ERROR(MergeOne(**child, depth, entries));
    }
    return absl::OkStatus();
  }

  absl::Status MergeOne(const Node& value, int depth, Entries* entries) {
    KVORUM_RETURN_IF_ERROR(Visit(value, depth));
    const Node& target = value.kind == Node::Kind::kAlias ? *value.children[0] : value;
    if (target.kind != Node::Kind::kMap) {
      return ErrorAt(value.line, "map merge requires map or sequence of maps as the value");
    }
    if (value.kind != Node::Kind::kAlias) return Fill(value, depth + 1, entries);
    return Follow(value, [&](const Node& map) { return Fill(map, depth + 1, entries); });
  }

  absl::StatusOr<std::string> KeyText(const Node& node, int depth) {
    KVORUM_ASSIGN_OR_RETURN(const YamlValue key, Convert(node, depth));
    if (const auto* text = std::get_if<std::string>(&key.data)) return *text;
    if (const auto* truth = std::get_if<bool>(&key.data)) return std::string(*truth ? "true" : "false");
    if (const auto* integer = std::get_if<int64_t>(&key.data)) return fmt::format("{}", *integer);
    if (const auto* real = std::get_if<double>(&key.data)) return fmt::format("{}", *real);
    return ErrorAt(node.line, fmt::format("a key cannot be of the type !!{}", TagOf(key)));
  }

  std::vector<const Node*> open_;  // aliases that are being followed
  int aliased_ = 0;
  size_t aliased_bytes_ = 0;
};

}  // namespace

absl::StatusOr<YamlFile> ReadYaml(std::string_view content) {
  KVORUM_ASSIGN_OR_RETURN(const std::string_view text, DecodeText(content));
  Parser parser(text);
  YamlFile file;
  KVORUM_ASSIGN_OR_RETURN(const Node* root, parser.ReadDocument());
  if (root == nullptr) return file;
  Converter converter;
  KVORUM_ASSIGN_OR_RETURN(file.root, converter.Convert(*root, 1));
  file.rest_line = parser.TrailingContentLine();
  while (parser.IsAtDocumentStart()) {
    const absl::StatusOr<const Node*> next = parser.ReadStartedDocument();
    if (!next.ok()) break;
    absl::StatusOr<YamlValue> document = converter.Convert(**next, 1);
    if (!document.ok()) break;
    file.rest.push_back(*std::move(document));
    parser.TrailingContentLine();
  }
  return file;
}

}  // namespace kvorum::config
