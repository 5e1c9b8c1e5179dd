// Frame-level tests of HTTP/2, including input that no client library would send.
#include <gmock/gmock.h>
#include <gtest/gtest.h>
#include <rapidcheck/gtest.h>

#include <map>
#include <string>
#include <vector>

#include "net/http/io/system_loop.h"
#include "net/http/testing/nghttp2_hpack.h"
#include "net/http/testing/raw_frames.h"
#include "net/http/testing/session_driver.h"

namespace kvorum::http {
namespace {

using http2::Error;
using http2::Setting;
using Type = http2::FrameType;

constexpr uint8_t kWhole = http2::kEndHeaders | http2::kEndStream;

std::string Set(Setting setting, uint32_t value) {
  return Frame(Type::kSettings, 0, 0, BigEndian(static_cast<uint32_t>(setting), 2) + BigEndian(value));
}

std::string Widen(uint32_t id, uint32_t increment) {
  return Frame(Type::kWindowUpdate, 0, id, BigEndian(increment));
}

/// The header block of a POST.
std::string Block(const std::string& path) { return "\x83\x86\x04" + BigEndian(path.size(), 1) + path; }
std::string Begin(uint32_t id, const std::string& path) {
  return Frame(Type::kHeaders, http2::kEndHeaders, id, Block(path));
}
std::string RequestFrame(uint32_t id, const std::string& path) {
  return Frame(Type::kHeaders, kWhole, id, Block(path));
}

/// A connection that has exchanged settings, and records the server's frames.
class RawClient {
 public:
  struct Stream {
    Headers fields;
    std::string body;
    bool ended = false;
    std::vector<Error> resets;
  };

  explicit RawClient(uint32_t max_streams = UINT32_MAX) {
    options_.handler = &handler;
    options_.max_concurrent_streams = max_streams;
    driver_ = std::make_unique<SessionDriver>(loop_, options_, &NewHttp2Session);
    Send(std::string(http2::kPreface) + Frame(Type::kSettings, 0, 0));
  }

  void Send(std::string_view frames, size_t portion = 1 << 30) {
    for (size_t at = 0; at < frames.size(); at += portion) driver_->Feed(frames.substr(at, portion));
    Read();
  }
  /// Answers the newest request for /hold.
  void Answer(const Headers& headers, const std::string& body) {
    RunOn(loop_, [&] { handler.held->Reply(200, headers, body); });
    Read();
  }

  SessionDriver& driver() { return *driver_; }

  TestHandler handler;
  std::map<uint32_t, Stream> streams;
  std::optional<Error> goaway;
  size_t longest_frame = 0;
  size_t connection_credit = 0;

 private:
  void Read() {
    driver_->Pump();
    const std::string sent = driver_->Take();
    for (std::string_view rest = sent; !rest.empty();) {
      const size_t length = TakeBigEndian(rest, 3);
      const auto type = static_cast<Type>(TakeBigEndian(rest, 1));
      const auto flags = static_cast<uint8_t>(TakeBigEndian(rest, 1));
      const auto id = static_cast<uint32_t>(TakeBigEndian(rest, 4));
      OnFrame(type, flags, id, std::string(rest.substr(0, length)));
      rest.remove_prefix(length);
    }
  }

  void OnFrame(Type type, uint8_t flags, uint32_t id, const std::string& payload) {
    KVORUM_CHECK(!goaway, "a frame behind an error");
    longest_frame = std::max(longest_frame, payload.size());
    const auto number_at = [&payload](size_t offset) {
      std::string_view rest = std::string_view(payload).substr(offset);
      return static_cast<uint32_t>(TakeBigEndian(rest, 4));
    };
    if (type == Type::kGoAway) goaway = static_cast<Error>(number_at(4));
    if (type == Type::kWindowUpdate && id == 0) connection_credit += number_at(0);
    if (id == 0) return;
    Stream& stream = streams[id];
    if (type == Type::kReset) stream.resets.push_back(static_cast<Error>(number_at(0)));
    if (type == Type::kData || type == Type::kHeaders) {
      KVORUM_CHECK(!stream.ended && stream.resets.empty(), "a frame behind the end of stream {}", id);
      stream.ended = (flags & http2::kEndStream) != 0;
    }
    if (type == Type::kData) stream.body += payload;
    if (type != Type::kHeaders && type != Type::kContinuation) return;
    block_ += payload;
    if ((flags & http2::kEndHeaders) == 0) return;
    const Headers fields = decoder_.Decode(std::exchange(block_, {})).value_or(Headers{});
    stream.fields.append_range(fields);
  }

