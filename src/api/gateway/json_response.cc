#include "api/gateway/json_response.h"

#include <algorithm>
#include <utility>

#include "base/status.h"
#include "fmt/format.h"
#include "net/grpc/framing.h"

namespace kvorum::api_gateway {
namespace {

/// Messages up to this size are converted in one step.
constexpr size_t kSmallMessageBytes = 8 << 10;
/// Unless memory is tight, so is a unary response of this size, which then has a content-length.
constexpr size_t kWholeResponseBytes = 1 << 20;
constexpr size_t kJsonPartBytes = 48 << 10;
/// Unless memory is short, a stream's message of this size becomes one chunk without a reservation.
constexpr size_t kUsualMessageBytes = 8 << 20;

size_t MessageBytes(std::string_view first_piece) {
  size_t size = 0;
  for (const char byte : first_piece.substr(1, grpc::kPrefixBytes - 1))
    size = size << 8 | static_cast<uint8_t>(byte);
  return size;
}

http::Headers JsonHead() {
  return {{"content-type", "application/json"}, {"grpc-metadata-content-type", "application/grpc"}};
}

}  // namespace

void ReplyFailure(http::ResponseWriter& writer, const absl::Status& status, ErrorFields fields) {
  http::Headers head = {{"content-type", "application/json"}};
  if (status.code() == absl::StatusCode::kUnauthenticated) {
    head.emplace_back("www-authenticate", std::string(status.message()));
  }
  writer.Reply(HttpStatusOf(status.code()), std::move(head), ErrorJson(status, fields));
}

void JsonResponse::Add(Bytes piece) {
  if (is_finished_ || piece.empty()) return;
  const auto own_bytes = static_cast<ptrdiff_t>(piece.share());
  waiting_bytes_ += piece.size();
  pieces_.push_back(std::move(piece));
  if (pieces_.size() == 1) Pump();
  // The piece exists already, so this only makes other responses slow down.
  if (!pieces_.empty() && writer_.Keep(own_bytes)) kept_bytes_ += own_bytes;
}

void JsonResponse::End(const absl::Status& status) {
  if (!status_) status_ = status;
  Pump();
}

void JsonResponse::Reject(const absl::Status& status) {
  is_rejected_ = true;
  End(status);
}

void JsonResponse::Pump() {
  while (!is_finished_ && !pieces_.empty()) {
    const absl::StatusOr<bool> progressed = Convert();
    if (!progressed.ok()) return Finish(progressed.status());
    if (!*progressed) return;
  }
  if (kept_bytes_ > 0) writer_.Keep(-std::exchange(kept_bytes_, 0));
  if (status_) Finish(*status_);
}

void JsonResponse::BeginMessage(std::string_view piece) {
  message_bytes_ = MessageBytes(piece);
  const bool is_tight = client_ != nullptr && client_->admission().tight();
  // No message grows less than by base64.
  is_paced_ = route_.server_streams ? !PrepareOneChunk(message_bytes_ / 3 * 4)
                                    : message_bytes_ > (is_tight ? kSmallMessageBytes : kWholeResponseBytes);
  printer_.emplace(*route_.response, message_bytes_);
  if (route_.server_streams) json_ += R"({"result":)";
  used_bytes_ = grpc::kPrefixBytes;
  waiting_bytes_ -= grpc::kPrefixBytes;
}

/// Some clients, such as etcd3gw, parse each HTTP chunk of a stream as one message.
bool JsonResponse::PrepareOneChunk(size_t json_bytes) {
  chunk_memory_ = nullptr;
  if (!has_chunks_ && message_bytes_ > kUsualMessageBytes) return false;
  if (client_ == nullptr || message_bytes_ <= kSmallMessageBytes) return true;
  admission::Admission& admission = client_->admission();
  if (admission.tight() && !admission.plentiful()) return false;
  if (message_bytes_ <= kUsualMessageBytes) return true;
  const size_t capacity = json_bytes + json_bytes / 16;
  const auto needed_bytes = static_cast<int64_t>(2 * capacity);  // the writer takes a copy
  // A reservation may exceed the budget, but that would get other clients refused. One and a half shares fit
  // into the half of the budget that is free.
  const int64_t share_bytes = admission.limit_bytes();
  if (needed_bytes > (admission.UsesLessThan(2) ? share_bytes / 2 * 3 : share_bytes)) return false;
  chunk_memory_ = admission.responses().TryReserve(needed_bytes).value_or(nullptr);
  if (chunk_memory_ == nullptr) return false;
  json_.reserve(capacity);
  return true;
}

/// Small events grow up to threefold as JSON, which only the conversion shows.
void JsonResponse::ReviseChunk(size_t converted_bytes) {
  if (converted_bytes < message_bytes_ / 8) return;  // too little to extrapolate from
  const double growth = static_cast<double>(json_.size()) / static_cast<double>(converted_bytes);
  const auto json_bytes = static_cast<size_t>(growth * static_cast<double>(message_bytes_));
  if (json_bytes > json_.capacity()) is_paced_ = !PrepareOneChunk(json_bytes);
}

absl::StatusOr<bool> JsonResponse::Convert() {
  const std::string_view piece = pieces_.front().view();
  if (!printer_) {
    if (route_.server_streams && MessageBytes(piece) > kSmallMessageBytes && writer_.Room() == 0)
      return false;
    BeginMessage(piece);
  }
  const size_t max_bytes = is_paced_ ? std::min(writer_.Room(), kJsonPartBytes) : SIZE_MAX;
  if (max_bytes == 0 || !printer_) return false;
  const std::string_view part = piece.substr(used_bytes_, max_bytes);
  KVORUM_RETURN_IF_ERROR(printer_->Feed(part, json_));
  const bool is_whole = printer_->missing_bytes() == 0;
  Consume(part.size());
  if (!is_whole && chunk_memory_ != nullptr) ReviseChunk(message_bytes_ - printer_->missing_bytes());
  if (is_whole) printer_.reset();
  if (is_whole && route_.server_streams) json_ += "}\n";
  if (json_.size() >= max_bytes || (is_whole && (is_paced_ || route_.server_streams))) Flush();
  return true;
}

void JsonResponse::Consume(size_t bytes) {
  waiting_bytes_ -= bytes;
  used_bytes_ += bytes;
  if (used_bytes_ < pieces_.front().size()) return;
  pieces_.pop_front();
  used_bytes_ = 0;
}

void JsonResponse::Flush() {
  if (!std::exchange(has_head_, true)) writer_.SendHead(200, JsonHead());
  writer_.Send(std::string_view(std::exchange(json_, {})));
  chunk_memory_ = nullptr;
}

void JsonResponse::Finish(const absl::Status& status) {
  if (std::exchange(is_finished_, true)) return;
  if (!status.ok()) {
    if (!has_head_ && (!route_.server_streams || is_rejected_))
      return ReplyFailure(writer_, status, error_fields_);
    json_ = StreamErrorJson(status, error_fields_);
    if (!has_head_)
      return writer_.Reply(HttpStatusOf(status.code()), {{"content-type", "application/json"}}, json_);
    if (printer_ || !route_.server_streams) return writer_.Abort(http::kHttp2Cancel);
  } else if (!route_.server_streams && !std::exchange(has_head_, true)) {
    http::Headers head = JsonHead();
    head.emplace_back("content-length", fmt::format_int(json_.size()).str());
    writer_.SendHead(200, head);
  }
  Flush();
  writer_.End();
}

}  // namespace kvorum::api_gateway
