#include "cmd/cli/pair_reader.h"

#include <yaml.h>

#include <algorithm>
#include <boost/json/basic_parser_impl.hpp>
#include <map>
#include <utility>
#include <vector>

#include "absl/cleanup/cleanup.h"
#include "absl/strings/escaping.h"
#include "base/check.h"
#include "base/status.h"
#include "base/text.h"
#include "cmd/cli/output.h"
#include "cmd/cli/pair_builder.h"
#include "fmt/format.h"

namespace kvorum::cli {
namespace {

/// Supplies the text, and fails if too many bytes pass without a complete pair.
class PairSource {
 public:
  PairSource(ReadBytes read, const PairOptions& options, OnPair on_pair)
      : text(read, options.file_name),
        builder(options, on_pair),
        max_bytes_(6 * options.max_bytes + (1 << 20)) {}

  absl::StatusOr<std::string_view> Next() {
    KVORUM_ASSIGN_OR_RETURN(const std::string_view piece, text.Next());
    if (std::exchange(pairs_, builder.pairs()) != pairs_) {
      bytes_ = 0;
      since_line_ = text.line();
    }
    bytes_ += piece.size();
    if (bytes_ <= max_bytes_) return piece;
    return InvalidLine(since_line_,
                       fmt::format("the pair that starts here is larger than {}", HumanBytes(max_bytes_)));
  }

  TextReader text;
  PairBuilder builder;

 private:
  const size_t max_bytes_;  // each byte of a pair may be escaped
  size_t bytes_ = 0;
  uint64_t pairs_ = 0;
  int64_t since_line_ = 1;
};

/// The handler for boost::json::basic_parser, which dictates the names.
// NOLINTBEGIN(readability-identifier-naming, readability-convert-member-functions-to-static)
class JsonTokens {
 public:
  using Error = boost::system::error_code;
  using Part = boost::json::string_view;
  static constexpr size_t max_object_size = SIZE_MAX;
  static constexpr size_t max_array_size = SIZE_MAX;
  static constexpr size_t max_key_size = SIZE_MAX;
  static constexpr size_t max_string_size = SIZE_MAX;

  explicit JsonTokens(PairSource* source) : source_(*source) {}

  bool on_document_begin(Error&) { return true; }
  bool on_document_end(Error&) { return true; }
  bool on_object_begin(Error& error) { return Emit(Token::Kind::kMap, "", error); }
  bool on_object_end(size_t, Error& error) { return Emit(Token::Kind::kEnd, "", error); }
  bool on_array_begin(Error& error) { return Emit(Token::Kind::kList, "", error); }
  bool on_array_end(size_t, Error& error) { return Emit(Token::Kind::kEnd, "", error); }
  bool on_key_part(Part part, size_t, Error&) { return Keep(part); }
  bool on_key(Part part, size_t, Error& error) { return Emit(Token::Kind::kString, part, error); }
  bool on_string_part(Part part, size_t, Error&) { return Keep(part); }
  bool on_string(Part part, size_t, Error& error) { return Emit(Token::Kind::kString, part, error); }
  bool on_number_part(Part part, Error&) { return Keep(part); }
  bool on_int64(int64_t, Part part, Error& error) { return Emit(Token::Kind::kLiteral, part, error); }
  bool on_uint64(uint64_t, Part part, Error& error) { return Emit(Token::Kind::kLiteral, part, error); }
  bool on_double(double, Part part, Error& error) { return Emit(Token::Kind::kLiteral, part, error); }
  bool on_bool(bool value, Error& error) {
    return Emit(Token::Kind::kLiteral, value ? "true" : "false", error);
  }
  bool on_null(Error& error) { return Emit(Token::Kind::kNull, "null", error); }
  bool on_comment_part(Part, Error&) { return true; }
  bool on_comment(Part, Error&) { return true; }

  absl::Status status;

 private:
  bool Keep(Part part) {
    text_.append(part.data(), part.size());
    return true;
  }
  bool Emit(Token::Kind kind, Part last, Error& error) {
    Keep(last);
    status =
        source_.builder.Take({.kind = kind, .text = std::exchange(text_, ""), .line = source_.text.line()});
    if (!status.ok()) error = boost::json::error::exception;
    return status.ok();
  }

