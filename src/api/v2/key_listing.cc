#include "api/v2/key_listing.h"

#include <algorithm>
#include <string>
#include <utility>

namespace kvorum::api_v2 {
namespace {

constexpr size_t kPieceBytes = 64 << 10;
constexpr auto kPatience = std::chrono::minutes(1);

}  // namespace

KeyListing::KeyListing(v2store::Listing listing, http::ResponseWriter* writer, admission::Client* client,
                       std::string_view path)
    : listing_(std::move(listing)), writer_(*writer), client_(client), path_(path) {
  SendMore();
  if (!listing_.done()) WatchForProgress();
}

void KeyListing::SendMore() {
  std::string piece;
  while (!listing_.done()) {
    const size_t room = writer_.Room();
    if (room == 0) return;
    piece.clear();
    listing_.Append(&piece, std::min(room, kPieceBytes));
    CountUsage(client_, path_, UsageOfJson(0, piece.size()), writer_.loop().clock().Now());
    sent_ += piece.size();
    writer_.Send(std::string_view(piece));
    if (!listing_.done()) continue;
    StopTimer();
    writer_.End();
  }
}

void KeyListing::WatchForProgress() {
  sent_then_ = sent_;
  left_then_ = writer_.buffered();
  http::Loop& loop = writer_.loop();
  timer_ = loop.PostAt(loop.clock().Now() + kPatience, [this] {
    timer_ = 0;
    if (sent_ != sent_then_ || writer_.buffered() != left_then_) return WatchForProgress();
    writer_.Abort(http::kHttp2Cancel);
  });
}

void KeyListing::StopTimer() {
  if (timer_ != 0) writer_.loop().CancelTimer(std::exchange(timer_, 0));
}

}  // namespace kvorum::api_v2
