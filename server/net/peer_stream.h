// SPDX-License-Identifier: Apache-2.0
//
// The connected socket of a peer link, with its channel. Both ends of a link use
// it: the one that has dialled, and the one that has accepted.
#pragma once

#include <boost/asio/ip/tcp.hpp>
#include <memory>
#include <string_view>

#include "base/status.h"
#include "server/net/event_loop.h"
#include "server/net/peer_channel.h"
#include "server/net/peer_links.h"

namespace kvorum::server {

// The reactor's thread only. Close an open stream before it is destroyed.
class PeerLinks::Stream final : private SocketWatcher {
 public:
  class Owner {
   public:
    virtual ~Owner() = default;
    // The owner may close the stream, and must do so after kFailed.
    virtual void OnEvent(PeerChannel::Event event) = 0;
    // The other end has closed the connection, or it has failed. This must close the stream.
    virtual void OnEnded() = 0;
  };

  Stream(PeerLinks& links, Owner& owner);

  // Takes over a connected socket, which has no pending operation. False: it has failed already.
  [[nodiscard]] bool Open(boost::asio::ip::tcp::socket connected);
  void Close();
  void SetTcpOption(int option, int value);

  // Call it after Open. The handshake of an urgent link runs before the others.
  void BeginHandshake(std::unique_ptr<PeerChannel> channel, bool is_urgent);
  // Reads and answers once. PeerLinks calls it when the stream is next.
  void StepHandshake();
  // After the handshake: the sender of the received messages.
  void BeginMessages(NodeId peer);
  // Repeats the handshake without losing a message. False: this kind of link cannot do that.
  [[nodiscard]] bool Renew();
  // After this, any input ends the stream. So does the mark of a renewal: the owner dials again.
  std::unique_ptr<PeerChannel> TakeChannel() { return std::move(channel_); }
  // Queues a message. Above the queue's limit, Raft messages are dropped.
  void Send(const PeerMessage& message);
  // For a message that means the same in every shard, and is never dropped.
  void SendWithoutBranch(const PeerMessage& message);
  // Passes the message in the channel's frame to the node.
  Status TakeMessage();
  // While it is muted, received messages are dropped.
  void SetMuted(bool is_muted) { is_muted_ = is_muted; }
  // Writes the queue as far as the socket accepts it now, and the rest later.
  void Write();
  // Whether the rest of a message or of a renewal is overdue. Call it four times a second.
  [[nodiscard]] bool IsStuck(LinkKind kind, Micros now);
  [[nodiscard]] bool is_renewing() const { return channel_ != nullptr && channel_->is_renewing(); }

  [[nodiscard]] boost::asio::ip::tcp::socket& socket() { return socket_; }
  [[nodiscard]] const boost::asio::ip::tcp::endpoint& remote() const { return remote_; }
  [[nodiscard]] PeerChannel& channel() { return *channel_; }
  [[nodiscard]] size_t queued() const { return channel_ == nullptr ? 0 : channel_->queued(); }
  [[nodiscard]] Now read_at() const { return read_at_; }
  // When this connection last delivered a reply to a request on a link of that kind. 0: never.
  [[nodiscard]] Micros replied_at(LinkKind kind) const {
    return kind == LinkKind::kControl ? control_reply_at_ : bulk_reply_at_;
  }

 private:
  void OnReady(Readiness readiness) override;
  void AwaitStep();
  void Read(bool has_more);
  void Rearm();

  PeerLinks& links_;
  Owner& owner_;
  boost::asio::ip::tcp::socket socket_;
  boost::asio::ip::tcp::endpoint remote_;
  std::unique_ptr<PeerChannel> channel_;  // null when closed
  NodeId peer_;
  Branch peer_branch_;
  Branch told_branch_;  // this node's, as the other end knows it
  Now read_at_;
  Micros control_reply_at_ = 0;
  Micros bulk_reply_at_ = 0;
  uint64_t partial_record_ = 0;  // IsStuck has seen it since this time
  Micros partial_since_ = 0;
  Micros renewing_since_ = 0;  // when IsStuck first saw the present renewal; 0: there is none
  bool is_urgent_ = false;
  bool awaits_step_ = false;  // in PeerLinks::handshakes_
  bool is_full_ = false;
  bool is_muted_ = false;
  bool is_listed_ = false;  // in PeerLinks::unwritten_
};

}  // namespace kvorum::server
