// SPDX-License-Identifier: Apache-2.0
#include "tests/judge/redis.h"

#include <fcntl.h>
#include <signal.h>
#include <sys/mman.h>
#include <sys/socket.h>
#include <sys/un.h>
#include <sys/wait.h>
#include <unistd.h>

#include <array>
#include <chrono>
#include <cstdlib>
#include <cstring>
#include <filesystem>
#include <thread>

#include "base/check.h"
#include "tests/base/paths.h"
#include "tests/judge/clock.h"

namespace kvorum::judge {

namespace {

// The databases that arguments.cc uses.
constexpr int kDatabases = 3;
constexpr size_t kMostTogether = 64;

std::string Request(const std::vector<std::string>& command) {
  std::string out = "*" + std::to_string(command.size()) + "\r\n";
  for (const std::string& word : command) {
    out += "$" + std::to_string(word.size()) + "\r\n" + word + "\r\n";
  }
  return out;
}

int64_t* MapClock(const std::string& path) {
  const int fd = open(path.c_str(), O_RDWR | O_CREAT | O_CLOEXEC, 0600);
  KV_CHECK(fd >= 0 && ftruncate(fd, sizeof(int64_t)) == 0);
  void* const page = mmap(nullptr, sizeof(int64_t), PROT_READ | PROT_WRITE, MAP_SHARED, fd, 0);
  KV_CHECK(page != MAP_FAILED);
  close(fd);
  return static_cast<int64_t*>(page);
}

}  // namespace

Redis::Redis(const std::string& program) {
  std::string folder = std::filesystem::temp_directory_path() / "kvorum-judge-XXXXXX";
  KV_CHECK(mkdtemp(folder.data()) != nullptr);
  folder_ = folder;
  clock_ = MapClock(folder_ + "/clock");
  *clock_ = kFirstMs;
  const std::string socket = folder_ + "/socket";
  const std::string log = folder_ + "/log";
  pid_ = fork();
  KV_CHECK(pid_ >= 0);
  if (pid_ == 0) {
    setenv("LD_PRELOAD", BuiltPath("libkvorum_judge_clock.so").c_str(), 1);
    setenv("LC_ALL", "C", 1);  // Lua and SORT compare texts by the locale
    setenv(kClockVariable, (folder_ + "/clock").c_str(), 1);
    execlp(program.c_str(), program.c_str(), "--port", "0", "--unixsocket", socket.c_str(),
           "--save", "", "--dir", folder_.c_str(), "--logfile", log.c_str(),
           static_cast<char*>(nullptr));
    _exit(127);
  }
  Connect();
}

Redis::~Redis() {
  if (socket_ >= 0) close(socket_);
  kill(pid_, SIGKILL);
  waitpid(pid_, nullptr, 0);
  munmap(clock_, sizeof(int64_t));
  std::error_code ignored;
  std::filesystem::remove_all(folder_, ignored);
}

void Redis::Connect() {
  socket_ = socket(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0);
  sockaddr_un address{};
  address.sun_family = AF_UNIX;
  const std::string path = folder_ + "/socket";
  KV_CHECK(path.size() < sizeof(address.sun_path));
  std::memcpy(address.sun_path, path.data(), path.size());
  constexpr int kTries = 2000;
  for (int i = 0; i < kTries; ++i) {
    if (connect(socket_, reinterpret_cast<sockaddr*>(&address), sizeof(address)) == 0) return;
    std::this_thread::sleep_for(std::chrono::milliseconds(10));
  }
  KV_CHECK_MSG(false, "redis-server does not answer");
}

void Redis::Send(std::string_view bytes) {
  while (!bytes.empty()) {
    const ssize_t sent = write(socket_, bytes.data(), bytes.size());
    KV_CHECK_MSG(sent > 0, "redis-server has gone");
    bytes.remove_prefix(static_cast<size_t>(sent));
  }
}

std::string Redis::Receive() {
  std::array<char, 65536> piece;
  while (true) {
    const size_t size = ReplySize(received_);
    if (size > 0) {
      std::string reply = received_.substr(0, size);
      received_.erase(0, size);
      return reply;
    }
    const ssize_t got = read(socket_, piece.data(), piece.size());
    KV_CHECK_MSG(got > 0, "redis-server has gone");
    received_.append(piece.data(), static_cast<size_t>(got));
  }
}

std::string Redis::Ask(const std::vector<std::string>& command) {
  Send(Request(command));
  return Receive();
}

bool Redis::Knows(std::string_view name) {
  return Ask({"COMMAND", "INFO", std::string(name)}).starts_with("*1\r\n*1");
}

// Valkey 9.1 does not read the wall clock for each command. So wait until the server has seen it.
void Redis::SetClock(int64_t ms) {
  constexpr const char* kScript =
      "local t = redis.call('TIME') return t[1] * 1000 + math.floor(t[2] / 1000)";
  constexpr int kTries = 100'000;
  *clock_ = ms;
  for (int i = 0; Ask({"EVAL", kScript, "0"}) != ":" + std::to_string(ms) + "\r\n"; ++i) {
    KV_CHECK_MSG(i < kTries, "the server does not follow the judge's clock");
  }
}

bool Redis::Settle() {
  // SCAN removes expired keys.
  static const std::string kScript =
      "local found = 0 for _, key in ipairs(redis.call('SCAN', 0, 'COUNT', 100000)[2]) do "
      "if redis.call('PTTL', key) == 0 then found = 1 end end return found";
  bool at_deadline = false;
  for (int database = 0; database < kDatabases; ++database) {
    Ask({"SELECT", std::to_string(database)});
    at_deadline |= Ask({"EVAL", kScript, "0"}) == ":1\r\n";
  }
  return at_deadline;
}

void Redis::Between(Step& step, int64_t& database) {
  switch (step.kind) {
    case Step::Kind::kCommand:
      return;
    case Step::Kind::kProtocol:
      Ask({"HELLO", std::to_string(step.number)});
      return;
    case Step::Kind::kDatabase:
      database = step.number;
      break;
    case Step::Kind::kAdvance:
      SetClock(*clock_ + step.number);
      while (Settle() || *clock_ % 1000 == 0) {
        SetClock(*clock_ + kTickMs);
        step.number += kTickMs;
      }
  }
  Ask({"SELECT", std::to_string(database)});
}

RawReplies Redis::Play(Sequence& sequence) {
  Ask({"FLUSHALL"});
  Ask({"FUNCTION", "FLUSH"});
  SetClock(kFirstMs);
  Ask({"HELLO", "2"});
  Ask({"SELECT", "0"});
  RawReplies replies(sequence.size());
  int64_t database = 0;
  for (size_t at = 0; at < sequence.size();) {
    // Several commands travel together.
    std::string requests;
    size_t end = at;
    while (end < sequence.size() && end < at + kMostTogether &&
           sequence[end].kind == Step::Kind::kCommand) {
      requests += Request(sequence[end++].command);
    }
    Send(requests);
    for (; at < end; ++at) replies[at] = Receive();
    if (at < sequence.size() && sequence[at].kind != Step::Kind::kCommand) {
      Between(sequence[at++], database);
    }
  }
  return replies;
}

}  // namespace kvorum::judge
