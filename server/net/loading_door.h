// SPDX-License-Identifier: Apache-2.0
//
// Opens the doors for clients, and answers while the node cannot: it loads its data, which may take
// minutes. Every command gets -LOADING, as from
// Redis: client libraries know it and try again. Then the reactor takes over the open sockets, so
// no client is refused. A connection is closed only if it has tried to set itself up (AUTH, SELECT,
// SUBSCRIBE ...): libraries do that once per connection. A thread of its own answers, because the
// main thread loads. The links of other nodes stay closed meanwhile. A refused link is their
// evidence that this node does not lead.
//
// Redis answers a library's setup commands and its INFO while it loads, and ioredis fails all
// queued commands otherwise. So these wait until half of election-park-timeout after the start.
// HAProxy notices a long load within that time, and kvorum-tool does not give up yet.
//
// A node that waits for the others answers PING, because scripts wait for that before they start
// the next node. Other commands wait for the reactor as in an election, and get -LOADING only after
// election-park-timeout. The commands that come before a PING, such as AUTH, get OK at once, and
// the reactor executes them without a reply.
#pragma once

#include <atomic>
#include <boost/asio/io_context.hpp>
#include <boost/asio/steady_timer.hpp>
#include <chrono>
#include <cstddef>
#include <future>
#include <memory>
#include <mutex>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include <optional>
#include "base/status.h"
#include "base/thread.h"
#include "base/time.h"
#include "resp/parser.h"
#include "server/config/config.h"
#include "server/net/listen.h"
#include "server/net/read_buffer.h"
#include "server/net/tls_desk.h"

namespace kvorum::server {

constexpr std::string_view kLoadingWord = "-LOADING ";

class LoadingDoor {
 public:
  // The most connections at a time; a new one takes the place of the oldest.
  static constexpr size_t kMostClients = 1024;

  explicit LoadingDoor(TlsGreeter& greeter) : greeter_(greeter) {}
  ~LoadingDoor();
  LoadingDoor(const LoadingDoor&) = delete;
  LoadingDoor& operator=(const LoadingDoor&) = delete;

  // Listens for clients wherever the configuration says.
  Status Open(const Config& config);
  // The node waits for others, and this line says for what. Empty: the wait is over, and the node
  // is about to serve.
  void WaitFor(const std::string& what);
  // That line. Any thread.
  [[nodiscard]] std::string waits_for() const;
  // Ends the answers, and returns the open sockets.
  MovingSockets HandOver();
  // Somebody has sent RAFT BEGIN. Any thread.
  [[nodiscard]] bool told_to_begin() const { return told_to_begin_; }

 private:
  struct Client {
    Client(ClientSocket&& from, PortKind at)
        : socket(std::move(from)), timer(socket.get_executor()), kind(at) {}
    ClientSocket socket;
    boost::asio::steady_timer timer;  // runs while the first command of `input` waits
    const PortKind kind;
    std::unique_ptr<TlsChannel> tls;  // null: a plain client
    std::optional<std::string> claimed;
    resp::Parser parser{resp::ParserLimits{.authenticated = false}};
    std::string input;
    std::string output;  // being sent
    std::string setup;   // commands that have got OK, and are still to be executed
    uint8_t setup_count = 0;
    bool trusted = false;       // has sent the password, or needs none
    bool was_refused = false;   // the rest of its pipeline must not wait and then run
    bool misses_setup = false;  // a command that sets up the connection was refused
  };

  struct Door {
    ClientAcceptor acceptor;
    PortKind kind;
    bool tls = false;
  };

  Status OpenPort(const Config& config, uint16_t port, PortKind kind, bool tls);
  void Accept(Door& door);
  void Arrived(Arrival arrival);
  void Finish();
  void Read(const std::shared_ptr<Client>& client);
  // `overdue`: the commands that are here have waited for long enough.
  void Answer(const std::shared_ptr<Client>& client, bool overdue = false);
  void Hold(const std::shared_ptr<Client>& client, std::chrono::milliseconds patience);
  void Write(const std::shared_ptr<Client>& client);
  // Empty: the command gets -LOADING, or waits.
  std::string_view ReplyTo(std::span<const std::string_view> argv, std::string_view bytes,
                           Client& client);
  [[nodiscard]] std::string LoadingReply() const;
  // How long the request waits for the reactor before it gets -LOADING.
  [[nodiscard]] std::optional<std::chrono::milliseconds> PatienceFor(
      const Client& client, const resp::ParseResult& request) const;

  std::atomic<bool> holds_commands_ = false;
  mutable std::mutex waits_for_mutex_;
  std::string waits_for_;
  Config config_;      // a copy, because the start changes the original
  bool open_ = false;  // no password is needed
  Micros opened_at_ = 0;
  std::atomic<bool> told_to_begin_ = false;
  boost::asio::io_context context_{1};
  TlsGreeter& greeter_;
  std::optional<TlsDesk> desk_;
  ReadBuffer buffer_;
  bool finishing_ = false;
  std::vector<Door> doors_;
  std::vector<std::shared_ptr<Client>> clients_;  // the oldest first
  std::promise<void> finished_;                   // the thread has no more work
  Thread thread_;
};

}  // namespace kvorum::server
