#include "replicate.h"

#include <fcntl.h>
#include <netinet/tcp.h>
#include <poll.h>
#include <sys/eventfd.h>
#include <sys/prctl.h>
#include <sys/resource.h>
#include <sys/socket.h>
#include <sys/wait.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <chrono>
#include <cstdio>
#include <string>
#include <thread>
#include <vector>

#include "sockets.h"

namespace kvorum::bench {
namespace {

using Clock = std::chrono::steady_clock;

/// A file with its blocks from the beginning, used again from there when it is full.
class Log {
 public:
  Log(const std::string& path, size_t record_bytes) : record_(record_bytes, 'r') {
    if (path.empty()) return;
    fd_ = open(path.c_str(), O_RDWR | O_CREAT | O_TRUNC | O_CLOEXEC, 0600);
    const std::string zeros(kBytes, '\0');
    if (fd_ < 0 || pwrite(fd_, zeros.data(), kBytes, 0) != ssize_t{kBytes} || fsync(fd_) != 0) {
      Fail(path.c_str());
    }
  }
  bool exists() const { return fd_ >= 0; }
  void Append() {
    if (fd_ < 0) return;
    if (pwrite(fd_, record_.data(), record_.size(), end_) < 0 || fdatasync(fd_) != 0)
      Fail("write of the log");
    end_ += static_cast<off_t>(record_.size());
    if (static_cast<size_t>(end_) + record_.size() > kBytes) end_ = 0;
  }

 private:
  static constexpr size_t kBytes = 16 << 20;

  const std::string record_;
  int fd_ = -1;
  off_t end_ = 0;
};

int WithoutDelay(int fd) {
  const int on = 1;
  if (fd < 0 || setsockopt(fd, IPPROTO_TCP, TCP_NODELAY, &on, sizeof on) != 0) Fail("connection");
  return fd;
}

class Listener {
 public:
  Listener() : fd_(socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0)), address_(AddressOf("127.0.0.1:0")) {
    auto* const address = reinterpret_cast<sockaddr*>(&address_);
    socklen_t size = sizeof address_;
    if (bind(fd_, address, size) != 0 || listen(fd_, 1) != 0 || getsockname(fd_, address, &size) != 0) {
      Fail("listen");
    }
  }
  int Accept() const { return WithoutDelay(accept(fd_, nullptr, nullptr)); }
  int Connect() const {
    const int fd = socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);
    if (connect(fd, reinterpret_cast<const sockaddr*>(&address_), sizeof address_) != 0) Fail("connect");
    return WithoutDelay(fd);
  }

 private:
  const int fd_;
  sockaddr_in address_;
};

/// A request, or the answer to one.
using Message = std::array<char, 100>;

void Send(int fd) {
  const Message message{};
  if (send(fd, message.data(), message.size(), MSG_NOSIGNAL) < 0) _exit(0);  // the other end has finished
}
bool Receive(int fd) {
  Message message;
  return recv(fd, message.data(), message.size(), MSG_WAITALL) == ssize_t{sizeof message};
}

[[noreturn]] void Follow(const Listener& listener, Log log) {
  const int leader = listener.Accept();
  while (Receive(leader)) {
    log.Append();
    Send(leader);
  }
  _exit(0);
}

/// Writes its log on a thread of its own, while the followers write theirs.
[[noreturn]] void Lead(const Listener& listener, std::array<int, 2> followers, Log log) {
  const int due = eventfd(0, EFD_CLOEXEC);
  const int done = eventfd(0, EFD_CLOEXEC);
  std::thread([&] {
    for (eventfd_t count; eventfd_read(due, &count) == 0; eventfd_write(done, 1)) log.Append();
  }).detach();
  const int client = listener.Accept();
  std::array<pollfd, 4> ready = {
      pollfd{client, POLLIN, 0}, {followers[0], POLLIN, 0}, {followers[1], POLLIN, 0}, {done, POLLIN, 0}};
  uint64_t asked = 0;
  uint64_t answered = 0;
  std::array<uint64_t, 3> acknowledged{};  // by each of the three
  for (;;) {
    if (poll(ready.data(), ready.size(), -1) < 0) Fail("poll");
    if (ready[0].revents != 0) {
      if (!Receive(client)) _exit(0);
      ++asked;
      for (const int follower : followers) Send(follower);
      if (log.exists()) {
        eventfd_write(due, 1);
      } else {
        ++acknowledged[2];
      }
    }
    for (size_t i = 0; i < followers.size(); ++i) {
      if (ready[i + 1].revents != 0 && Receive(followers[i])) ++acknowledged[i];
    }
    if (eventfd_t count; ready[3].revents != 0 && eventfd_read(done, &count) == 0) acknowledged[2] += count;
    const auto has_it = [asked](uint64_t number) { return number == asked; };
    if (answered < asked && std::ranges::count_if(acknowledged, has_it) >= 2) {
      answered = asked;
      Send(client);
    }
  }
}

double MicrosecondsOf(const timeval& time) {
  return static_cast<double>(time.tv_sec) * 1e6 + static_cast<double>(time.tv_usec);
}

}  // namespace

void Replicate(const Options& options) {
  const auto log = [&](const char* name) {
    return Log(options.log.empty() ? "" : options.log + name, options.value_bytes);
  };
  const Listener leader;
  const std::array<Listener, 2> followers;
  if (fork() == 0) Follow(followers[0], log(".1"));
  if (fork() == 0) Follow(followers[1], log(".2"));
  if (fork() == 0) Lead(leader, {followers[0].Connect(), followers[1].Connect()}, log(".0"));
  const int connection = leader.Connect();
  std::vector<double> micros;
  const auto request = [&](Clock::time_point begin) {
    std::this_thread::sleep_until(begin);
    Send(connection);
    if (!Receive(connection)) Fail("answer");
    return std::chrono::duration<double, std::micro>(Clock::now() - begin).count();
  };
  prctl(PR_SET_TIMERSLACK, 1);
  request(Clock::now());  // when it is answered, all have made their files
  const Clock::time_point begin = Clock::now();
  const auto end =
      begin + std::chrono::duration_cast<Clock::duration>(std::chrono::duration<double>(options.seconds));
  // At a given rate, a request counts from when it was due, as in load.cc.
  for (Clock::time_point due = begin; due < end;) {
    micros.push_back(request(due));
    due = options.rate == 0 ? Clock::now() : due + std::chrono::nanoseconds(1'000'000'000 / options.rate);
  }
  const double seconds = std::chrono::duration<double>(Clock::now() - begin).count();
  close(connection);
  while (wait(nullptr) > 0) {
  }
  rusage usage{};
  getrusage(RUSAGE_CHILDREN, &usage);
  std::sort(micros.begin(), micros.end());
  const auto count = static_cast<double>(micros.size());
  std::printf("{\"requests\":%zu,\"per_second\":%.1f,\"p50_us\":%.1f,\"p99_us\":%.1f,\"cpu_us\":%.1f}\n",
              micros.size(), count / seconds, micros[micros.size() / 2], micros[micros.size() * 99 / 100],
              (MicrosecondsOf(usage.ru_utime) + MicrosecondsOf(usage.ru_stime)) / count);
}

}  // namespace kvorum::bench
