#include "consensus/wal/segment_window.h"

#include <algorithm>

#include "base/status.h"

namespace kvorum::wal {

std::string_view SegmentWindow::From(uint64_t offset) const {
  return std::string_view(content_).substr(std::min(offset, end()) - begin_);
}

bool SegmentWindow::Covers(uint64_t offset) const {
  return reaches_end() || offset + FrameBytes(From(offset)) + kSectorSizeBytes <= end();
}

absl::Status SegmentWindow::ReadTo(uint64_t offset) {
  offset = std::min(offset, file_bytes_);
  if (offset <= end()) return absl::OkStatus();
  KVORUM_RETURN_IF_ERROR(env_.ReadRange(path_, end(), offset - end(), &content_));
  if (end() < offset) file_bytes_ = end();  // the writer has truncated the file meanwhile
  return absl::OkStatus();
}

absl::Status SegmentWindow::MoveTo(uint64_t offset) {
  if (!Covers(offset)) {
    const uint64_t sector = offset - offset % kSectorSizeBytes;
    content_.erase(0, sector - begin_);
    begin_ = sector;
    KVORUM_RETURN_IF_ERROR(ReadTo(begin_ + kBytes));
    KVORUM_RETURN_IF_ERROR(ReadTo(offset + FrameBytes(From(offset)) + kSectorSizeBytes));
  }
  if (offset <= end()) return absl::OkStatus();
  return absl::DataLossError(path_ + " was truncated while it was being read");
}

absl::Status SegmentWindow::Reload(uint64_t offset) {
  begin_ = offset - offset % kSectorSizeBytes;
  content_.clear();
  KVORUM_ASSIGN_OR_RETURN(file_bytes_, env_.FileSize(path_));
  KVORUM_RETURN_IF_ERROR(MoveTo(offset));
  KVORUM_ASSIGN_OR_RETURN(const bool is_last_frame, IsZeroFrom(offset + FrameBytes(From(offset))));
  return is_last_frame ? absl::OkStatus() : ReadTo(file_bytes_);
}

absl::StatusOr<bool> SegmentWindow::IsZeroFrom(uint64_t offset) const {
  if (!AllZero(From(offset))) return false;
  if (reaches_end()) return true;
  const uint64_t from = std::max(offset, end());
  KVORUM_ASSIGN_OR_RETURN(const uint64_t used, FindUsedEnd(env_, path_, from));
  return used == from;
}

std::optional<uint64_t> SegmentWindow::FindSyncMark(uint64_t offset) const {
  const std::optional<uint64_t> mark = wal::FindSyncMark(content_, offset - begin_);
  return mark ? std::optional(begin_ + *mark) : std::nullopt;
}

absl::StatusOr<uint64_t> FindUsedEnd(Env& env, const std::string& path, uint64_t from) {
  KVORUM_ASSIGN_OR_RETURN(const uint64_t written, env.WrittenSize(path));
  uint64_t used = from;
  std::string piece;
  for (uint64_t at = from; at < written; at += SegmentWindow::kBytes) {
    piece.clear();
    KVORUM_RETURN_IF_ERROR(env.ReadRange(path, at, SegmentWindow::kBytes, &piece));
    if (!AllZero(piece)) used = at + piece.find_last_not_of('\0') + 1;
  }
  return used;
}

}  // namespace kvorum::wal
