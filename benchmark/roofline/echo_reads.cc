// SPDX-License-Identifier: Apache-2.0
#include "benchmark/roofline/echo_reads.h"

#include <sys/epoll.h>
#include <unistd.h>

#include <array>
#include <deque>
#include <map>
#include <string>
#include <utility>
#include <vector>

#include "benchmark/roofline/sockets.h"
#include "resp/parser.h"

namespace kvorum::roofline {
namespace {

class EchoReads {
 public:
  EchoReads(int listening, int echo) : listening_(listening), echo_(echo) {
    Watch(listening);
    Watch(echo);
  }

  void RunTurn() {
    const int count = epoll_wait(epoll_, events_.data(), static_cast<int>(events_.size()), -1);
    for (int i = 0; i < count; ++i) {
      const int fd = events_[static_cast<size_t>(i)].data.fd;
      if (fd == listening_) {
        Accept();
      } else if (fd != echo_) {
        Read(fd);
      } else {
        echoed_ = Receive(echo_).size();
        KV_CHECK(echoed_ > 0);
      }
    }
    if (!batch_.empty()) {
      SendAll(echo_, "?");
      waiting_.push_back(std::exchange(batch_, {}));
    }
    for (; echoed_ > 0; --echoed_, waiting_.pop_front()) {
      for (const auto& [fd, replies] : waiting_.front()) SendAll(fd, replies);
    }
  }

 private:
  struct Connection {
    resp::Parser parser;
    std::string input;
  };
  using Batch = std::vector<std::pair<int, std::string>>;  // sockets and their replies

  void Watch(int fd) const {
    epoll_event event{.events = EPOLLIN, .data = {.fd = fd}};
    KV_CHECK(epoll_ctl(epoll_, EPOLL_CTL_ADD, fd, &event) == 0);
  }
  void Accept() {
    const int fd = accept4(listening_, nullptr, nullptr, SOCK_CLOEXEC);
    if (fd < 0) return;
    NoDelay(fd);
    Watch(fd);
  }
  std::string_view Receive(int fd) {
    const ssize_t size = recv(fd, buffer_.data(), buffer_.size(), 0);
    return {buffer_.data(), size > 0 ? static_cast<size_t>(size) : 0};
  }
  void Read(int fd) {
    using Kind = resp::ParseResult::Kind;
    Connection& client = connections_[fd];
    const std::string_view bytes = Receive(fd);
    client.input += bytes;
    std::string replies;
    size_t done = 0;
    Kind kind = bytes.empty() ? Kind::kError : Kind::kCommand;
    while (kind == Kind::kCommand) {
      const auto parsed = client.parser.Next(std::string_view(client.input).substr(done));
      kind = parsed.kind;
      done += parsed.consumed;
      if (kind == Kind::kCommand) replies += parsed.argv[0] == "GET" ? value_ : ok_;
    }
    client.input.erase(0, done);
    if (kind == Kind::kNeedMore) return batch_.push_back({fd, std::move(replies)});
    // The next client may get the same descriptor.
    for (Batch& batch : waiting_) std::erase_if(batch, [fd](auto& one) { return one.first == fd; });
    connections_.erase(fd);
    close(fd);
  }

  const std::string value_ = "$64\r\n" + std::string(64, 'v') + "\r\n";
  const std::string ok_ = "+OK\r\n";
  int listening_;
  int echo_;
  int epoll_ = epoll_create1(EPOLL_CLOEXEC);
  std::array<epoll_event, 256> events_{};
  std::array<char, 64 << 10> buffer_{};
  std::map<int, Connection> connections_;
  Batch batch_;                // of this turn
  std::deque<Batch> waiting_;  // each for one byte from the echo
  size_t echoed_ = 0;          // in this turn
};

}  // namespace

void RunEcho(int listening) {
  const int server = accept(listening, nullptr, nullptr);
  KV_CHECK(server >= 0);
  NoDelay(server);
  std::array<char, 256> bytes{};
  for (ssize_t size = 0; (size = recv(server, bytes.data(), bytes.size(), 0)) > 0;)
    SendAll(server, {bytes.data(), static_cast<size_t>(size)});
}

void RunEchoReads(int listening, int echo) {
  EchoReads server(listening, echo);
  while (true) server.RunTurn();
}

}  // namespace kvorum::roofline
