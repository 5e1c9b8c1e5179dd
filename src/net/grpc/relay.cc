#include "net/grpc/relay.h"

#include <algorithm>
#include <array>
#include <optional>

#include "fmt/format.h"
#include "net/grpc/framing.h"
#include "net/grpc/metadata.h"

namespace kvorum::grpc {

namespace {

constexpr size_t kRelayedAtOnce = http::ResponseWriter::kHighWater;

/// Looks at the sizes of messages that pass by.
class SizeCheck {
 public:
  explicit SizeCheck(size_t max_bytes) : max_bytes_(max_bytes) {}

  absl::Status Feed(std::string_view data) {
    while (!data.empty()) {
      if (left_ > 0) {
        const size_t n = std::min(left_, data.size());
        left_ -= n;
        data.remove_prefix(n);
        continue;
      }
      prefix_[have_++] = data.front();
      data.remove_prefix(1);
      if (have_ < kPrefixBytes) continue;
      have_ = 0;
      left_ = ReadMessageSize(std::string_view(prefix_));
      if (left_ > max_bytes_) {
        return absl::ResourceExhaustedError(
            fmt::format("grpc: received message larger than max ({} vs. {})", left_, max_bytes_));
      }
    }
    return absl::OkStatus();
  }
  bool mid_message() const { return have_ > 0 || left_ > 0; }

 private:
  const size_t max_bytes_;
  std::array<char, kPrefixBytes> prefix_;
  size_t have_ = 0;  // of prefix_
  size_t left_ = 0;  // of the message
};

/// Cuts a stream into messages, and frames their translations.
class Translator {
 public:
  Translator(Translation::Function translate, size_t max_bytes, std::string_view encoding)
      : translate_(std::move(translate)), reader_(max_bytes, encoding) {}

  /// Replaces `*data` with the messages that it completes, which stay valid until the next call.
  absl::Status Feed(std::string_view* data) {
    output_.clear();
    absl::Status status;
    status.Update(reader_.Feed(*data, [&](std::string_view message) {
      const absl::StatusOr<std::string> translated = translate_(message);
      status = translated.status();
      if (!status.ok()) return false;
      AppendMessage(output_, *translated);
      return true;
    }));
    *data = output_;
    return status;
  }

 private:
  const Translation::Function translate_;
  MessageReader reader_;
  std::string output_;
};

/// Headers of a request that are not the next server's business, or that the next connection writes anew.
bool IsPassedOn(std::string_view name) {
  return name != "te" && name != "grpc-timeout" && name != "host" && name != "content-length";
}

/// One call. The sink of its exchange; on the loop of both connections only.
class RelayedCall final : public http::RequestSink {
 public:
  RelayedCall(http::ResponseWriter& writer, const RelayOptions& options)
      : options_(options),
        writer_(writer),
        requests_(options.max_request_bytes),
        responses_(options.max_message_bytes) {}

  void Begin(Channel& channel, const http::Request& request) {
    http::Headers metadata = options_.added_metadata;
    MonotonicTime deadline = MonotonicTime::max();
    absl::StatusOr<Translation> translation =
        options_.translation ? options_.translation(request.path) : Translation();
    if (!translation.ok()) return Finish(translation.status());
    std::string encoding;
    for (const auto& [name, value] : request.headers) {
      if (name == "grpc-encoding") encoding = value;
      // Translated messages travel uncompressed.
      if (name.ends_with("-encoding") && (translation->request || translation->response)) continue;
      if (IsPassedOn(name)) metadata.emplace_back(name, value);
      if (name != "grpc-timeout") continue;
      const auto timeout = ParseTimeout(value);
      if (!timeout) return Finish(TimeoutError(value));
      const MonotonicTime now = writer_.loop().clock().Now();
      if (*timeout < MonotonicTime::max() - now) deadline = now + *timeout;
    }
    if (translation->request || translation->response) {
      const auto keep = [](std::string_view message) { return std::string(message); };
      request_translator_.emplace(translation->request ? translation->request : keep,
                                  options_.max_request_bytes, encoding);
      response_translator_.emplace(translation->response ? translation->response : keep,
                                   options_.max_message_bytes, "");
    }
    ClientConnection::StreamCallbacks callbacks;
    callbacks.as_bytes = true;
    callbacks.on_head = [this](const http::HeaderViews& headers) { SendHead(headers); };
    callbacks.on_message = [this](std::string_view bytes) { OnResponse(bytes); };
    callbacks.on_trailers = [this](const http::HeaderViews& trailers) {
      for (const auto& [name, value] : trailers) trailers_.emplace_back(name, value);
    };
    callbacks.on_end = [this](const absl::Status& status) { Finish(status); };
    callbacks.on_writable = [this] {
      if (std::exchange(input_paused_, false)) writer_.ResumeInput();
    };
    if (options_.before_answer) method_ = request.path;
    upstream_ = channel.OpenStream(request.path, std::move(callbacks), metadata, deadline);
  }

