// Each line of the input is tried as a pattern, as a limit and as a key.

#include <cstdint>
#include <string_view>
#include <vector>

#include "base/check.h"
#include "base/clock.h"
#include "base/utf8.h"
#include "store/backend/memory_backend.h"
#include "store/quotas/enforcer.h"
#include "store/settings/descriptors.h"

namespace kvorum::quotas {
namespace {

void TryLines(std::string_view text) {
  std::vector<std::string_view> lines;
  for (size_t end = 0; !text.empty() && lines.size() < settings::kMaxQuotaRules; text.remove_prefix(end)) {
    end = std::min(text.find('\n'), text.size() - 1) + 1;
    if (end > 1) lines.push_back(text.substr(0, end - 1));
  }
  settings::Settings all;
  for (const std::string_view line : lines) {
    const int64_t keys = settings::ParseValue(settings::kKeyCountSyntax, "keys", line).value_or(2);
    KVORUM_CHECK(keys > 0 || keys == settings::kUnlimited);
    KVORUM_CHECK(settings::kKeyCountSyntax.parse(settings::kKeyCountSyntax.format(keys)) == keys);
    KVORUM_CHECK(IsUtf8(Quoted(line)));
    all = settings::Apply(all, settings::ChangeOf({.pattern = std::string(line), .keys = keys}));
  }
  const auto backend = backend::MemoryBackend::Create();
  const auto store = *mvcc::Store::Open({.backend = backend.get(), .clock = &SystemClock()});
  metrics::Registry metrics;
  Enforcer enforcer(store.get(), &metrics);
  enforcer.Follow(all);
  for (const std::string_view key : lines) {
    if (enforcer.SurelyFits(apply::PutRequestView{.key = key})) store->Begin()->Put(key, "", LeaseId(0));
  }
  Survey survey = enforcer.BeginSurvey();
  while (*survey.Step() != Survey::Progress::kDone) {
  }
}

}  // namespace
}  // namespace kvorum::quotas

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  // NOLINTNEXTLINE(cppcoreguidelines-pro-type-reinterpret-cast): libFuzzer passes bytes
  kvorum::quotas::TryLines(std::string_view(reinterpret_cast<const char*>(data), size));
  return 0;
}