  PairSource& source_;
  std::string text_;
};
// NOLINTEND(readability-identifier-naming, readability-convert-member-functions-to-static)

/// Any number of JSON values, one after the other.
absl::Status ReadJson(PairSource& source) {
  boost::json::parse_options options;
  options.allow_trailing_commas = true;
  boost::json::basic_parser<JsonTokens> parser(options, &source);
  int64_t begun = 0;  // the line of the value that is being read
  while (true) {
    KVORUM_ASSIGN_OR_RETURN(std::string_view piece, source.Next());
    if (piece.empty()) break;
    while (true) {
      if (begun == 0) {
        piece = WithoutByteOrderMark(piece);  // files were joined
        piece.remove_prefix(std::min(piece.find_first_not_of(" \t\r\n"), piece.size()));
        if (!piece.empty()) begun = source.text.line();
      }
      if (piece.empty()) break;
      boost::system::error_code error;
      piece.remove_prefix(parser.write_some(true, piece.data(), piece.size(), error));
      KVORUM_RETURN_IF_ERROR(parser.handler().status);
      if (error) return InvalidLine(source.text.line(), "invalid JSON: " + error.message());
      if (!parser.done()) break;
      parser.reset();
      begun = 0;
    }
  }
  return begun == 0 ? absl::OkStatus()
                    : InvalidLine(begun, "unexpected end of file in the value that starts here");
}

/// Any number of YAML documents.
class YamlTokens {
 public:
  explicit YamlTokens(PairSource* source) : source_(*source) {
    KVORUM_CHECK(yaml_parser_initialize(&parser_) == 1, "out of memory");
    yaml_parser_set_encoding(&parser_, YAML_UTF8_ENCODING);
    yaml_parser_set_input(&parser_, &YamlTokens::OnRead, this);
  }
  ~YamlTokens() { yaml_parser_delete(&parser_); }
  YamlTokens(const YamlTokens&) = delete;
  YamlTokens& operator=(const YamlTokens&) = delete;

  absl::Status Read() {
    while (true) {
      yaml_event_t event;
      if (yaml_parser_parse(&parser_, &event) != 1) return ParseError();
      const absl::Cleanup release = [&event] { yaml_event_delete(&event); };
      if (event.type == YAML_STREAM_END_EVENT) return absl::OkStatus();
      KVORUM_RETURN_IF_ERROR(Take(event));
    }
  }

 private:
  /// Limits the total size of all anchored values.
  static constexpr size_t kMaxAnchoredBytes = 64 << 20;

  struct Recording {
    std::string anchor;
    size_t depth = 0;
    std::vector<Token> tokens{};
  };

  static std::string TextOf(const yaml_char_t* text) {
    return text == nullptr ? "" : reinterpret_cast<const char*>(text);
  }

  static int OnRead(void* self, unsigned char* buffer, size_t size, size_t* given) {
    YamlTokens& reader = *static_cast<YamlTokens*>(self);
    if (reader.piece_.empty()) reader.status_ = reader.Refill();
    *given = reader.piece_.copy(reinterpret_cast<char*>(buffer), size);
    reader.piece_.remove_prefix(*given);
    return reader.status_.ok() ? 1 : 0;
  }

  absl::Status Refill() {
    KVORUM_ASSIGN_OR_RETURN(piece_, source_.Next());
    if (!piece_.contains("\xc2\x85")) return absl::OkStatus();
    return InvalidLine(source_.text.line(), "YAML treats U+0085 as a line break: write it as \"\\u0085\"");
  }

  absl::Status ParseError() const {
    if (!status_.ok()) return status_;
    const int64_t line = parser_.error == YAML_READER_ERROR
                             ? source_.text.line()
                             : static_cast<int64_t>(parser_.problem_mark.line) + 1;
    return InvalidLine(line,
                       fmt::format("invalid YAML: {}", parser_.problem == nullptr ? "" : parser_.problem));
  }

