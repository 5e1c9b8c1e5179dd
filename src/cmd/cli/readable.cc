#include "cmd/cli/readable.h"

#include <algorithm>
#include <optional>

#include "base/go_json_reader.h"
#include "base/hex.h"
#include "base/utf8.h"
#include "base/wire.h"
#include "cmd/cli/code_point.h"
#include "fmt/format.h"

namespace kvorum::cli {
namespace {

constexpr size_t kMaxEscapedBytes = 4096;
constexpr int kMaxDepth = 32;

enum class Lines : uint8_t { kEscaped, kKept };

bool IsControl(unsigned char c) { return c < 0x20 || c == 0x7f; }

/// U+0080 to U+009F control some terminals; U+202A to U+202E and U+2066 to U+2069 change the text direction.
bool IsHidden(std::string_view character) {
  if (character.size() == 2) return character[0] == '\xc2' && static_cast<unsigned char>(character[1]) < 0xa0;
  if (character.size() != 3 || character[0] != '\xe2') return false;
  const auto second = static_cast<unsigned char>(character[1]);
  const auto third = static_cast<unsigned char>(character[2]);
  return (second == 0x80 && third >= 0xaa && third <= 0xae) ||
         (second == 0x81 && third >= 0xa6 && third <= 0xa9);
}

std::string Escaped(std::string_view text, Lines lines) {
  std::string out;
  while (!text.empty()) {
    const auto c = static_cast<unsigned char>(text.front());
    size_t length = c < 0x80 ? 1 : Utf8SequenceLength(text);
    const bool kept = lines == Lines::kKept && (c == '\n' || c == '\t');
    if (length == 0 || (c < 0x80 && IsControl(c) && !kept) || IsHidden(text.substr(0, length))) {
      length = std::max<size_t>(length, 1);
      for (const char byte : text.substr(0, length)) AppendByteEscape(out, static_cast<unsigned char>(byte));
    } else {
      out += text.substr(0, length);
    }
    text.remove_prefix(length);
  }
  return out;
}

/// UTF-8 without control characters other than tabs and line ends.
bool IsText(std::string_view value) {
  return IsUtf8(value) && std::ranges::none_of(value, [](char c) {
           return IsControl(static_cast<unsigned char>(c)) && c != '\n' && c != '\t' && c != '\r';
         });
}

/// Indents well-formed JSON by two spaces per level, keeping the order of the fields.
class Indented {
 public:
  Indented(std::string_view json, Colors colors) : rest_(json), colors_(colors) {}

  std::string Take() {
    int depth = 0;
    while (!rest_.empty()) {
      const char c = rest_.front();
      if (c == '"') {
        String();
      } else if (c == '{' || c == '[') {
        Skip();
        text_ += c;
        if (!rest_.empty() && rest_.front() == (c == '{' ? '}' : ']')) {
          text_ += rest_.front();
          Skip();
        } else {
          NewLine(++depth);
        }
      } else if (c == '}' || c == ']') {
        NewLine(--depth);
        text_ += c;
        Skip();
      } else if (c == ',') {
        text_ += c;
        Skip();
        NewLine(depth);
      } else if (c == ':') {
        text_ += ": ";
        Skip();
      } else {
        Word();
      }
    }
    return std::move(text_);
  }

 private:
  void SkipSpace() {
    while (!rest_.empty() && std::string_view(" \t\r\n").contains(rest_.front())) {
      rest_.remove_prefix(1);
    }
  }
  void Skip() {
    rest_.remove_prefix(1);
    SkipSpace();
  }
  /// Deep levels get no line breaks, or the indentation could be a thousand times as large as the value.
  void NewLine(int depth) {
    constexpr int kDeepestLine = 16;
    if (depth <= kDeepestLine) text_ += "\n" + std::string(static_cast<size_t>(depth) * 2, ' ');
  }
  void Add(std::string_view color, std::string_view piece) {
    const std::string shown = Escaped(piece, Lines::kEscaped);
    text_ += colors_ == Colors::kYes ? fmt::format("\x1b[{}m{}\x1b[0m", color, shown) : shown;
  }
  void String() {
    size_t end = 1;
    while (rest_[end] != '"') end += rest_[end] == '\\' ? 2 : 1;
    const std::string_view string = rest_.substr(0, end + 1);
    rest_.remove_prefix(string.size());
    SkipSpace();
    const bool is_name = !rest_.empty() && rest_.front() == ':';
    Add(is_name ? "34" : "32", string);
  }
  void Word() {
    const std::string_view word = rest_.substr(0, rest_.find_first_of(",:]} \t\r\n"));
    rest_.remove_prefix(word.size());
    SkipSpace();
    Add("33", word);
  }

