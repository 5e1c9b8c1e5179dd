#include "cmd/kvorumctl/pager.h"

#include <errno.h>
#include <fcntl.h>
#include <signal.h>
#include <spawn.h>
#include <sys/wait.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <cstdlib>
#include <ostream>
#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "cmd/cli/settings.h"
#include "cmd/cli/terminal.h"

namespace kvorum::ctl {
namespace {

/// Whether the shell would find the program.
bool IsProgram(const std::string& name) {
  if (name.contains('/')) return access(name.c_str(), X_OK) == 0;
  const char* const path = std::getenv("PATH");
  for (const absl::string_view folder : absl::StrSplit(path == nullptr ? "" : path, ':')) {
    if (access(absl::StrCat(folder, "/", name).c_str(), X_OK) == 0) return true;
  }
  return false;
}

}  // namespace

Pager::~Pager() { Finish(); }

Pager::int_type Pager::overflow(int_type character) {
  if (traits_type::eq_int_type(character, traits_type::eof())) return traits_type::not_eof(character);
  const char c = traits_type::to_char_type(character);
  return xsputn(&c, 1) == 1 ? character : traits_type::eof();
}

std::streamsize Pager::xsputn(const char* text, std::streamsize size) {
  const std::string_view added(text, static_cast<size_t>(size));
  if (to_ == To::kUndecided) {
    held_ += added;
    lines_ += static_cast<int>(std::ranges::count(added, '\n'));
    if (lines_ < cli::TerminalHeight()) return size;
    to_ = Start() ? To::kPager : To::kTerminal;
    const std::string held = std::exchange(held_, "");
    return Write(held) ? size : 0;
  }
  return Write(added) ? size : 0;
}

bool Pager::Write(std::string_view text) const {
  if (to_ != To::kPager) return out_.write(text.data(), static_cast<std::streamsize>(text.size())).good();
  while (!text.empty()) {
    const ssize_t n = write(pipe_, text.data(), text.size());
    if (n < 0 && errno != EINTR) return false;  // the pager has exited
    if (n > 0) text.remove_prefix(static_cast<size_t>(n));
  }
  return true;
}

bool Pager::Start() {
  const char* const wanted = std::getenv("PAGER");
  const std::string pager = wanted == nullptr || *wanted == '\0' ? "less" : wanted;
  std::array<int, 2> ends{};
  if (pager == "cat" || !IsProgram(pager.substr(0, pager.find(' ')))) return false;
  if (pipe2(ends.data(), O_CLOEXEC) != 0) return false;
  const std::string script = "exec " + pager;  // $PAGER may have arguments
  std::vector<std::string> environment = cli::ProcessEnvironment();
  if (std::getenv("LESS") == nullptr) environment.emplace_back("LESS=FRX");
  std::vector<char*> variables;
  for (std::string& variable : environment) variables.push_back(variable.data());
  variables.push_back(nullptr);
  std::array<std::string, 3> words = {"sh", "-c", script};
  const std::array<char*, 4> arguments = {words[0].data(), words[1].data(), words[2].data(), nullptr};

  // The pager handles the terminal's signals. A closed pipe shows as a write error.
  signal(SIGINT, SIG_IGN);
  signal(SIGPIPE, SIG_IGN);
  sigset_t own;
  sigemptyset(&own);
  sigaddset(&own, SIGINT);
  sigaddset(&own, SIGPIPE);
  posix_spawnattr_t attributes;
  posix_spawnattr_init(&attributes);
  posix_spawnattr_setsigdefault(&attributes, &own);
  posix_spawnattr_setflags(&attributes, POSIX_SPAWN_SETSIGDEF);
  posix_spawn_file_actions_t actions;
  posix_spawn_file_actions_init(&actions);
  posix_spawn_file_actions_adddup2(&actions, ends[0], STDIN_FILENO);
  const int error =
      posix_spawn(&child_, "/bin/sh", &actions, &attributes, arguments.data(), variables.data());
  posix_spawn_file_actions_destroy(&actions);
  posix_spawnattr_destroy(&attributes);
  close(ends[0]);
  if (error != 0) {
    close(ends[1]);
    return false;
  }
  pipe_ = ends[1];
  return true;
}

void Pager::Finish() {
  if (to_ == To::kPager) {
    close(std::exchange(pipe_, -1));
    while (waitpid(child_, nullptr, 0) < 0 && errno == EINTR) {
    }
  } else {
    Write(held_);
  }
  held_.clear();
  to_ = To::kTerminal;
}

}  // namespace kvorum::ctl
