#include "corpus.h"

#include <cstring>
#include <fstream>
#include <functional>
#include <sstream>
#include <unordered_map>
#include <utility>

#include "base/check.h"
#include "base/random.h"

namespace kvorum::bench {
namespace {

constexpr std::string_view kHexDigits = "0123456789abcdef";
constexpr std::string_view kEncrypted = "k8s:enc:aescbc:v1:key1:";
constexpr size_t kShortestId = 32;

std::string_view TakeSized(std::string_view& rest) {
  uint32_t size = 0;
  KVORUM_CHECK(rest.size() >= sizeof size, "the corpus is cut short");
  std::memcpy(&size, rest.data(), sizeof size);
  KVORUM_CHECK(rest.size() - sizeof size >= size, "the corpus is cut short");
  const std::string_view taken = rest.substr(sizeof size, size);
  rest.remove_prefix(sizeof size + size);
  return taken;
}

std::vector<std::string_view> IdsIn(std::string_view value) {
  const auto is_of_id = [](char c) { return (c >= '0' && c <= '9') || (c >= 'a' && c <= 'f') || c == '-'; };
  std::vector<std::string_view> ids;
  size_t begin = 0;
  for (size_t end = 0; end <= value.size(); ++end) {
    if (end < value.size() && is_of_id(value[end])) continue;
    if (end - begin >= kShortestId) ids.push_back(value.substr(begin, end - begin));
    begin = end + 1;
  }
  return ids;
}

std::string KeyInPass(std::string_view key, uint64_t pass) {
  return std::string(key) + (pass == 0 ? "" : "-" + std::to_string(pass));
}

}  // namespace

Corpus::Corpus(const std::string& path) {
  std::ostringstream content;
  content << std::ifstream(path, std::ios::binary).rdbuf();
  file_ = std::move(content).str();
  KVORUM_CHECK(!file_.empty(), "there is no corpus at {}", path);
  std::unordered_map<std::string_view, size_t> objects;
  for (std::string_view rest = file_; !rest.empty();) {
    const std::string_view key = TakeSized(rest);
    const std::string_view value = TakeSized(rest);
    const auto [object, is_new] = objects.try_emplace(key, objects.size());
    records_.push_back({object->second, is_new, key, value, IdsIn(value)});
  }
  objects_ = objects.size();
}

Corpus::Write Corpus::Next() {
  if (next_ == records_.size()) {
    next_ = 0;
    ++pass_;
  }
  const Record& record = records_[next_];
  deleted_ = pass_ > 0 && record.creates && !deleted_;
  if (deleted_) return {record.object, KeyInPass(record.key, pass_ - 1), ""};
  ++next_;
  return {record.object, KeyInPass(record.key, pass_), ValueOf(record)};
}

std::string Corpus::ValueOf(const Record& record) const {
  std::string value(record.value);
  if (pass_ == 0) return value;
  if (value.starts_with(kEncrypted)) {
    Random random(pass_ * records_.size() + next_);
    for (size_t i = kEncrypted.size(); i < value.size(); ++i) value[i] = static_cast<char>(random.Next());
    return value;
  }
  for (const std::string_view id : record.ids) {
    // Equal ids stay equal within a pass.
    Random random(std::hash<std::string_view>()(id) + pass_);
    char* const digits = value.data() + (id.data() - record.value.data());
    for (size_t i = 0; i < id.size(); ++i) {
      if (digits[i] != '-') digits[i] = kHexDigits[random.Next() % kHexDigits.size()];
    }
  }
  return value;
}

}  // namespace kvorum::bench