  absl::Status Take(const yaml_event_t& event) {
    const int64_t line = static_cast<int64_t>(event.start_mark.line) + 1;
    switch (event.type) {
      case YAML_SCALAR_EVENT:
        return TakeScalar(event, line);
      case YAML_MAPPING_START_EVENT:
        return Emit({.kind = Token::Kind::kMap, .line = line}, TextOf(event.data.mapping_start.anchor));
      case YAML_SEQUENCE_START_EVENT:
        return Emit({.kind = Token::Kind::kList, .line = line}, TextOf(event.data.sequence_start.anchor));
      case YAML_MAPPING_END_EVENT:
      case YAML_SEQUENCE_END_EVENT:
        return Emit({.kind = Token::Kind::kEnd, .line = line}, "");
      case YAML_ALIAS_EVENT:
        return TakeAlias(TextOf(event.data.alias.anchor), line);
      default:
        return absl::OkStatus();
    }
  }

  absl::Status TakeScalar(const yaml_event_t& event, int64_t line) {
    const auto& scalar = event.data.scalar;
    Token token{.kind = scalar.plain_implicit != 0 ? Token::Kind::kPlain : Token::Kind::kString,
                .text = std::string(reinterpret_cast<const char*>(scalar.value), scalar.length),
                .line = line};
    const std::string tag = TextOf(scalar.tag);
    if (tag == "tag:yaml.org,2002:binary") {
      if (!absl::Base64Unescape(std::string(token.text), &token.text))
        return InvalidLine(line, "!!binary is not valid base64");
    } else if (!tag.empty() && tag != YAML_STR_TAG && tag != "!") {
      return InvalidLine(line, "unsupported YAML tag: only !!str and !!binary are allowed");
    }
    for (const std::string_view null : {"", "~", "null", "Null", "NULL"}) {
      if (token.kind == Token::Kind::kPlain && token.text == null) token.kind = Token::Kind::kNull;
    }
    return Emit(std::move(token), TextOf(scalar.anchor));
  }

  absl::Status TakeAlias(const std::string& anchor, int64_t line) {
    const auto found = anchors_.find(anchor);
    if (found == anchors_.end()) return InvalidLine(line, fmt::format("unknown anchor {}", anchor));
    for (Token token : found->second) {
      token.line = line;
      KVORUM_RETURN_IF_ERROR(Emit(std::move(token), ""));
    }
    return absl::OkStatus();
  }

  absl::Status Emit(Token token, std::string anchor) {
    if (!anchor.empty()) recordings_.push_back({.anchor = std::move(anchor), .depth = depth_});
    if (token.kind == Token::Kind::kMap || token.kind == Token::Kind::kList) ++depth_;
    if (token.kind == Token::Kind::kEnd) --depth_;
    for (Recording& recording : recordings_) {
      anchored_bytes_ += sizeof(Token) + token.text.size() + recording.anchor.size();
      if (anchored_bytes_ > kMaxAnchoredBytes)
        return InvalidLine(token.line, "the YAML anchors hold too much data");
      recording.tokens.push_back(token);
    }
    if (!recordings_.empty() && recordings_.back().depth == depth_) {
      anchors_[recordings_.back().anchor] = std::move(recordings_.back().tokens);
      recordings_.pop_back();
    }
    return source_.builder.Take(std::move(token));
  }

  PairSource& source_;
  yaml_parser_t parser_{};
  std::string_view piece_;
  absl::Status status_;  // of reading
  size_t depth_ = 0;
  std::vector<Recording> recordings_;  // of the anchors that are open
  std::map<std::string, std::vector<Token>> anchors_;
  size_t anchored_bytes_ = 0;
};

/// YAML may begin with brackets, too, but hardly with a name in double quotes then.
bool LooksLikeJson(std::string_view text) {
  const size_t first = text.find_first_not_of(" \t\r\n");
  if (first == std::string_view::npos) return true;
  const size_t inner = text.find_first_not_of(" \t\r\n[]{}");
  return (text[first] == '{' || text[first] == '[') &&
         (inner == std::string_view::npos || text[inner] == '"');
}

}  // namespace

absl::Status ReadPairs(ReadBytes read, const PairOptions& options, OnPair on_pair) {
  constexpr size_t kLookAhead = 4096;
  PairSource source(read, options, on_pair);
  KVORUM_ASSIGN_OR_RETURN(const std::string_view begin, source.text.Peek(kLookAhead));
  KVORUM_RETURN_IF_ERROR(LooksLikeJson(begin.substr(0, kLookAhead)) ? ReadJson(source)
                                                                    : YamlTokens(&source).Read());
  return source.builder.Finish();
}

}  // namespace kvorum::cli