  std::string_view rest_;
  const Colors colors_;
  std::string text_;
};

/// Prints a protobuf message by field number, without a schema. Returns nullopt for a malformed message.
class FieldsOfMessage {
 public:
  static std::optional<std::string> Text(std::string_view bytes, int depth) {
    if (depth > kMaxDepth) return std::nullopt;
    std::string text;
    wire::Reader reader(bytes);
    const std::string indent(static_cast<size_t>(depth) * 2, ' ');
    for (wire::Field field; reader.Next(&field);) {
      switch (field.type) {
        case wire::Type::kLength:
          text += LengthField(field, indent, depth);
          break;
        case wire::Type::kVarint:
          text += fmt::format("{}{}: {}\n", indent, field.number, field.varint);
          break;
        default:
          text += fmt::format("{}{}: ({} bytes)\n", indent, field.number,
                              field.type == wire::Type::kFixed64 ? 8 : 4);
      }
    }
    if (!reader.ok()) return std::nullopt;
    return text;
  }

 private:
  static std::string LengthField(const wire::Field& field, const std::string& indent, int depth) {
    if (field.bytes.empty()) return fmt::format("{}{}: \"\"\n", indent, field.number);
    if (IsText(field.bytes)) {
      return fmt::format("{}{}: {}\n", indent, field.number, Escaped(field.bytes, Lines::kEscaped));
    }
    if (const std::optional<std::string> inner = Text(field.bytes, depth + 1)) {
      return fmt::format("{}{}:\n{}", indent, field.number, *inner);
    }
    return fmt::format("{}{}: ({} bytes)\n", indent, field.number, field.bytes.size());
  }
};

/// Kubernetes stores "k8s\0" and a runtime.Unknown message that wraps the object. Field 1 of every object is
/// the metadata, in which field 1 is the name and field 3 the namespace.
std::optional<std::string> KubernetesObject(std::string_view value) {
  static constexpr std::string_view kMagic("k8s\0", 4);
  if (!value.starts_with(kMagic)) return std::nullopt;
  std::string version;
  std::string kind;
  std::string_view raw;
  wire::Reader unknown(value.substr(kMagic.size()));
  for (wire::Field field; unknown.Next(&field);) {
    if (field.type != wire::Type::kLength) continue;
    if (field.number == 2) raw = field.bytes;
    if (field.number != 1) continue;
    wire::Reader type(field.bytes);
    for (wire::Field part; type.Next(&part);) {
      if (part.type != wire::Type::kLength) continue;
      if (part.number == 1) version = part.bytes;
      if (part.number == 2) kind = part.bytes;
    }
  }
  if (!unknown.ok() || kind.empty()) return std::nullopt;
  std::string text = fmt::format("apiVersion: {}\nkind: {}\n", Escaped(version, Lines::kEscaped),
                                 Escaped(kind, Lines::kEscaped));
  wire::Reader object(raw);
  wire::Field metadata;
  if (object.Next(&metadata) && metadata.number == 1 && metadata.type == wire::Type::kLength) {
    wire::Reader reader(metadata.bytes);
    for (wire::Field field; reader.Next(&field);) {
      if (field.type != wire::Type::kLength || !IsText(field.bytes) || field.bytes.empty()) continue;
      if (field.number == 1) text += fmt::format("name: {}\n", Escaped(field.bytes, Lines::kEscaped));
      if (field.number == 3) text += fmt::format("namespace: {}\n", Escaped(field.bytes, Lines::kEscaped));
    }
  }
  if (const std::optional<std::string> fields = FieldsOfMessage::Text(raw, 1)) text += "fields:\n" + *fields;
  if (text.ends_with('\n')) text.pop_back();
  return text;
}

}  // namespace

std::string ReadableKey(std::string_view key) { return Escaped(key, Lines::kEscaped); }

std::string ReadableText(std::string_view text) { return Escaped(text, Lines::kKept); }

std::string ReadableJson(std::string_view json) {
  std::string out;
  while (!json.empty()) {
    const auto [code, length] = FirstCodePoint(json);
    code == 0x7f || IsHidden(json.substr(0, length)) ? out += fmt::format("\\u{:04x}", code)
                                                     : out += json.substr(0, length);
    json.remove_prefix(length);
  }
  return out;
}

std::string ReadableValue(std::string_view value, Colors colors) {
  if (const std::optional<std::string> object = KubernetesObject(value)) return *object;
  if (IsText(value)) {
    const bool structured = !value.empty() && (value.front() == '{' || value.front() == '[');
    if (structured && CheckJson(value).ok()) return Indented(value, colors).Take();
    return Escaped(value, Lines::kKept);
  }
  const std::string_view shown = value.substr(0, kMaxEscapedBytes);
  return fmt::format("{}{} ({} bytes)", Escaped(shown, Lines::kEscaped),
                     shown.size() < value.size() ? "…" : "", value.size());
}

}  // namespace kvorum::cli
