#include "net/http/http2/hpack_encoder.h"

#include <algorithm>

#include "fmt/format.h"
#include "net/http/text.h"

namespace kvorum::http {
namespace {

/// Small, because each field causes a linear search.
constexpr size_t kMaxTableFields = 12;

void AppendNumber(std::string& block, hpack::Prefix prefix, size_t number) {
  const size_t prefix_max = prefix.mask();
  block.push_back(static_cast<char>(prefix.pattern | std::min(number, prefix_max)));
  if (number < prefix_max) return;
  for (number -= prefix_max; number >= 0x80; number >>= 7) block.push_back(static_cast<char>(number | 0x80));
  block.push_back(static_cast<char>(number));
}

void AppendPlainText(std::string& block, std::string_view text) {
  AppendNumber(block, hpack::kPlainText, text.size());
  block.append(text);
}

bool IsWorthIndexing(std::string_view name, std::string_view value) {
  return name == "content-type" || (name == "grpc-status" && value == "0") ||
         (name == "grpc-message" && value.empty());
}

}  // namespace

void HpackEncoder::LimitTable(uint32_t bytes) {
  // Some clients expect a size update after each such setting, even if the size is unchanged.
  capacity_due_ = true;
  capacity_bytes_ = std::min<size_t>(capacity_bytes_, bytes);
  if (used_bytes_ <= capacity_bytes_) return;
  table_.clear();
  used_bytes_ = capacity_bytes_ = 0;
}

void HpackEncoder::Begin(std::string& block) {
  if (std::exchange(capacity_due_, false)) AppendNumber(block, hpack::kTableSize, capacity_bytes_);
}

void HpackEncoder::AddStatus(std::string& block, int status) {
  if (status == 200) return AppendNumber(block, hpack::kIndexed, hpack::kStatus200Index);
  AppendNumber(block, hpack::kLiteral, hpack::kStatus200Index);
  const fmt::format_int digits(status);
  AppendPlainText(block, {digits.data(), digits.size()});
}

void HpackEncoder::Add(std::string& block, std::string_view name, std::string_view value) {
  for (size_t i = 0; i < table_.size(); ++i) {
    if (table_[i].first == name && table_[i].second == value) {
      return AppendNumber(block, hpack::kIndexed, hpack::kStaticTable.size() + table_.size() - i);
    }
  }
  const size_t bytes = hpack::Field{name, value}.bytes();
  const bool keeps = IsWorthIndexing(name, value) && table_.size() < kMaxTableFields &&
                     used_bytes_ + bytes <= capacity_bytes_;
  if (keeps) {
    table_.emplace_back(name, value);
    used_bytes_ += bytes;
  }
  AppendNumber(block, keeps ? hpack::kLiteralForTable : hpack::kLiteral, 0);
  AppendPlainText(block, name);
  const auto sent_name = block.end() - static_cast<ptrdiff_t>(name.size());
  std::transform(sent_name, block.end(), sent_name, [](char c) { return LowerCase(c); });
  AppendPlainText(block, value);
}

}  // namespace kvorum::http
