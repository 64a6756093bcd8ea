// SPDX-License-Identifier: Apache-2.0
//
// A client's socket and its session. Bytes go straight from the socket into the session's buffer
// and back, without blocking, and all replies of a turn leave in one write. Receive and Transmit
// are one system call each, also with TLS. Any thread may call them while the reactor waits. The
// rest (Received, Transmitted) belongs to the reactor.
#pragma once

#include <cstddef>
#include <functional>
#include <memory>
#include <optional>

#include "server/net/arrival.h"
#include "server/net/event_loop.h"
#include "server/net/read_buffer.h"
#include "server/net/socket_budget.h"
#include "server/node/node.h"

namespace kvorum::server {

// Lives as long as the reactor lists it. Reactor's thread only, except for the two calls above.
class Connection final : public std::enable_shared_from_this<Connection>, private SocketWatcher {
 public:
  struct Events {
    std::function<void(std::shared_ptr<Connection>, Readiness)> ready;
    std::function<void(const std::shared_ptr<Connection>&)> closed;  // once
  };
  // Owns the socket.
  Connection(Arrival arrival, EventLoop& loop, SocketBudget& budget, Node& node, Session* session,
             Events events);
  ~Connection() override;
  Connection(const Connection&) = delete;
  Connection& operator=(const Connection&) = delete;

  void Start();
  // Reads once. `ended`: the stream ends behind these bytes. `urgent`: one of them is urgent data,
  // which is skipped, as in Redis.
  void Receive(ReadBuffer& buffer, bool ended, bool urgent);
  void Received();
  // Writes the session's output, as far as the socket accepts it.
  void Transmit();
  // If the output answers all requests, the stream ends in the same packet, and later requests are
  // not executed. A connection pool then sees the end before it sends again. Call before Transmit.
  void EndWithReplies();
  // As Host::SendAhead. Transmit and Transmitted must still follow.
  size_t SendAhead(std::string_view value);
  // Afterwards: waits for the socket if it did not accept all, closes if the session wants to end,
  // and reads again if the session wants input.
  void Transmitted();
  // The client sends no more. This node may not have read all that it has sent.
  void HungUp();
  // The client can read no more. What it has sent is still executed, and the replies are dropped.
  void Broken();
  // The socket accepts more again.
  void Writable();
  void Close();
  [[nodiscard]] Session* session() { return session_; }
  [[nodiscard]] bool closed() const { return closed_; }
  [[nodiscard]] bool HasUnsentReplies() const;
  // Since when unread replies have exceeded the soft limit, with no progress in either direction.
  // 0: they do not.
  [[nodiscard]] Micros slow_since() const { return slow_since_; }
  // Since when the same request has been incomplete, and has brought less than kPartialStepBytes.
  // 0: none is. So a large request may take its time, and one that drips does not. Call it now and
  // then: it only notices changes when it is called.
  Micros PartialSince(Micros now);

 private:
  void OnReady(Readiness readiness) override { events_.ready(shared_from_this(), readiness); }
  [[nodiscard]] Readiness Wanted() const;
  void TellPoll();  // if the wishes have changed
  void WillSend(size_t bytes);
  void CountSent(size_t bytes);
  void TransmittedPart();
  void DiscardInput();
  void EndStream();

  const int socket_;
  std::unique_ptr<TlsChannel> tls_;     // null: a plain client
  std::optional<SocketShare> buffers_;  // nothing once closed
  EventLoop& loop_;
  Readiness told_;  // the wishes that the set knows
  Node& node_;
  Session* session_;  // null once closed
  Events events_;
  ssize_t received_ = 0;  // result of the last call: bytes, 0 at the end, or -errno
  ssize_t sent_ = 0;
  size_t written_ = 0;  // of session_->output
  Micros slow_since_ = 0;
  Micros partial_since_ = 0;
  uint64_t partial_behind_ = 0;  // the request before the incomplete one
  uint64_t partial_bytes_ = 0;   // received until partial_since_
  bool drained_ = true;          // the last call has read everything
  bool writing_ = false;         // the socket is full
  bool ending_ = false;          // by EndWithReplies
  bool broken_ = false;
  bool closed_ = false;
};

}  // namespace kvorum::server
