#include "store/quotas/enforcer.h"

#include <array>
#include <map>
#include <memory>
#include <set>
#include <string>

#include "base/clock.h"
#include "base/prefix.h"
#include "base/random.h"
#include "fmt/format.h"
#include "gmock/gmock.h"
#include "gtest/gtest.h"
#include "store/backend/memory_backend.h"

namespace kvorum::quotas {
namespace {

using ::testing::HasSubstr;
using Kind = apply::RequestOpView::Kind;

/// A store with quotas.
class Limited {
 public:
  explicit Limited(const std::vector<Rule>& rules) {
    settings::Settings all;
    for (const Rule& rule : rules) all = settings::Apply(all, settings::ChangeOf(rule));
    enforcer_.Follow(all);
  }

  mvcc::Store& store() { return *store_; }
  Enforcer& enforcer() { return enforcer_; }
  void Force(std::string_view key, std::string_view value = "") {
    store_->Begin()->Put(key, value, LeaseId(0));
  }

  /// Writes the key if the quotas allow that.
  bool Put(std::string_view key, std::string_view value = "") {
    apply::TxnRequestView txn;
    txn.success.push_back({.kind = Kind::kPut, .put = {.key = key, .value = value}});
    const bool fits = enforcer_.SurelyFits(txn.success.front().put) || enforcer_.Check(txn).ok();
    if (fits) Force(key, value);
    return fits;
  }

  std::vector<RuleUsage> Surveyed() {
    Survey survey = enforcer_.BeginSurvey();
    while (*survey.Step() != Survey::Progress::kDone) {
    }
    return survey.result();
  }

