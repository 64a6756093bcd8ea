// SPDX-License-Identifier: Apache-2.0
//
// A small HTTP server for scrapes and probes: GET and HEAD of the added paths, one request for each
// connection. One thread serves all connections and waits for none. A probe must be answered
// whoever else is connected, or a node would be restarted because a client keeps sockets open. So
// when there are too many connections, the oldest is closed. (CivetWeb gave each connection a
// thread, and sixteen half-sent requests blocked all of them.)
#pragma once

#include <chrono>
#include <cstdint>
#include <functional>
#include <list>
#include <map>
#include <string>
#include <string_view>
#include <vector>

#include <sys/types.h>
#include <memory>
#include <utility>
#include "base/status.h"
#include "base/thread.h"

namespace kvorum::metrics {

struct HttpReply {
  int code = 200;
  std::string body;
  std::string type = "text/plain; charset=utf-8";
  std::string headers = {};  // more lines, each with its "\r\n"
};

// The bytes of one connection, in clear. No call waits, and each returns bytes or -errno.
class HttpStream {
 public:
  virtual ~HttpStream() = default;
  // Appends to `to`. 0: the stream has ended.
  virtual ssize_t Receive(std::string& to) = 0;
  virtual ssize_t Send(std::string_view bytes) = 0;
  // Receive must write something before more can come.
  [[nodiscard]] virtual bool WantsToWrite() const { return false; }
};

class HttpEndpoint {
 public:
  // The most connections at a time, and the most bytes of a request.
  static constexpr size_t kMaxConnections = 64;
  static constexpr size_t kMaxRequestBytes = size_t{16} << 10;
  // The time for a whole request.
  static constexpr std::chrono::seconds kPatience{5};

  HttpEndpoint() = default;
  ~HttpEndpoint();
  HttpEndpoint(const HttpEndpoint&) = delete;
  HttpEndpoint& operator=(const HttpEndpoint&) = delete;

  // Call it before Start. The handler runs on the server's thread and must not wait.
  void Handle(const std::string& path, std::function<HttpReply()> handler);
  // Call it before Start, for HTTPS. A stream borrows its socket.
  using Wrap = std::function<std::unique_ptr<HttpStream>(int socket)>;
  void WrapWith(Wrap wrap) { wrap_ = std::move(wrap); }
  // Each is an IPv4 or IPv6 address, or "@name": an abstract socket of this machine, without a
  // port. One with a '-' before it may be missing on this machine.
  Status Start(const std::vector<std::string>& addresses, uint16_t port);
  void Stop();

 private:
  struct Connection {
    Connection(int descriptor, std::unique_ptr<HttpStream> over)
        : socket(descriptor), stream(std::move(over)) {}
    ~Connection();

    const int socket;
    std::unique_ptr<HttpStream> stream;
    std::string request;
    std::string reply;  // what is left to send; not empty once the request is answered
    std::chrono::steady_clock::time_point from = std::chrono::steady_clock::now();

    [[nodiscard]] bool IsLate() const {
      return reply.empty() && std::chrono::steady_clock::now() - from > kPatience;
    }
  };

  [[nodiscard]] HttpReply Answer(std::string_view method, std::string_view path) const;
  [[nodiscard]] std::string Respond(std::string_view request) const;
  Status Listen(std::string address, uint16_t port, bool v6_only);
  void Serve();
  // False: no connection is waiting.
  bool Accept(int listener);
  // False: the connection has ended.
  [[nodiscard]] bool Read(Connection& connection) const;
  [[nodiscard]] static bool Write(Connection& connection);

  std::map<std::string, std::function<HttpReply()>, std::less<>> handlers_;
  Wrap wrap_;
  std::vector<int> listeners_;
  int stop_[2] = {-1, -1};             // a pipe: closing its end wakes the thread
  std::list<Connection> connections_;  // the oldest first; only the thread uses it
  Thread thread_;
};

}  // namespace kvorum::metrics
