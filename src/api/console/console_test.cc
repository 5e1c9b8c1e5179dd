#include <gtest/gtest.h>

#include "api/console/files.h"
#include "api/console/measurements.h"
#include "api/console/pages.h"
#include "base/metrics.h"
#include "node/member/testing/fake_member.h"

namespace kvorum::console {
namespace {

TEST(MeasurementRing, ForgetsWhatIsOlderThanAnHour) {
  MeasurementRing ring;
  constexpr int64_t kStep = MeasurementRing::kInterval.count();
  for (int64_t i = 1; i <= 400; ++i) ring.Add(i * kStep, {.requests_per_second = static_cast<float>(i)});

  const kvorumpb::Measurements all = ring.Since(0);
  ASSERT_EQ(all.requests_per_second_size(), 360);
  EXPECT_EQ(all.requests_per_second(0), 41);
  EXPECT_EQ(all.requests_per_second(359), 400);
  EXPECT_EQ(all.last_unix_seconds(), 400 * kStep);

  const kvorumpb::Measurements newer = ring.Since(398 * kStep);
  ASSERT_EQ(newer.requests_per_second_size(), 2);
  EXPECT_EQ(newer.requests_per_second(0), 399);
  EXPECT_EQ(ring.Since(400 * kStep).requests_per_second_size(), 0);
}

TEST(MeasurementRing, IsEmptyAtFirst) { EXPECT_EQ(MeasurementRing().Since(0).sync_milliseconds_size(), 0); }

TEST(Files, HaveThePageInBothForms) {
  bool has_index = false;
  for (const File& file : Files()) {
    has_index |= file.name == "index.html";
    EXPECT_FALSE(file.content.empty()) << file.name;
    EXPECT_EQ(file.gzipped.substr(0, 3), "\x1f\x8b\x08") << file.name;
    EXPECT_EQ(file.gzipped.substr(4, 4), std::string_view("\0\0\0\0", 4)) << file.name << " has a time in it";
  }
  EXPECT_TRUE(has_index);
}

struct Answer {
  int status = 0;
  http::Headers headers;
  std::string body;
};

/// Records the response.
class Recorder final : public http::ResponseWriter, public Answer {
 public:
  http::Loop& loop() override { KVORUM_CHECK(false, "nothing is answered later"); }
  void SendHead(int with_status, const http::Headers& with) override {
    status = with_status;
    headers = with;
  }
  void SendOnlyHead(int with_status, const http::Headers& with) override { SendHead(with_status, with); }
  void Send(Bytes data) override { body += data.view(); }
  void End(const http::Headers&) override {}
  void Abort(uint32_t) override {}
  size_t buffered() const override { return 0; }
  void PauseInput() override {}
  void ResumeInput() override {}
  bool Keep(ptrdiff_t) override { return true; }
};

Answer Get(http::Handler& pages, std::string_view path, http::HeaderViews headers = {}) {
  const auto request = std::make_shared<http::Request>();
  request->method = "GET";
  request->path = path;
  request->authority = "localhost:2379";
  request->headers = std::move(headers);
  Recorder recorder;
  pages.Start(*request, recorder);
  return {.status = recorder.status, .headers = recorder.headers, .body = recorder.body};
}

TEST(Pages, ComeCompressedToThoseWhoTakeIt) {
  member::testing::FakeMember member;
  const auto pages = NewPages({.member = &member});
  const Answer plain = Get(*pages, "/console/");
  const Answer small = Get(*pages, "/console/", {{"accept-encoding", "gzip, br"}});
  EXPECT_EQ(plain.status, 200);
  EXPECT_EQ(plain.body.substr(0, 15), "<!doctype html>");
  EXPECT_LT(small.body.size(), plain.body.size());
  EXPECT_EQ(Get(*pages, "/console/../etc/passwd").status, 404);
}

TEST(Pages, AreNotShownToOtherMachinesInTheClear) {
  member::testing::FakeMember member;
  const auto pages = NewPages({.member = &member, .exposed = true});
  const Answer refused = Get(*pages, "/console/");
  EXPECT_EQ(refused.status, 403);
  EXPECT_NE(refused.body.find("--console"), std::string::npos) << refused.body;
}

}  // namespace
}  // namespace kvorum::console
