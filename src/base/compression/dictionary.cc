#include "base/compression/dictionary.h"

#include <vector>

#include "absl/synchronization/mutex.h"
#include "base/check.h"
#include "base/hex.h"
#include "fmt/format.h"

namespace kvorum::compression {
namespace {

constexpr std::string_view kEpochLabel = "kvorum-epoch:";
constexpr size_t kTrailerBytes = kEpochLabel.size() + 16;

}  // namespace

std::string Dictionary::EpochTrailer(uint64_t epoch) { return fmt::format("{}{:016x}", kEpochLabel, epoch); }

uint64_t Dictionary::epoch() const {
  if (content_.size() < kTrailerBytes) return 0;
  const std::string_view trailer = content().substr(content_.size() - kTrailerBytes);
  return trailer.starts_with(kEpochLabel) ? ParseHex(trailer.substr(kEpochLabel.size())).value_or(0) : 0;
}

Dictionary::Dictionary(std::string_view content)
    : content_(content), prepared_(ZSTD_createDDict(content.data(), content.size())) {}

SharedDictionary Dictionary::Of(std::string_view content) {
  if (content.empty() || content.size() > kMaxBytes) return nullptr;
  ABSL_CONST_INIT static absl::Mutex mutex(absl::kConstInit);
  static auto& known = *new std::vector<std::weak_ptr<const Dictionary>>();
  const absl::MutexLock lock(&mutex);
  std::erase_if(known, [](const auto& weak) { return weak.expired(); });
  for (const auto& weak : known) {
    if (SharedDictionary found = weak.lock(); found != nullptr && found->content() == content) return found;
  }
  SharedDictionary made(new Dictionary(content));
  if (made->prepared_ == nullptr) return nullptr;
  known.emplace_back(made);
  return made;
}

bool Decompress(const Dictionary* dictionary, std::string_view frame, std::span<char> out) {
  thread_local const ZstdHandle<ZSTD_DCtx> context(ZSTD_createDCtx());
  KVORUM_CHECK(context != nullptr, "out of memory");
  return ZSTD_decompress_usingDDict(context.get(), out.data(), out.size(), frame.data(), frame.size(),
                                    dictionary == nullptr ? nullptr : dictionary->prepared_.get()) ==
         out.size();
}

}  // namespace kvorum::compression