 private:
  std::unique_ptr<backend::MemoryBackend> backend_ = backend::MemoryBackend::Create();
  std::unique_ptr<mvcc::Store> store_ =
      *mvcc::Store::Open({.backend = backend_.get(), .clock = &SystemClock()});
  metrics::Registry metrics_;
  Enforcer enforcer_{store_.get(), &metrics_};
};

void AddPut(std::vector<apply::RequestOpView>& ops, std::string_view key) {
  ops.push_back({.kind = Kind::kPut, .put = {.key = key}});
}

TEST(Matcher, TheMostSpecificRuleWins) {
  std::vector<Rule> rules;
  for (const char* pattern : {"/r/", "/r/*/", "/r/pods/", "/r/ev", "/r/*/sys/", "/r/pods/*/", "/*/*/*/x"})
    rules.push_back({.pattern = pattern, .keys = 1});
  const Matcher matcher(rules);
  const std::map<std::string, std::string> expected = {{"/q/a", ""},
                                                       {"/r/a", "/r/ /r/"},
                                                       {"/r/a/b", "/r/*/ /r/a/"},
                                                       {"/r//b", "/r/*/ /r//"},
                                                       {"/r/*/b", "/r/*/ /r/*/"},
                                                       {"/r/pods/b", "/r/pods/ /r/pods/"},
                                                       {"/r/events/b", "/r/ev /r/ev"},
                                                       {"/r/events/sys/b", "/r/*/sys/ /r/events/sys/"},
                                                       {"/r/pods/sys/b", "/r/pods/*/ /r/pods/sys/"},
                                                       {"/r/pods/sys/xy", "/*/*/*/x /r/pods/sys/x"}};
  for (const auto& [key, result] : expected) {
    const Match match = matcher.Find(key);
    EXPECT_EQ(match.rule == nullptr ? "" : fmt::format("{} {}", match.rule->pattern, match.prefix), result)
        << key;
  }
}

TEST(Enforcer, ATransactionIsJudgedByTheKeysThatItWouldCreate) {
  Limited limited({{.pattern = "/*/", .keys = 2}});
  limited.Force("/a/old");
  apply::TxnRequestView both;
  AddPut(both.success, "/a/new");
  AddPut(both.success, "/b/new");
  AddPut(both.success, "/a/old");
  EXPECT_TRUE(limited.enforcer().SurelyFits(both));
  both.success.push_back({.kind = Kind::kTxn, .txn = std::make_unique<apply::TxnRequestView>()});
  AddPut(both.success.back().txn->success, "/a/newer");
  EXPECT_FALSE(limited.enforcer().SurelyFits(both));
  const absl::Status refusal = limited.enforcer().Check(both);
  EXPECT_TRUE(absl::IsResourceExhausted(refusal));
  EXPECT_THAT(std::string(refusal.message()),
              HasSubstr(R"("/a/" has no room for new keys (quota "/*/" --keys 2))"));

  // Kubernetes updates an object that was deleted meanwhile: if mod_revision == 7, put.
  limited.Force("/a/full");
  apply::TxnRequestView update{.compare = {{.key = "/a/gone", .target = 2, .given = 6, .number = 7}}};
  AddPut(update.success, "/a/gone");
  EXPECT_TRUE(limited.enforcer().Check(update).ok());
  update.compare.front().number = 0;
  EXPECT_FALSE(limited.enforcer().Check(update).ok());
}

TEST(Enforcer, AFullPrefixRefusesLargeGrowth) {
  Limited limited({{.pattern = "/*/", .bytes = 10'000, .keys = 1}});
  ASSERT_TRUE(limited.Put("/a/k"));
  EXPECT_TRUE(limited.Put("/a/k", std::string(9'900, 'v')));
  EXPECT_FALSE(limited.Put("/a/k", std::string(10'500, 'v')));
  EXPECT_TRUE(limited.Put("/a/k", std::string(10'400, 'v')));
  const std::string large(20'000, 'v');
  apply::TxnRequestView txn;
  txn.success.push_back({.kind = Kind::kPut, .put = {.key = "/a/k", .value = large, .ignore_lease = true}});
  EXPECT_FALSE(limited.enforcer().SurelyFits(txn));
  EXPECT_THAT(std::string(limited.enforcer().Check(txn).message()),
              HasSubstr(R"(no room for larger values (quota "/*/" --bytes 10000))"));
}

TEST(Enforcer, EachKeyOfAFullPrefixHasItsOwnSmallGrowth) {
  constexpr size_t kLimit = 1'000'000;
  for (const size_t initial : {kLimit - 100, 3 * kLimit}) {
    Limited limited({{.pattern = "/a/", .bytes = kLimit}});
    limited.Force("/a/large", std::string(initial, 'v'));
    limited.Force("/a/k");
    limited.Force("/a/other");
    limited.Surveyed();
    std::string value;
    while (value.size() < kLimit && limited.Put("/a/k", value + std::string(500, 'v')))
      value.append(500, 'v');
    EXPECT_GE(value.size(), 2000);
    EXPECT_TRUE(limited.Put("/a/k", value.append(200, 'v'))) << "the growing key can still be deleted";
    while (value.size() < kLimit && limited.Put("/a/k", value + 'v')) value += 'v';
    EXPECT_LE(value.size(), 4096);
    // Renewals pass while the version and the revision gain bytes, and open no way for more growth.
    for (int i = 0; i < 200; ++i)
      ASSERT_TRUE(limited.Put("/a/k", value.substr(static_cast<size_t>(1 - (i % 2)))));
    EXPECT_FALSE(limited.Put("/a/k", value + 'v'));
    EXPECT_TRUE(limited.Put("/a/other", std::string(512, 'v')));
    EXPECT_TRUE(limited.Put("/a/k", "smaller"));
  }
}

TEST(Enforcer, AnErrorStaysShortText) {
  EXPECT_EQ(Quoted("/a\n\x1b\"\xff/"), "\"/a\\n\\033\\\"\uFFFD/\"");
  EXPECT_LT(Quoted(std::string(100'000, '\n')).size(), 1000U);
}

TEST(Survey, KeepsOnlyTheFullestOfManyChildren) {
  Limited limited({{.pattern = "/*/", .keys = 5}});
  for (int i = 0; i < 4000; ++i) ASSERT_TRUE(limited.Put(fmt::format("/{}/0", i)));
  for (const char* key : {"/77/1", "/77/2", "/77/3"}) ASSERT_TRUE(limited.Put(key));
  const RuleUsage found = limited.Surveyed().at(0);
  EXPECT_EQ(found.prefixes, 4000);
  EXPECT_EQ(found.nearly_full, 1);
  ASSERT_EQ(found.fullest.size(), Survey::kMaxFullest);
  EXPECT_EQ(found.fullest.front().prefix, "/77/");
}

std::string RandomText(Random& random, std::span<const std::string_view> parts, uint64_t max_parts) {
  std::string text;
  for (uint64_t i = 1 + random.Below(max_parts); i > 0; --i) text += parts[random.Below(parts.size())];
  return text;
}

std::vector<Rule> RandomRules(Random& random) {
  constexpr auto kParts = std::to_array<std::string_view>({"a/", "b/", "*/", "*/", "a", "/"});
  std::set<std::string> patterns;
  while (patterns.size() < 4) {
    if (std::string pattern = RandomText(random, kParts, 3); settings::CheckPattern(pattern).ok())
      patterns.insert(pattern);
  }
  std::vector<Rule> rules;
  for (const std::string& pattern : patterns) {
    rules.push_back(
        {.pattern = pattern,
         .bytes = random.OneIn(1, 2) ? settings::kUnlimited : 1 + static_cast<int64_t>(random.Below(600)),
         .keys = static_cast<int64_t>(random.Below(8))});
  }
  return rules;
}

/// Reads the records, and so uses neither the sums of the index nor the cache.
bool IsOverItsLimit(mvcc::Store& store, const Match& match) {
  if (match.rule == nullptr) return false;
  const auto found =
      *store.Range({.range = {.key = match.prefix, .end = PrefixEnd(std::string(match.prefix))}});
  int64_t bytes = 0;
  for (const std::string_view record : found.records) bytes += std::ssize(record);
  return (match.rule->keys > 0 && found.count > match.rule->keys) ||
         (match.rule->bytes > 0 && bytes > match.rule->bytes);
}

void ExpectSurveyFindsAllPrefixes(Limited& limited, const Matcher& matcher,
                                  const std::set<std::string>& keys) {
  for (const RuleUsage& found : limited.Surveyed()) {
    const Matcher alone({found.rule});
    std::set<std::string_view> prefixes;
    for (const std::string& key : keys) {
      const Match match = alone.Find(key);
      if (match.rule != nullptr && *matcher.Find(match.prefix).rule == found.rule)
        prefixes.insert(match.prefix);
    }
    EXPECT_EQ(found.prefixes, std::ssize(prefixes)) << found.rule.pattern;
  }
}

TEST(Enforcer, RefusesExactlyTheNewKeysThatWouldExceedALimit) {
  constexpr auto kParts = std::to_array<std::string_view>({"a/", "b/", "a", "b", "/", "\xff"});
  int refusals = 0;
  for (uint64_t seed = 1; seed <= 40; ++seed) {
    SCOPED_TRACE(seed);
    Random random(seed);
    const std::vector<Rule> rules = RandomRules(random);
    const Matcher matcher(rules);
    Limited limited(rules);
    std::set<std::string> keys;
    for (int i = 0; i < 300; ++i) {
      const std::string key = RandomText(random, kParts, 4);
      const std::string value(random.Below(100), 'v');
      const bool is_new = keys.insert(key).second;
      const bool is_admitted = limited.Put(key, value);
      if (!is_admitted) limited.Force(key, value);
      ASSERT_EQ(!is_admitted, is_new && IsOverItsLimit(limited.store(), matcher.Find(key))) << key;
      refusals += is_admitted ? 0 : 1;
      if (is_admitted && random.OneIn(4, 5)) continue;
      limited.store().Begin()->DeleteRange({.key = key, .end = {}});
      keys.erase(key);
    }
    ExpectSurveyFindsAllPrefixes(limited, matcher, keys);
  }
  EXPECT_GT(refusals, 100);
}

}  // namespace
}  // namespace kvorum::quotas
