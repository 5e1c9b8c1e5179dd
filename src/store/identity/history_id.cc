#include "store/identity/history_id.h"

#include <algorithm>

#include "base/hex.h"
#include "base/planted_bug.h"
#include "fmt/format.h"

namespace kvorum::identity {
namespace {

constexpr size_t kMaxSourceBytes = 200;
/// Release 0.4 reads this text as an empty ID.
constexpr std::string_view kNewText = "0/00/";

/// Removes a hexadecimal number and the slash behind it from the start of `text`.
std::optional<uint64_t> TakeNumber(std::string_view& text) {
  const size_t slash = text.find('/');
  if (slash == std::string_view::npos) return std::nullopt;
  const std::optional<uint64_t> number = ParseHex(text.substr(0, slash));
  text.remove_prefix(slash + 1);
  return number;
}

}  // namespace

bool Match(const HistoryId& a, const HistoryId& b) {
  if (a.empty() || b.empty() || IsPlanted(PlantedBug::kHistoryIgnored)) return true;
  if (a.is_new || b.is_new) return a.source.empty() && b.source.empty();
  if (a.is_committed() && b.is_committed()) return a.value == b.value;
  if (a.source.empty() || b.source.empty() || a.parent != b.parent) return false;
  return a.source == b.source || a.source == kUnnamedSource || b.source == kUnnamedSource;
}

HistoryId Adopt(const HistoryId& own, const HistoryId& replicated) {
  const bool is_update = own.empty() || (!own.is_committed() && replicated.is_committed());
  return is_update && Match(own, replicated) ? replicated : own;
}

HistoryId HistoryAtStart(const StoredHistory& stored) {
  const HistoryId& replicated = stored.replicated;
  if (stored.recorded.is_committed()) return stored.recorded;
  // Only a restore creates a database that has a past, but no member that has served.
  if (stored.is_unused && (!stored.restored_point.empty() || !stored.origin.empty() || !replicated.empty())) {
    std::string source = stored.origin;
    if (source.empty()) source = replicated.is_pending() ? replicated.source : stored.restored_point;
    return {.parent = replicated.is_committed() ? replicated.value : replicated.parent,
            .source = source.empty() ? std::string(kUnnamedSource) : source};
  }
  return stored.has_served ? Adopt(stored.recorded, replicated) : stored.recorded;
}

std::string Encode(const HistoryId& id) {
  if (id.is_new) return std::string(kNewText);
  return fmt::format("{:x}/{:x}/{}", id.value, id.parent, id.source);
}

std::optional<HistoryId> ParseHistoryId(std::string_view text) {
  if (text == kNewText) return HistoryId{.is_new = true};
  const std::optional<uint64_t> value = TakeNumber(text);
  const std::optional<uint64_t> parent = TakeNumber(text);
  const auto is_printable = [](char c) { return c >= ' ' && c <= '~'; };
  if (!value || !parent || text.size() > kMaxSourceBytes || !std::ranges::all_of(text, is_printable))
    return std::nullopt;
  return HistoryId{.value = *value, .parent = *parent, .source = std::string(text)};
}

std::string Describe(const HistoryId& id) {
  if (id.empty()) return "no history ID";
  const std::string name = id.is_committed() ? fmt::format("history {:x}", id.value) : "a new history";
  if (id.is_forced() && id.parent == id.value) return name + " (forced)";
  if (id.source.empty()) return id.parent == 0 ? name : fmt::format("{} (forced from {:x})", name, id.parent);
  if (id.parent == 0) return fmt::format("{} (restored from {})", name, id.source);
  return fmt::format("{} (restored from {} of {:x})", name, id.source, id.parent);
}

}  // namespace kvorum::identity
