#include "base/go_json_reader.h"

#include "base/check.h"

namespace kvorum {
namespace {

constexpr size_t kMaxDepth = 1000;

/// Returns false on a syntax error.
bool SkipTopLevelValue(JsonTokenizer& tokenizer) {
  do {
    if (tokenizer.Next() == JsonTokenizer::Token::kError) return false;
  } while (tokenizer.depth() > 0);
  return true;
}

}  // namespace

absl::StatusOr<size_t> JsonValueLength(std::string_view text) {
  JsonTokenizer tokenizer(text, {.max_depth = kMaxDepth});
  if (!SkipTopLevelValue(tokenizer)) return tokenizer.status();
  return tokenizer.position();
}

absl::Status CheckJson(std::string_view text) {
  JsonTokenizer tokenizer(text, {.max_depth = kMaxDepth});
  if (SkipTopLevelValue(tokenizer)) tokenizer.Next();
  return tokenizer.status();
}

JsonReader::Kind JsonReader::Peek() {
  switch (next_) {
    case Token::kBeginObject:
      return Kind::kObject;
    case Token::kBeginArray:
      return Kind::kArray;
    case Token::kString:
      return Kind::kString;
    case Token::kTrue:
    case Token::kFalse:
      return Kind::kBool;
    case Token::kNull:
      return Kind::kNull;
    default:
      KVORUM_CHECK(next_ == Token::kNumber, "a JSON value that was not checked");
      return Kind::kNumber;
  }
}

void JsonReader::Advance() {
  KVORUM_CHECK(next_ != Token::kError && next_ != Token::kEnd, "a JSON value that was not checked");
  next_ = tokenizer_.Next();
}

void JsonReader::Skip() {
  if (next_ == Token::kBeginObject || next_ == Token::kBeginArray) {
    for (const size_t depth = tokenizer_.depth(); tokenizer_.depth() >= depth;) Advance();
  }
  Advance();
}

bool JsonReader::ReadObject(absl::FunctionRef<void(const std::string&)> on_field) {
  if (Peek() != Kind::kObject) {
    Skip();
    return false;
  }
  Advance();
  while (next_ != Token::kEndObject) on_field(TakeString());
  Advance();
  return true;
}

bool JsonReader::ReadArray(absl::FunctionRef<void()> on_element) {
  if (Peek() != Kind::kArray) {
    Skip();
    return false;
  }
  Advance();
  while (next_ != Token::kEndArray) on_element();
  Advance();
  return true;
}

std::optional<std::string> JsonReader::ReadString() {
  if (Peek() == Kind::kString) return TakeString();
  Skip();
  return std::nullopt;
}

std::string JsonReader::TakeString() {
  std::string text(tokenizer_.Text());
  Advance();
  return text;
}

std::string_view JsonKindName(JsonReader::Kind kind) {
  switch (kind) {
    case JsonReader::Kind::kNull:
      return "null";
    case JsonReader::Kind::kBool:
      return "bool";
    case JsonReader::Kind::kNumber:
      return "number";
    case JsonReader::Kind::kString:
      return "string";
    case JsonReader::Kind::kArray:
      return "array";
    case JsonReader::Kind::kObject:
      return "object";
  }
  KVORUM_CHECK(false, "no kind");
}

}  // namespace kvorum
