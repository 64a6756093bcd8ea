// SPDX-License-Identifier: Apache-2.0
//
// An outgoing TCP connection, plain or with TLS, for code that may wait: the start of a node, and
// kvorum-tool. Never for the reactor's thread once it serves.
#pragma once

#include <chrono>
#include <cstdint>
#include <memory>
#include <span>
#include <string>
#include <string_view>

#include "base/status.h"
#include "server/tls/channel.h"

namespace kvorum::server {

// A command as clients send it.
std::string RequestOf(std::span<const std::string> argv);

// One thread at a time.
class BlockingClient {
 public:
  // No step waits longer than `patience` for the other end.
  explicit BlockingClient(std::chrono::milliseconds patience) : patience_(patience) {}
  ~BlockingClient();
  BlockingClient(const BlockingClient&) = delete;
  BlockingClient& operator=(const BlockingClient&) = delete;

  // Call it once. Tries each address of `host`.
  Status Connect(const std::string& host, uint16_t port);
  // Shakes hands. The server's certificate must be for `name`, a host name or an address.
  Status StartTls(const TlsContext& context, const std::string& name);

  Status Send(std::string_view bytes);
  // Whether bytes, or the end of the stream, come within that time.
  [[nodiscard]] bool Speaks(std::chrono::milliseconds within) const;
  // Waits for more bytes, and appends them to input(). kBusy: none came in time. kNotFound: the
  // other end has closed the connection.
  Status Receive();
  // The received bytes. The caller removes what it has used.
  [[nodiscard]] std::string& input() { return input_; }
  // Receives until there are `size` bytes, and removes them from input().
  Result<std::string> Take(size_t size);
  // Sends a command, and takes its reply in RESP2 as it came.
  Result<std::string> Call(std::span<const std::string> argv);
  Result<std::string> NextReply();

  // The address of the other end, in numbers.
  [[nodiscard]] const std::string& there() const { return there_; }
  [[nodiscard]] int socket() const { return socket_; }
  // Null without TLS.
  [[nodiscard]] const TlsChannel* tls() const { return tls_.get(); }

 private:
  Status Await(short event) const;
  Status FailureOf(int error) const;

  std::chrono::milliseconds patience_;
  int socket_ = -1;
  std::unique_ptr<TlsChannel> tls_;
  std::string there_;
  std::string input_;
  bool has_heard_ = false;
};

}  // namespace kvorum::server
