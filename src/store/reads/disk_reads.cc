#include "store/reads/disk_reads.h"

#include <algorithm>
#include <chrono>
#include <memory>
#include <utility>

#include "base/direct_reader.h"
#include "base/resident.h"
#include "store/backend/cold_values.h"

namespace kvorum::reads {
namespace {

using backend::ColdValues;

/// The first and the longest interval for polling the page cache. Under memory pressure the kernel may never
/// start the read, so a blocking read follows.
constexpr std::chrono::microseconds kFirstDiskWait(100);
constexpr std::chrono::microseconds kMaxDiskWait(6'400);

/// Blocks on the disk. Falls back to the page cache if a direct read fails.
void Load(RecordPiece* piece) {
  for (const std::string_view record : piece->cold.awaited()) WaitUntilInMemory(record);
  if (piece->cold.reads().empty()) return;
  thread_local const std::unique_ptr<DirectReader> reader = DirectReader::New();
  if (reader != nullptr) {
    for (DirectRead& read : piece->cold.reads()) reader->Add(&read);
    reader->Finish();
  }
  if (piece->cold.UseCopies(piece->records())) return;
  const ColdValues rest(piece->records());
  for (const std::string_view record : rest.awaited()) WaitUntilInMemory(record);
}

/// A piece that the caller's thread waits for.
struct Waiting {
  Threads threads;
  RecordPiece piece;
  absl::AnyInvocable<void(RecordPiece)> then;

  void Finish() { then(std::move(piece)); }
};

void LoadOnBulkThread(Waiting waiting) {
  Executor& bulk = *waiting.threads.bulk;
  bulk.Post([waiting = std::move(waiting)]() mutable {
    Load(&waiting.piece);
    IoExecutor& home = *waiting.threads.home;
    home.Post([waiting = std::move(waiting)]() mutable { waiting.Finish(); });
  });
}

/// Polls, because the kernel does not signal when a page has entered the page cache.
void AwaitCache(Waiting waiting, std::chrono::microseconds wait = kFirstDiskWait) {
  if (wait > kMaxDiskWait) return LoadOnBulkThread(std::move(waiting));
  IoExecutor& home = *waiting.threads.home;
  home.PostAfter(wait, [waiting = std::move(waiting), wait]() mutable {
    if (std::ranges::all_of(waiting.piece.cold.awaited(), BringIntoMemory)) return waiting.Finish();
    AwaitCache(std::move(waiting), 2 * wait);
  });
}

void ReadOnHomeThread(Waiting waiting) {
  IoExecutor& home = *waiting.threads.home;
  DirectRead* const read = waiting.piece.cold.reads().data();
  absl::AnyInvocable<void()> done = [waiting = std::move(waiting)]() mutable {
    RecordPiece& piece = waiting.piece;
    if (piece.cold.UseCopies(piece.records())) return waiting.Finish();
    piece.cold = ColdValues(piece.records());
    AwaitCache(std::move(waiting));
  };
  home.Read(read, std::move(done));
}

}  // namespace

bool FindCold(RecordPiece* piece) {
  const auto large = [](std::string_view record) { return record.size() >= ColdValues::kOwnPagesBytes; };
  if (std::ranges::none_of(piece->records(), large)) return false;
  piece->cold = piece->found.pin->FindCold(piece->records());
  return !piece->cold.awaited().empty() || !piece->cold.reads().empty();
}

void WhenInMemory(const Threads& threads, RecordPiece piece, absl::AnyInvocable<void(RecordPiece)> then) {
  const size_t awaited = piece.cold.awaited().size();
  const size_t reads = piece.cold.reads().size();
  Waiting waiting{.threads = threads, .piece = std::move(piece), .then = std::move(then)};
  if (awaited + reads > 1) return LoadOnBulkThread(std::move(waiting));
  // A get does not queue up behind long reads.
  if (reads == 1) return ReadOnHomeThread(std::move(waiting));
  AwaitCache(std::move(waiting));
}

size_t LoadIntoMemory(RecordPiece* piece) {
  if (!FindCold(piece)) return 0;
  Load(piece);
  size_t bytes = 0;
  for (const std::string_view record : piece->cold.awaited()) bytes += record.size();
  for (const DirectRead& read : piece->cold.reads()) bytes += read.buffer.size();
  return bytes;
}

}  // namespace kvorum::reads
