#include "net/tracing/trace.h"

#include "gtest/gtest.h"

namespace kvorum::tracing {
namespace {

TEST(TraceParent, Forms) {
  const std::string ids = "-0af7651916cd43dd8448eb211c80319c-b7ad6b7169203331-";
  EXPECT_EQ(ParseTraceParent("00" + ids + "01")->span_id, "\xb7\xad\x6b\x71\x69\x20\x33\x31");
  EXPECT_TRUE(ParseTraceParent("00" + ids + "03")->is_sampled);
  EXPECT_FALSE(ParseTraceParent("00" + ids + "02")->is_sampled);
  EXPECT_TRUE(ParseTraceParent("01" + ids + "01-more"));
  for (const std::string& text :
       {"00" + ids + "01-more", "ff" + ids + "01", "00" + ids + "0", "00" + ids + "0x",
        "00-" + std::string(32, '0') + "-b7ad6b7169203331-01", std::string()})
    EXPECT_FALSE(ParseTraceParent(text)) << text;
}

TEST(Trace, TheCallerDecidesBeforeTheRate) {
  const std::string_view yes = "00-0af7651916cd43dd8448eb211c80319c-b7ad6b7169203331-01";
  const std::string_view no = "00-0af7651916cd43dd8448eb211c80319c-b7ad6b7169203331-00";
  EXPECT_NE(Trace::Begin(&yes, nullptr, 0), nullptr);
  EXPECT_EQ(Trace::Begin(&no, nullptr, 1'000'000), nullptr);
  EXPECT_NE(Trace::Begin(nullptr, nullptr, 1'000'000), nullptr);
  EXPECT_EQ(Trace::Begin(nullptr, nullptr, 0), nullptr);
}

}  // namespace
}  // namespace kvorum::tracing
