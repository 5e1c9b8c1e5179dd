#include "api/v2/key_watch.h"

#include <algorithm>
#include <utility>
#include <variant>

namespace kvorum::api_v2 {
namespace {

/// What is sent of the history at a time.
constexpr size_t kHistoryBytes = 64 << 10;

}  // namespace

std::shared_ptr<EventDispatcher> WatchContext::DispatcherOf(http::Loop& loop) {
  absl::MutexLock lock(&mutex_);
  std::shared_ptr<EventDispatcher>& dispatcher = dispatchers_[&loop];
  if (dispatcher == nullptr) dispatcher = std::make_shared<EventDispatcher>(&loop);
  return dispatcher;
}

KeyWatch::KeyWatch(WatchContext* context, http::ResponseWriter* writer, AccessControl::Permit permit)
    : context_(*context),
      writer_(*writer),
      permit_(std::move(permit)),
      dispatcher_(context->DispatcherOf(writer->loop())),
      turn_(dispatcher_->turn() - 1) {}

KeyWatch::~KeyWatch() {
  watcher_.reset();  // nothing is put any more
  dispatcher_->Forget(this);
}

int KeyWatch::Begin(v2store::WatchRequest request) {
  stream_ = request.stream;
  auto begun = context_.store().Watch(request, this);
  if (const auto* error = std::get_if<v2store::Error>(&begun)) {
    ended_ = true;
    return context_.replies().Error(writer_, *error);
  }
  auto& start = std::get<v2store::Store::WatchStart>(begun);
  context_.replies().Head(writer_, context_.replies().PositionNow(start.index));
  watcher_ = std::move(start.watcher);
  if (watcher_ != nullptr) return 0;
  past_ = std::make_unique<Past>(Past{.request = std::move(request), .body = nullptr});
  TakePast(start);
  CatchUp();
  return 0;
}

void KeyWatch::TakePast(v2store::Store::WatchStart& start) {
  past_->request.since = start.event->index() + 1;
  past_->body = std::move(start.body);
  past_->sent = 0;
}

void KeyWatch::CatchUp() {
  while (past_ != nullptr && !ended_ && writer_.Room() > 0) {
    if (past_->body != nullptr) {
      const std::string_view piece = std::string_view(*past_->body).substr(past_->sent, kHistoryBytes);
      writer_.Send(piece);
      past_->sent += piece.size();
      if (past_->sent == past_->body->size()) past_->body = nullptr;
      continue;
    }
    if (!stream_ || !IsPermitted()) return End();
    auto begun = context_.store().Watch(past_->request, this);
    if (std::holds_alternative<v2store::Error>(begun)) return End();  // what comes next is forgotten already
    auto& start = std::get<v2store::Store::WatchStart>(begun);
    if (start.watcher != nullptr) {
      watcher_ = std::move(start.watcher);
      past_.reset();
      return;
    }
    TakePast(start);
  }
}

void KeyWatch::OnEvent(const v2store::EventPtr&, const std::shared_ptr<const std::string>& body) {
  dispatcher_->Dispatch(this, body);
}

void KeyWatch::OnLost() { dispatcher_->Dispatch(this, nullptr); }

void KeyWatch::Deliver(const Bytes& body) {
  if (ended_) return;
  if (body.is_null() || !IsPermitted()) return End();
  if (!stream_) {
    writer_.Send(body);
    return End();
  }
  if (std::exchange(turn_, dispatcher_->turn()) != dispatcher_->turn()) {
    const size_t stuck = writer_.buffered();
    if (stuck == 0) undelivered_ = 0;
    if (undelivered_ >= kMaxUndelivered || stuck > kMaxUndeliveredBytes) {
      ended_ = true;
      watcher_.reset();
      return writer_.Abort(http::kHttp2Cancel);
    }
  }
  ++undelivered_;
  writer_.Send(body);
}

void KeyWatch::OnAbort() {
  ended_ = true;
  past_.reset();
}

void KeyWatch::End() {
  if (std::exchange(ended_, true)) return;
  writer_.End();
}

}  // namespace kvorum::api_v2
