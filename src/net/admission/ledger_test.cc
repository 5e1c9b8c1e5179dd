#include "net/admission/ledger.h"

#include <gtest/gtest.h>

namespace kvorum::admission {
namespace {

constexpr MonotonicTime kStart(std::chrono::hours(1));

TEST(Prefixes, AreTheFirstTwoSegments) {
  EXPECT_EQ(PrefixOf("/registry/pods/default/a"), "/registry/pods/");
  EXPECT_EQ(PrefixOf("/registry/health"), "/registry/");
  EXPECT_EQ(PrefixOf("app:session:17"), "app:session:");
  EXPECT_EQ(PrefixOf("key-00017"), "key-");
  EXPECT_EQ(PrefixOf("123"), "1");
  EXPECT_EQ(PrefixOf(""), "");
  EXPECT_EQ(PrefixOf(std::string(1000, 'k')).size(), 64U);
}

TEST(Ledgers, ForgetRecentUsageButNotTheBytesWritten) {
  Ledger ledger(kStart);
  ledger.Add("reader", {.requests = 1, .cost = 10}, "/a/", "", kStart);
  ledger.Add("writer", {.requests = 1, .cost = 5, .written_bytes = 7}, "/b/", "", kStart);
  Ledger::Report report = ledger.Read(kStart + Ledger::kPeriod * 3 / 2);
  EXPECT_EQ(report.span, Ledger::kPeriod * 3 / 2);
  ASSERT_EQ(report.rows.size(), 2U);
  EXPECT_EQ(report.rows[0].name, "reader");
  report = ledger.Read(kStart + 2 * Ledger::kPeriod);
  ASSERT_EQ(report.rows.size(), 1U);
  EXPECT_EQ(report.rows[0].recent.cost, 0);
  EXPECT_EQ(report.rows[0].total_written_bytes, 7);
}

TEST(Ledgers, StayBoundedAndKeepTheHeaviestWithItsPrefix) {
  Ledger ledger(kStart);
  for (size_t i = 0; i < 10 * Ledger::kMaxRows; ++i) {
    ledger.Add(std::to_string(i), {.cost = 1}, "/light/", "", kStart);
    ledger.Add("heavy", {.cost = 2}, i % 3 == 1 ? "/rare/" : "/usual/", "", kStart);
  }
  const Ledger::Report report = ledger.Read(kStart);
  EXPECT_LE(report.rows.size(), Ledger::kMaxRows);
  EXPECT_EQ(report.rows[0].name, "heavy");
  EXPECT_EQ(report.rows[0].recent.cost, 20 * static_cast<Cost>(Ledger::kMaxRows));
  EXPECT_EQ(report.rows[0].prefix, "/usual/");
}

}  // namespace
}  // namespace kvorum::admission