  SystemLoop loop_{"test"};
  ServerOptions options_;
  std::unique_ptr<SessionDriver> driver_;
  Nghttp2Decoder decoder_;
  std::string block_;
};

RC_GTEST_PROP(Http2Frames, PaddingPrioritiesAndPortionsChangeNothing, ()) {
  const auto padded = [](const std::string& content) {
    const auto size = *rc::gen::inRange<uint32_t>(0, 9);
    return BigEndian(size, 1) + content + std::string(size, '\0');
  };
  const std::string block = Block("/echo");
  const auto cut = *rc::gen::inRange<size_t>(0, block.size() + 1);
  std::string frames = Frame(Type::kHeaders, http2::kPadded | http2::kHasPriority, 1,
                             padded(BigEndian(0) + "w" + block.substr(0, cut))) +
                       Frame(Type::kContinuation, http2::kEndHeaders, 1, block.substr(cut));
  std::string body;
  for (int i = 0; i < 3; ++i) {
    const auto piece = *rc::gen::arbitrary<std::string>();
    frames += Frame(Type::kData, http2::kPadded, 1, padded(piece)) + Frame(Type{0x42}, 0xff, 1, piece);
    body += piece;
  }
  frames += *rc::gen::element(Frame(Type::kData, http2::kEndStream, 1), Frame(Type::kHeaders, kWhole, 1));
  RawClient client;
  client.Send(frames, *rc::gen::element<size_t>(1, 2, 5, 13, 1000));
  RC_ASSERT(client.streams[1].ended);
  RC_ASSERT(client.streams[1].body == body);
  RC_ASSERT(client.streams[1].resets.empty());
}

RC_GTEST_PROP(Http2Frames, RepeatedBytesMeanWhatTheTableSaysThen, ()) {
  RawClient client;
  Nghttp2Encoder encoder;
  for (uint32_t id = 1; id < 80; id += 2) {
    if (*rc::gen::inRange(0, 20) == 0) encoder.LimitTable(*rc::gen::element<size_t>(0, 100, 4096));
    const std::string query = *rc::gen::element<std::string>("a", "b");
    Headers fields = {{":method", "POST"}, {":scheme", "http"}, {":path", "/work?" + query}};
    const Headers own =
        *rc::gen::element<Headers>(Headers{}, Headers{{"token", "alice"}}, Headers{{"token", "bob"}},
                                   Headers{{"token", "bob"}, {"x", std::to_string(id)}},
                                   Headers{{"token", "alice"}, {"connection", "close"}});
    fields.append_range(own);
    const std::string block = encoder.Encode(fields);
    const size_t cut =
        *rc::gen::arbitrary<bool>() ? block.size() : *rc::gen::inRange<size_t>(0, block.size());
    client.handler.work.clear();
    client.Send(Frame(Type::kHeaders, http2::kEndStream, id, block.substr(0, cut)) +
                Frame(Type::kContinuation, http2::kEndHeaders, id, block.substr(cut)));
    if (!own.empty() && own.back().first == "connection") {
      RC_ASSERT(client.handler.work.empty());
      continue;
    }
    RC_ASSERT(client.handler.work.size() == 1u);
    const Request& request = *client.handler.work[0];
    RC_ASSERT(request.method == "POST" && request.query == query);
    RC_ASSERT(Headers(request.headers.begin(), request.headers.end()) == own);
  }
}

RC_GTEST_PROP(Http2Frames, ExactlyAsMuchIsSentAsTheWindowsAllow, ()) {
  constexpr int64_t kBody = 100'000;
  RawClient client;
  int64_t initial = *rc::gen::inRange(0, 30'000);
  int64_t of_connection = http2::kDefaultWindow;
  std::map<uint32_t, int64_t> of_stream{{1, 0}, {3, 0}};
  client.Send(Set(Setting::kInitialWindowSize, initial));
  for (const uint32_t id : {1, 3}) {
    client.Send(RequestFrame(id, "/hold"));
    client.Answer({}, std::string(kBody, 'b'));
  }
  const auto sent = [&client](uint32_t id) { return static_cast<int64_t>(client.streams[id].body.size()); };
  for (int step = 0; step < 20; ++step) {
    const std::map<uint32_t, int64_t> before{{1, sent(1)}, {3, sent(3)}};
    const auto amount = *rc::gen::resize(100, rc::gen::inRange<uint32_t>(1, 50'000));
    const auto target = *rc::gen::element<uint32_t>(0, 1, 2, 3);
    if (target == 2) {
      client.Send(Set(Setting::kInitialWindowSize, initial = amount));
    } else {
      (target == 0 ? of_connection : of_stream[target]) += amount;
      client.Send(Widen(target, amount));
    }
    RC_ASSERT(sent(1) + sent(3) <= of_connection);
    for (const auto& [id, credit] : of_stream) {
      const int64_t allowed = std::max(before.at(id), std::min(kBody, initial + credit));
      RC_ASSERT(sent(id) == allowed || (sent(id) < allowed && sent(1) + sent(3) == of_connection));
      RC_ASSERT(client.streams[id].ended == (sent(id) == kBody));
    }
  }
}

TEST(Http2Frames, ConnectionErrors) {
  const std::string open_block = Frame(Type::kHeaders, 0, 1, Block("/hello"));
  const std::tuple<const char*, std::string, Error> cases[] = {
      {"data of the connection", Frame(Type::kData, 0, 0, "x"), Error::kProtocol},
      {"data of an idle stream", Frame(Type::kData, 0, 1, "x"), Error::kProtocol},
      {"a reset of an idle stream", Frame(Type::kReset, 0, 1, BigEndian(8)), Error::kProtocol},
      {"a window of an idle stream", Widen(1, 1), Error::kProtocol},
      {"an even stream", RequestFrame(2, "/hello"), Error::kProtocol},
      {"a stream below an earlier one", RequestFrame(3, "/hold") + RequestFrame(1, "/hello"),
       Error::kProtocol},
      {"a head behind the client's reset",
       Begin(1, "/hold") + Frame(Type::kReset, 0, 1, BigEndian(8)) + RequestFrame(1, "/hello"),
       Error::kProtocol},
      {"too much padding", Begin(1, "/hold") + Frame(Type::kData, http2::kPadded, 1, "\2x"),
       Error::kProtocol},
      {"no room for the padding's length", Frame(Type::kHeaders, http2::kPadded, 1), Error::kFrameSize},
      {"a long frame", Frame(Type{0x42}, 0, 0, std::string(16'385, 'x')), Error::kFrameSize},
      {"a short ping", Frame(Type::kPing, 0, 0, "x"), Error::kFrameSize},
      {"a ping of a stream", Frame(Type::kPing, 0, 1, "12345678"), Error::kProtocol},
      {"a priority of its own", Frame(Type::kPriority, 0, 1, BigEndian(1) + "w"), Error::kProtocol},
      {"a head that depends on itself",
       Frame(Type::kHeaders, kWhole | http2::kHasPriority, 1, BigEndian(1) + "w" + Block("/hello")),
       Error::kProtocol},
      {"33 settings", Frame(Type::kSettings, 0, 0, std::string(198, 'x')), Error::kEnhanceYourCalm},
      {"half a setting", Frame(Type::kSettings, 0, 0, "abc"), Error::kFrameSize},
      {"a small frame size", Set(Setting::kMaxFrameSize, 100), Error::kProtocol},
      {"a large initial window", Set(Setting::kInitialWindowSize, 1U << 31), Error::kFlowControl},
      {"a large window", Widen(0, INT32_MAX), Error::kFlowControl},
      {"a window made large by a setting",
       RequestFrame(1, "/hold") + Widen(1, 1 << 30) + Set(Setting::kInitialWindowSize, 1 << 30),
       Error::kFlowControl},
      {"an empty window update", Widen(0, 0), Error::kProtocol},
      {"a push", Frame(Type::kPushPromise, http2::kEndHeaders, 1, BigEndian(2)), Error::kProtocol},
      {"a lone continuation", Frame(Type::kContinuation, http2::kEndHeaders, 1), Error::kProtocol},
      {"a continuation of another stream", open_block + Frame(Type::kContinuation, 0, 3), Error::kProtocol},
      {"a frame within a block", open_block + Widen(0, 1), Error::kProtocol},
      {"a malformed block", Frame(Type::kHeaders, kWhole, 1, "\x80"), Error::kCompression},
      {"a block that is cut off", Frame(Type::kHeaders, kWhole, 1, "\x04\x05/"), Error::kCompression},
  };
  for (const auto& [description, frames, error] : cases) {
    RawClient client;
    client.Send(frames);
    EXPECT_EQ(client.goaway, error) << description;
    EXPECT_TRUE(client.driver().finished()) << description;
  }
}

TEST(Http2Frames, StreamErrorsAbortTheirRequestAndNoOther) {
  std::string beyond_window = Begin(1, "/slow");
  for (int i = 0; i < 66; ++i) beyond_window += Frame(Type::kData, 0, 1, std::string(1 << 14, 'x'));
  const std::tuple<const char*, std::string, Error> cases[] = {
      {"data behind the end", RequestFrame(1, "/hold") + Frame(Type::kData, 0, 1, "x"), Error::kStreamClosed},
      {"a head behind the end", RequestFrame(1, "/hold") + RequestFrame(1, "/hold"), Error::kStreamClosed},
      {"trailers that end nothing", Begin(1, "/hold") + Frame(Type::kHeaders, http2::kEndHeaders, 1),
       Error::kProtocol},
      {"an empty window update", RequestFrame(1, "/hold") + Widen(1, 0), Error::kProtocol},
      {"a large window", RequestFrame(1, "/hold") + Widen(1, INT32_MAX), Error::kFlowControl},
      {"data beyond the window", beyond_window, Error::kFlowControl},
  };
  for (const auto& [description, frames, error] : cases) {
    RawClient client;
    client.Send(frames + RequestFrame(3, "/hello"));
    EXPECT_THAT(client.streams[1].resets, ::testing::ElementsAre(error)) << description;
    EXPECT_EQ(client.handler.aborted, 1) << description;
    EXPECT_EQ(client.streams[3].body, "hello") << description;
  }
}

TEST(Http2Frames, DataForAStreamThatTheClientEndedIsRefusedOnce) {
  RawClient client;
  client.Send(RequestFrame(1, "/hello"));
  client.Send(Frame(Type::kData, 0, 1, "x") + Frame(Type::kData, 0, 1, "y") + RequestFrame(3, "/hello"));
  EXPECT_THAT(client.streams[1].resets, ::testing::ElementsAre(Error::kStreamClosed));
  EXPECT_EQ(client.streams[3].body, "hello");
}

TEST(Http2Frames, HeadHasTheLengthButNoBody) {
  RawClient client;
  const auto head = [](uint32_t id, const std::string& path) {
    return Frame(Type::kHeaders, kWhole, id, "\x02\x04HEAD" + Block(path).substr(1));
  };
  client.Send(head(1, "/hello") + head(3, "/chunks") + head(5, "/nothing"));
  EXPECT_THAT(client.streams[1].fields, ::testing::Contains(::testing::Pair("content-length", "5")));
  for (const uint32_t id : {1, 3, 5}) {
    EXPECT_TRUE(client.streams[id].ended) << id;
    EXPECT_EQ(client.streams[id].body, "") << id;
  }
}

TEST(Http2Frames, WhatComesForAStreamThatTheServerResetIsDroppedButCounts) {
  RawClient client;
  client.Send(Begin(1, "/early"));
  const size_t credit = client.connection_credit;
  for (int i = 0; i < 512; ++i) client.Send(Frame(Type::kData, 0, 1, std::string(1 << 14, 'x')));
  EXPECT_EQ(client.connection_credit - credit, size_t{8} << 20);
  // The trailers add a table entry, to which the next request refers.
  client.Send(Frame(Type::kHeaders, kWhole, 1, "\x40\001a\001b") + Widen(1, 1) +
              Frame(Type::kReset, 0, 1, BigEndian(8)) +
              Frame(Type::kHeaders, kWhole, 3, Block("/hello") + "\xbe"));
  EXPECT_THAT(client.streams[1].resets, ::testing::ElementsAre(Error::kNone));
  EXPECT_EQ(client.streams[3].body, "hello");
  EXPECT_EQ(client.handler.last_headers, 1U);
}

TEST(Http2Frames, AStreamBeyondTheLimitIsRefusedUntilAnotherEnds) {
  RawClient client(/*max_streams=*/1);
  client.Send(RequestFrame(1, "/hold") + RequestFrame(3, "/hello"));
  EXPECT_THAT(client.streams[3].resets, ::testing::ElementsAre(Error::kRefusedStream));
  client.Answer({}, "");
  client.Send(RequestFrame(5, "/hello"));
  EXPECT_EQ(client.streams[5].body, "hello");
}

TEST(Http2Frames, FramesAreAsLongAsTheClientTakesThem) {
  RawClient client;
  const std::string value(40'000, 'v');
  client.Send(RequestFrame(1, "/hold"));
  client.Answer({{"x", value}}, std::string(20'000, 'b'));
  EXPECT_THAT(client.streams[1].fields, ::testing::Contains(::testing::Pair("x", value)));
  EXPECT_EQ(client.longest_frame, http2::kDefaultFrameBytes);
  client.Send(Set(Setting::kMaxFrameSize, 30'000) + RequestFrame(3, "/hold"));
  client.Answer({}, std::string(40'000, 'b'));
  EXPECT_EQ(client.longest_frame, 30'000U);
}

TEST(Http2Frames, OneFieldMayBeAsLongAsAHead) {
  RawClient client;
  const std::string block =
      Block("/hello") + std::string("\0\1x\x7f\xc1\x99\x0c", 7) + std::string(200'000, 'v');
  for (size_t at = 0; at < block.size(); at += 1 << 14) {
    client.Send(Frame(at == 0 ? Type::kHeaders : Type::kContinuation, at == 0 ? http2::kEndStream : 0, 1,
                      block.substr(at, 1 << 14)));
  }
  client.Send(Frame(Type::kContinuation, http2::kEndHeaders, 1));
  EXPECT_EQ(client.streams[1].body, "hello");
}

TEST(Http2Frames, AClientThatReadsNoHeadsIsNotReadFrom) {
  RawClient client;
  client.driver().Block();
  uint32_t id = 1;
  while (id < 1'000'000 && client.driver().wants_input()) {
    std::string frames;
    for (int i = 0; i < 1000; ++i, id += 2) frames += RequestFrame(id, "/head");
    client.driver().Feed(frames);
  }
  EXPECT_FALSE(client.driver().wants_input());
  client.driver().Unblock();
  EXPECT_TRUE(client.driver().wants_input());
}

TEST(Http2Frames, AClientsGoAwayEndsTheConnectionWithItsLastStream) {
  RawClient client;
  client.Send(RequestFrame(1, "/hold") + Frame(Type::kGoAway, 0, 0, BigEndian(0) + BigEndian(0) + "bye"));
  EXPECT_FALSE(client.driver().finished());
  client.Answer({}, "held");
  EXPECT_EQ(client.streams[1].body, "held");
  EXPECT_TRUE(client.driver().finished());
}

}  // namespace
}  // namespace kvorum::http