  void OnData(std::string_view data) override {
    if (over_) return;
    if (absl::Status status = requests_.Feed(data); !status.ok()) return Finish(status);
    if (request_translator_) {
      if (absl::Status status = request_translator_->Feed(&data); !status.ok()) return Finish(status);
      if (data.empty()) return;
    }
    upstream_->Send(data);
    if (upstream_->buffered() >= kRelayedAtOnce && !std::exchange(input_paused_, true)) writer_.PauseInput();
  }
  void OnEnd() override {
    half_closed_ = true;
    if (!over_) upstream_->HalfClose();
  }
  void OnAbort() override {
    over_ = true;
    upstream_.reset();
  }
  void OnWritable() override {
    if (!over_) upstream_->Resume();
  }
  void OnDrain() override {
    // What the client may go on with for ever; an answer that is due is waited for.
    if (!half_closed_) Finish(absl::UnavailableError("the proxy is stopping"));
  }

 private:
  void SendHead(const http::HeaderViews& headers) {
    http::Headers head;
    for (const auto& [name, value] : headers) {
      if (name != "content-length") head.emplace_back(name, value);
    }
    head_sent_ = true;
    writer_.SendHead(200, head);
  }

  void OnResponse(std::string_view bytes) {
    if (over_) return;
    if (absl::Status status = responses_.Feed(bytes); !status.ok()) return Finish(status);
    if (!head_sent_) return Finish(absl::InternalError("a response without headers"));
    if (response_translator_) {
      if (absl::Status status = response_translator_->Feed(&bytes); !status.ok()) return Finish(status);
      if (bytes.empty()) return;
    }
    BeforeAnswer();
    writer_.Send(bytes);
    if (writer_.buffered() >= kRelayedAtOnce) upstream_->Pause();
  }

  void Finish(const absl::Status& status) {
    if (std::exchange(over_, true)) return;
    upstream_.reset();  // which is over, or shall be
    BeforeAnswer();
    if (absl::IsDeadlineExceeded(status) && responses_.mid_message())
      return writer_.Abort(http::kHttp2Cancel);
    if (IsUntouched(status) && responses_.mid_message()) return writer_.Abort(http::kHttp2RefusedStream);
    // The server's own words where it had any: they may say more than a status holds.
    if (trailers_.empty()) trailers_ = StatusTrailers(status);
    if (head_sent_) return writer_.End(trailers_);
    const bool typed =
        std::ranges::any_of(trailers_, [](const auto& trailer) { return trailer.first == "content-type"; });
    if (!typed) trailers_.insert(trailers_.begin(), {"content-type", "application/grpc"});
    writer_.SendOnlyHead(200, trailers_);
  }

  void BeforeAnswer() {
    if (options_.before_answer) options_.before_answer(method_);
  }

  const RelayOptions& options_;
  std::string method_;  // where somebody wants to know it
  http::ResponseWriter& writer_;
  SizeCheck requests_;
  SizeCheck responses_;
  std::optional<Translator> request_translator_;
  std::optional<Translator> response_translator_;
  std::unique_ptr<ClientConnection::Stream> upstream_;
  http::Headers trailers_;
  bool head_sent_ = false;
  bool half_closed_ = false;
  bool input_paused_ = false;
  bool over_ = false;
};

class Relay final : public http::Handler {
 public:
  explicit Relay(RelayOptions options) : options_(std::move(options)) {}

  std::unique_ptr<http::RequestSink> Start(const http::Request& request,
                                           http::ResponseWriter& writer) override {
    auto call = std::make_unique<RelayedCall>(writer, options_);
    call->Begin(options_.channel(writer.loop()), request);
    return call;
  }

 private:
  const RelayOptions options_;
};

}  // namespace

std::unique_ptr<http::Handler> NewRelay(RelayOptions options) {
  return std::make_unique<Relay>(std::move(options));
}

}  // namespace kvorum::grpc
