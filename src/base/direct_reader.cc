#include "base/direct_reader.h"

#include <sys/eventfd.h>
#include <sys/syscall.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <cstring>
#include <utility>

#include "base/check.h"

namespace kvorum {
namespace {

iocb RequestFor(const DirectRead& read, size_t slot, int event_fd) {
  iocb request{};
  request.aio_data = slot;
  request.aio_lio_opcode = IOCB_CMD_PREAD;
  request.aio_fildes = static_cast<uint32_t>(read.fd);
  request.aio_buf = reinterpret_cast<uintptr_t>(read.buffer.data());
  request.aio_nbytes = read.buffer.size();
  request.aio_offset = static_cast<int64_t>(read.offset);
  request.aio_flags = IOCB_FLAG_RESFD;
  request.aio_resfd = static_cast<uint32_t>(event_fd);
  return request;
}

}  // namespace

std::unique_ptr<DirectReader> DirectReader::New() {
  const int event_fd = eventfd(0, EFD_CLOEXEC | EFD_NONBLOCK);
  if (event_fd < 0) return nullptr;
  aio_context_t context = 0;
  if (syscall(SYS_io_setup, kMaxInFlight, &context) != 0) {
    close(event_fd);
    return nullptr;
  }
  return std::unique_ptr<DirectReader>(new DirectReader(context, event_fd));
}

DirectReader::DirectReader(aio_context_t context, int event_fd)
    : context_(context), event_fd_(event_fd), slots_(kMaxInFlight) {
  for (size_t slot = 0; slot < kMaxInFlight; ++slot) free_slots_.push_back(slot);
}

DirectReader::~DirectReader() {
  syscall(SYS_io_destroy, context_);
  close(event_fd_);
}

void DirectReader::Add(DirectRead* read, absl::AnyInvocable<void()> done) {
  waiting_.push_back({.read = read, .done = std::move(done)});
}

void DirectReader::Submit() {
  while (!waiting_.empty() && !free_slots_.empty()) {
    iocb requests[kMaxInFlight];
    iocb* pointers[kMaxInFlight];
    const size_t count = std::min(waiting_.size(), free_slots_.size());
    for (size_t i = 0; i < count; ++i) {
      requests[i] = RequestFor(*waiting_[i].read, free_slots_[free_slots_.size() - 1 - i], event_fd_);
      pointers[i] = &requests[i];
    }
    const long taken = syscall(SYS_io_submit, context_, count, pointers);
    for (long i = 0; i < taken; ++i) {
      slots_[free_slots_.back()] = std::move(waiting_.front());
      free_slots_.pop_back();
      waiting_.pop_front();
    }
    if (taken > 0) continue;
    Job refused = std::move(waiting_.front());
    waiting_.pop_front();
    if (refused.done) refused.done();
  }
}

void DirectReader::ReapCompleted(size_t min_reads) {
  io_event events[kMaxInFlight];
  timespec no_time{};
  const long count = syscall(SYS_io_getevents, context_, min_reads, kMaxInFlight, events,
                             min_reads == 0 ? &no_time : nullptr);
  KVORUM_CHECK(count >= 0 || errno == EINTR, "io_getevents: {}", std::strerror(errno));
  for (long i = 0; i < count; ++i) {
    Job ended = std::exchange(slots_[events[i].data], {});
    free_slots_.push_back(events[i].data);
    ended.read->filled = std::cmp_equal(events[i].res, ended.read->buffer.size());
    if (ended.done) ended.done();
  }
}

void DirectReader::Collect() {
  ReapCompleted(0);
  Submit();
}

void DirectReader::Finish() {
  // If more reads are queued, wait for only half, so that the disk stays busy during the next submission.
  for (Submit(); in_flight() > 0; Submit()) ReapCompleted(waiting_.empty() ? in_flight() : in_flight() / 2);
}

}  // namespace kvorum
