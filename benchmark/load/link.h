// SPDX-License-Identifier: Apache-2.0
//
// A connection of one client to one node, with the commands in flight. Replies come in the order of
// the commands.
#pragma once

#include <cstdint>
#include <deque>
#include <memory>
#include <string>
#include <string_view>

#include "benchmark/load/options.h"
#include "server/tls/channel.h"

namespace kvorum::load {

struct Operation {
  int64_t due_ns = 0;  // its latency counts from here
  uint64_t key = 0;
  bool write = false;
};

// A command in flight. `replies`: 2 when another command was sent behind it (--after), else 1.
struct Flight {
  Operation operation;
  uint8_t replies = 1;
  bool failed = false;
};

class Link {
 public:
  Link(size_t client, size_t node) : client_(client), node_(node) {}
  ~Link();
  Link(const Link&) = delete;
  Link& operator=(const Link&) = delete;

  // Call it before Open. The credentials must outlive the link.
  void LogIn(const Credentials& credentials);
  // Begins to connect; `epoll` reports the rest. False: it failed at once.
  bool Open(int epoll, const Address& address);
  // Sends as much as the socket takes. False: the connection is lost.
  bool Flush();
  // Reads all available bytes into `in()`. False: the connection is lost.
  bool Fill();
  void DropIn(size_t bytes) { in_.erase(0, bytes); }

  [[nodiscard]] size_t client() const { return client_; }
  [[nodiscard]] size_t node() const { return node_; }
  [[nodiscard]] std::string_view in() const { return in_; }
  [[nodiscard]] bool connected() const { return connected_; }
  std::string& out() { return out_; }
  std::deque<Flight>& flights() { return flights_; }
  bool dirty = false;  // in the worker's list of links with bytes to send
  bool lost = false;   // in the worker's list of links to remove

 private:
  void Want(bool writable);
  bool FillFromTls();

  size_t client_;
  size_t node_;
  int fd_ = -1;
  int epoll_ = -1;
  bool connected_ = false;
  bool wants_writable_ = false;
  bool awaits_login_ = false;
  const Credentials* credentials_ = nullptr;
  std::string host_;
  std::unique_ptr<server::TlsChannel> tls_;
  std::string out_;
  size_t sent_ = 0;
  std::string in_;
  std::deque<Flight> flights_;
};

}  // namespace kvorum::load
