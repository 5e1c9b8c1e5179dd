#include <gtest/gtest.h>

#include <algorithm>

#include "net/admission/admission.h"
#include "net/http/io/system_loop.h"
#include "net/http/testing/http2_peer.h"
#include "net/http/testing/session_driver.h"

namespace kvorum::http {
namespace {

constexpr int64_t kLimitBytes = 8 << 20;
constexpr size_t kBodyBytes = 500'000;

/// "/download" sends kBodyBytes as there is room. Other paths take a body, and answer with its size.
class BulkHandler final : public Handler {
 public:
  std::unique_ptr<RequestSink> Start(const Request& request, ResponseWriter& writer) override {
    if (request.path == "/download") return std::make_unique<Download>(&writer);
    return CollectBody(writer, kBodyBytes, [&writer](const std::string& body) {
      writer.Reply(200, {}, std::to_string(body.size()));
    });
  }

 private:
  class Download final : public RequestSink {
   public:
    explicit Download(ResponseWriter* writer) : writer_(*writer) { writer_.SendHead(200, {}); }
    void OnData(std::string_view /*data*/) override {}
    void OnEnd() override { OnWritable(); }
    void OnAbort() override {}
    void OnWritable() override {
      for (size_t room = writer_.Room(); room > 0; room = writer_.Room()) {
        const size_t bytes = std::min(room, left_);
        writer_.Send(std::string(bytes, 'd'));
        left_ -= bytes;
        if (left_ == 0) writer_.End();
      }
    }

   private:
    ResponseWriter& writer_;
    size_t left_ = kBodyBytes;
  };
};

class Http2AdmissionTest : public ::testing::Test {
 protected:
  /// Exchanges frames once. Returns false if neither side sent anything.
  bool Step() {
    const std::string out = peer_.Output();
    driver_.Feed(out);
    peak_held_bytes_ = std::max(peak_held_bytes_, admission_->held_bytes());
    driver_.Pump();
    const std::string in = driver_.Take();
    peer_.Input(in);
    return !in.empty() || !out.empty();
  }
  void Talk() {
    while (Step()) {
    }
  }
  int32_t Upload(size_t sent_bytes) {
    return peer_.Request({{":method", "POST"},
                          {":scheme", "http"},
                          {":path", "/upload"},
                          {":authority", "a"},
                          {"content-length", std::to_string(kBodyBytes)}},
                         std::string(sent_bytes, 'u'), /*end=*/sent_bytes == kBodyBytes);
  }

  const std::shared_ptr<admission::Admission> admission_ =
      std::make_shared<admission::Admission>(admission::Options{.memory_bytes = kLimitBytes});
  SystemLoop loop_{"test"};
  BulkHandler handler_;
  const ServerOptions options_{.handler = &handler_, .admission = admission_};
  SessionDriver driver_{loop_, options_, &NewHttp2Session};
  Peer peer_;
  int64_t peak_held_bytes_ = 0;
};

TEST_F(Http2AdmissionTest, UploadsBeyondTheLimitWaitAndAllComplete) {
  Talk();
  for (int i = 0; i < 50; ++i) Upload(kBodyBytes);
  Talk();
  for (const auto& [id, exchange] : peer_.exchanges) EXPECT_EQ(exchange.body, std::to_string(kBodyBytes));
  EXPECT_LE(peak_held_bytes_, kLimitBytes);
  EXPECT_LT(admission_->held_bytes(), admission::Client::kFreeBytes);
}

TEST_F(Http2AdmissionTest, DownloadsBeyondTheLimitAreProducedAsTheyAreSent) {
  for (int i = 0; i < 100; ++i) peer_.Get("/download");
  Talk();
  for (const auto& [id, exchange] : peer_.exchanges) EXPECT_EQ(exchange.body.size(), kBodyBytes);
  EXPECT_LE(peak_held_bytes_, kLimitBytes / 2);
}

TEST_F(Http2AdmissionTest, AStalledUploadLosesItsReservation) {
  const int32_t id = Upload(1000);
  Talk();
  EXPECT_GT(admission_->held_bytes(), static_cast<int64_t>(kBodyBytes) / 2);
  EXPECT_FALSE(driver_.DropStalled(1));
  EXPECT_TRUE(driver_.DropStalled(1));
  Talk();
  EXPECT_EQ(peer_.exchanges[id].error, uint32_t{NGHTTP2_INTERNAL_ERROR});
  EXPECT_LT(admission_->held_bytes(), admission::Client::kFreeBytes);
}

TEST_F(Http2AdmissionTest, OnlyAResponseThatMakesNoProgressIsDropped) {
  const int32_t id = peer_.Get("/download");
  for (int sweep = 0; sweep < 3; ++sweep) {
    Step();
    EXPECT_FALSE(driver_.DropStalled(1));
  }
  EXPECT_TRUE(driver_.DropStalled(1));
  Talk();
  EXPECT_EQ(peer_.exchanges[id].error, uint32_t{NGHTTP2_INTERNAL_ERROR});
}

}  // namespace
}  // namespace kvorum::http
