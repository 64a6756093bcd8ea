// SPDX-License-Identifier: Apache-2.0
//
// The connected socket of a peer link, with its input and output buffers. Both ends of a link use
// it: the one that has dialled, and the one that has accepted.
#pragma once

#include <boost/asio/ip/tcp.hpp>
#include <optional>
#include <span>
#include <string_view>

#include "base/status.h"
#include "server/net/event_loop.h"
#include "server/net/peer_inbox.h"
#include "server/net/peer_links.h"
#include "server/net/peer_queue.h"

namespace kvorum::server {

// The reactor's thread only. Close an open stream before it is destroyed.
class PeerLinks::Stream final : private SocketWatcher {
 public:
  class Owner {
   public:
    virtual ~Owner() = default;
    // Takes one frame or part of the handshake. Returns its size, or 0 if it is incomplete. It may
    // close the stream.
    virtual size_t TakeOne(std::span<char> bytes, const raft::Whole& whole) = 0;
    // The other end has closed the connection, or it has failed. This must close the stream.
    virtual void OnEnded() = 0;
  };

  Stream(PeerLinks& links, Owner& owner);

  // Takes over a connected socket, which has no pending operation. False: it has failed already.
  [[nodiscard]] bool Open(boost::asio::ip::tcp::socket connected);
  void Close();
  void SetTcpOption(int option, int value);

  // For the first bytes of a connection, which always fit into the socket.
  void WriteHandshake(std::string_view bytes);
  // After the handshake: the keys of the frames that this end sends, and of those that it receives.
  void BeginFrames(NodeId peer, const LinkKey& out, const LinkKey& in);
  // Queues a message. Above the queue's limit, Raft messages are dropped.
  void Send(const PeerMessage& message);
  // For a message that means the same in every shard, and is never dropped.
  void SendWithoutBranch(const PeerMessage& message);
  // Passes the first frame's message to the node. Returns its size, or 0 if it is incomplete.
  Result<size_t> TakeMessage(std::span<char> bytes, const raft::Whole& whole);
  // While it is muted, received messages are dropped.
  void SetMuted(bool is_muted) { is_muted_ = is_muted; }
  // Writes the queue as far as the socket accepts it now, and the rest later.
  void Write();

  [[nodiscard]] boost::asio::ip::tcp::socket& socket() { return socket_; }
  [[nodiscard]] const boost::asio::ip::tcp::endpoint& remote() const { return remote_; }
  [[nodiscard]] PeerInbox& inbox() { return inbox_; }
  [[nodiscard]] size_t queued() const { return queue_.bytes(); }
  [[nodiscard]] Now read_at() const { return read_at_; }
  // When this connection last delivered a reply to a request on a link of that kind. 0: never.
  [[nodiscard]] Micros replied_at(LinkKind kind) const {
    return kind == LinkKind::kControl ? control_reply_at_ : bulk_reply_at_;
  }

 private:
  void OnReady(Readiness readiness) override;
  void Read(bool has_more);
  void Rearm();

  PeerLinks& links_;
  Owner& owner_;
  boost::asio::ip::tcp::socket socket_;
  boost::asio::ip::tcp::endpoint remote_;
  PeerInbox inbox_;
  PeerQueue queue_;
  std::optional<FrameSeal> seal_;  // of received frames
  NodeId peer_;
  Branch peer_branch_;
  Branch told_branch_;  // this node's, as the other end knows it
  Now read_at_;
  Micros control_reply_at_ = 0;
  Micros bulk_reply_at_ = 0;
  bool is_full_ = false;
  bool is_muted_ = false;
  bool is_listed_ = false;  // in PeerLinks::unwritten_
};

}  // namespace kvorum::server
