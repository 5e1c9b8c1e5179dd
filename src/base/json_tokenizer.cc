#include "base/json_tokenizer.h"

#include <algorithm>

#include "base/hex.h"
#include "base/utf8.h"
#include "fmt/format.h"

namespace kvorum {
namespace {

/// Quotes a byte as Go's errors do, which treat the byte as a Latin-1 character.
std::string QuotedChar(char c) {
  const auto byte = static_cast<uint8_t>(c);
  if (c == '\'') return "'\\''";
  if (c == '\\') return "'\\\\'";
  std::string quoted = "'";
  if (byte < 0x20 || byte == 0x7f) {
    AppendByteEscape(quoted, byte);
    return quoted + "'";
  }
  if ((byte >= 0x80 && byte <= 0xa0) || byte == 0xad) return fmt::format("'\\u{:04x}'", byte);
  AppendUtf8(quoted, byte);
  return quoted + "'";
}

constexpr std::string_view kEscapeLetters = "\"\\/bfnrt";
constexpr std::string_view kEscapedBytes = "\"\\/\b\f\n\r\t";

/// Appends the character that the escape at the front of `text` stands for. Returns the escape's length.
/// REQUIRES: all escapes in `text` are well-formed
size_t DecodeEscape(std::string& out, std::string_view text, bool surrogates_as_bytes) {
  if (text[1] != 'u') {
    out += kEscapedBytes[kEscapeLetters.find(text[1])];
    return 2;
  }
  const auto unit_at = [text](size_t at) { return static_cast<uint32_t>(*ParseHex(text.substr(at + 2, 4))); };
  const uint32_t unit = unit_at(0);
  if (unit >= 0xd800 && unit < 0xdc00 && text.substr(6).starts_with("\\u")) {
    if (const uint32_t low = unit_at(6); low >= 0xdc00 && low < 0xe000) {
      AppendUtf8(out, 0x10000 + ((unit - 0xd800) << 10) + (low - 0xdc00));
      return 12;
    }
  }
  if (surrogates_as_bytes && unit >= 0xdc80 && unit <= 0xdcff) {
    out += static_cast<char>(unit & 0xff);
  } else {
    AppendUtf8(out, unit >= 0xd800 && unit < 0xe000 ? 0xfffd : unit);
  }
  return 6;
}

}  // namespace

JsonTokenizer::Token JsonTokenizer::Next() {
  if (state_ == State::kFailed) return Token::kError;
  SkipSpace();
  if (state_ == State::kBeforeValue) return ScanValue();
  if (closers_.empty()) return position_ == json_.size() ? Token::kEnd : Unexpected("after top-level value");
  const bool in_object = closers_.back() == '}';
  if (Consume(closers_.back())) {
    closers_.pop_back();
    state_ = State::kAfterValue;
    return Emit(in_object ? Token::kEndObject : Token::kEndArray, position_ - 1);
  }
  if (state_ == State::kAfterValue) {
    if (!Consume(',')) return Unexpected(in_object ? "after object key:value pair" : "after array element");
    SkipSpace();
  }
  return in_object ? ScanKey() : ScanValue();
}

std::string_view JsonTokenizer::Text() {
  if (!raw_.starts_with('"')) return raw_;
  std::string_view rest = raw_.substr(1, raw_.size() - 2);
  if (plain_) return rest;
  decoded_.clear();
  while (true) {
    const std::string_view literal = rest.substr(0, rest.find('\\'));
    IsUtf8(literal) ? decoded_.append(literal) : decoded_.append(ToUtf8(literal));
    rest.remove_prefix(literal.size());
    if (rest.empty()) return decoded_;
    rest.remove_prefix(DecodeEscape(decoded_, rest, options_.surrogates_as_bytes));
  }
}

JsonTokenizer::Token JsonTokenizer::ScanKey() {
  if (Peek() != '"') return Unexpected("looking for beginning of object key string");
  if (ScanString() == Token::kError) return Token::kError;
  SkipSpace();
  state_ = State::kBeforeValue;
  return Consume(':') ? Token::kKey : Unexpected("after object key");
}

JsonTokenizer::Token JsonTokenizer::ScanValue() {
  if (depth() >= options_.max_depth && position_ < json_.size()) return Fail("exceeded max depth");
  state_ = State::kAfterValue;
  switch (const char c = Peek()) {
    case '{':
    case '[':
      closers_ += c == '{' ? '}' : ']';
      state_ = State::kAfterOpeningBracket;
      ++position_;
      return Emit(c == '{' ? Token::kBeginObject : Token::kBeginArray, position_ - 1);
    case '"':
      return ScanString();
    case 't':
      return ScanLiteral("true", Token::kTrue);
    case 'f':
      return ScanLiteral("false", Token::kFalse);
    case 'n':
      return ScanLiteral("null", Token::kNull);
    default:
      return ScanNumber();
  }
}

JsonTokenizer::Token JsonTokenizer::ScanLiteral(std::string_view literal, Token token) {
  for (const char c : literal) {
    if (!Consume(c)) return Unexpected(fmt::format("in literal {} (expecting '{}')", literal, c));
  }
  return Emit(token, position_ - literal.size());
}

JsonTokenizer::Token JsonTokenizer::ScanNumber() {
  const size_t begin = position_;
  const bool negative = Consume('-');
  if (!Consume('0') && !SkipDigits()) {
    return Unexpected(negative ? "in numeric literal" : "looking for beginning of value");
  }
  if (Consume('.') && !SkipDigits()) return Unexpected("after decimal point in numeric literal");
  if (Consume('e') || Consume('E')) {
    if (!Consume('+')) Consume('-');
    if (!SkipDigits()) return Unexpected("in exponent of numeric literal");
  }
  return Emit(Token::kNumber, begin);
}

JsonTokenizer::Token JsonTokenizer::ScanString() {
  const size_t begin = position_++;
  for (plain_ = true;; plain_ = false) {
    uint8_t all_bits = 0;
    const auto stop = std::ranges::find_if(json_.substr(position_), [&all_bits](uint8_t byte) {
      all_bits |= byte;
      return byte == '"' || byte == '\\' || byte < 0x20;
    });
    position_ = static_cast<size_t>(stop - json_.begin());
    if (all_bits >= 0x80) plain_ = false;
    if (Consume('"')) return Emit(Token::kString, begin);
    if (!Consume('\\')) return Unexpected("in string literal");
    if (Consume('u')) {
      for (int i = 0; i < 4; ++i, ++position_) {
        if (HexDigit(Peek()) < 0) return Unexpected("in \\u hexadecimal character escape");
      }
    } else {
      if (!kEscapeLetters.contains(Peek())) return Unexpected("in string escape code");
      ++position_;
    }
  }
}

bool JsonTokenizer::SkipDigits() {
  const size_t begin = position_;
  while (Peek() >= '0' && Peek() <= '9') ++position_;
  return position_ > begin;
}

void JsonTokenizer::SkipSpace() {
  while (Peek() == ' ' || Peek() == '\t' || Peek() == '\r' || Peek() == '\n') ++position_;
}

bool JsonTokenizer::Consume(char c) {
  if (Peek() != c) return false;
  ++position_;
  return true;
}

JsonTokenizer::Token JsonTokenizer::Emit(Token token, size_t begin) {
  raw_ = json_.substr(begin, position_ - begin);
  return token;
}

JsonTokenizer::Token JsonTokenizer::Unexpected(std::string_view context) {
  if (position_ == json_.size()) return Fail("unexpected end of JSON input");
  return Fail(fmt::format("invalid character {} {}", QuotedChar(Peek()), context));
}

JsonTokenizer::Token JsonTokenizer::Fail(const std::string& message) {
  status_ = absl::InvalidArgumentError(message);
  state_ = State::kFailed;
  return Token::kError;
}

}  // namespace kvorum
