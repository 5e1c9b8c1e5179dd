#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>

#include "absl/status/status.h"

namespace kvorum {

/// Checks a JSON text (RFC 8259) and splits the text into tokens. Uses no recursion and builds no tree,
/// because v2 snapshots are large, and as deep as a client's paths. Not thread-safe.
class JsonTokenizer {
 public:
  enum class Token : uint8_t {
    kBeginObject,
    kEndObject,
    kBeginArray,
    kEndArray,
    kKey,  ///< the next token starts the key's value
    kString,
    kNumber,
    kTrue,
    kFalse,
    kNull,
    kEnd,    ///< the text was exactly one valid value
    kError,  ///< see status(); every later token is kError too
  };

  struct Options {
    /// The top-level value has depth 1. A value beyond this depth is an error.
    size_t max_depth = SIZE_MAX;
    /// Decodes the unpaired surrogates DC80 to DCFF as single bytes (docs/internals/formats.md, "Snapshot
    /// files").
    bool surrogates_as_bytes = false;
  };

  /// `json` must outlive the tokenizer.
  JsonTokenizer(std::string_view json, const Options& options) : json_(json), options_(options) {}

  Token Next();

  /// The last token as a substring of the input, including any quotes.
  std::string_view raw() const { return raw_; }
  /// The decoded last key or string, or raw() for other tokens. As in Go, invalid UTF-8 and unpaired
  /// surrogates become U+FFFD. The result is valid until the next call.
  std::string_view Text();
  /// The number of open objects and arrays.
  size_t depth() const { return closers_.size(); }
  /// The number of input bytes consumed.
  size_t position() const { return position_; }
  /// After kError, InvalidArgument with the message of Go's encoding/json.
  const absl::Status& status() const { return status_; }

 private:
  enum class State : uint8_t { kBeforeValue, kAfterOpeningBracket, kAfterValue, kFailed };

  Token ScanKey();
  Token ScanValue();
  Token ScanLiteral(std::string_view literal, Token token);
  Token ScanNumber();
  Token ScanString();
  bool SkipDigits();
  void SkipSpace();
  /// Returns '\0', which is valid nowhere, at the end of the input.
  char Peek() const { return position_ < json_.size() ? json_[position_] : '\0'; }
  bool Consume(char c);
  /// Ends a token that started at offset `begin`.
  Token Emit(Token token, size_t begin);
  /// Fails because of the next byte, or the end of the input.
  Token Unexpected(std::string_view context);
  Token Fail(const std::string& message);

  std::string_view json_;
  Options options_;
  size_t position_ = 0;
  State state_ = State::kBeforeValue;
  std::string closers_;  // '}' or ']' for each open object or array, innermost last
  std::string_view raw_;
  bool plain_ = false;  // the last string is ASCII without escapes
  std::string decoded_;
  absl::Status status_;
};

}  // namespace kvorum
