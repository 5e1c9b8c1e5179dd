#pragma once

#include <utility>
#include <vector>

#include "base/wire.h"
#include "store/mvcc/watch.h"

namespace kvorum::mvcc::testing {

/// Moves the next piece of the batch's cursor into its `events`. Returns the piece's size.
inline absl::StatusOr<size_t> ReadPiece(WatchBatch& batch) {
  const absl::StatusOr<Bytes> piece = batch.cursor->Next();
  if (!piece.ok()) return piece.status();
  wire::Reader reader(piece->view());
  std::string_view rest = piece->view();
  for (wire::Field field; reader.Next(&field); rest = reader.rest())
    batch.events.push_back(Bytes::Copy(rest.substr(0, rest.size() - reader.rest().size())));
  return piece->size();
}

/// Replaces the cursor of `batches`, which were just taken from `stream`, with its events. If the cursor
/// fails, its watcher ends with that failure.
template <typename Stream>
std::vector<WatchBatch> Whole(Stream& stream, std::vector<WatchBatch> batches) {
  if (batches.empty() || batches.back().cursor == nullptr) return batches;
  WatchBatch& batch = batches.back();
  while (batch.events.size() < batch.event_count) {
    if (const absl::StatusOr<size_t> read = ReadPiece(batch); !read.ok()) {
      stream.Cancel(batch.watch_id);
      batch = {.watch_id = batch.watch_id, .failure = read.status()};
    }
  }
  batch.cursor = nullptr;
  return batches;
}

inline std::vector<WatchBatch> TakeWhole(WatchStream& stream, size_t max_bytes) {
  return Whole(stream, stream.Take(max_bytes));
}

}  // namespace kvorum::mvcc::testing
