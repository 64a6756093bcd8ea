// SPDX-License-Identifier: Apache-2.0
//
// A link that this node dials, and on which it speaks. It counts as connected when the other end
// has proved that it belongs here; before that nothing is queued. A broken link is dialled again,
// as long as the node speaks to that peer.
#pragma once

#include <boost/asio/ip/tcp.hpp>
#include <boost/asio/steady_timer.hpp>
#include <chrono>
#include <memory>
#include <string>

#include "server/net/peer_candidates.h"
#include "server/net/peer_links.h"
#include "server/net/peer_place.h"
#include "server/net/peer_stream.h"

namespace kvorum::server {

class PeerLinks::Dialled final : public std::enable_shared_from_this<Dialled>,
                                 private Stream::Owner {
 public:
  Dialled(PeerLinks& links, NodeId peer, std::shared_ptr<const PeerCandidates> candidates,
          LinkKind kind);

  void Dial();
  void Send(const PeerMessage& message);
  // Stops for good. Operations that were begun have no effect.
  void Stop();

  [[nodiscard]] bool connected() const { return connected_; }
  [[nodiscard]] const LinkProtection& protection() const { return protection_; }  // if connected
  void Reset();  // ends the connection, and dials again
  void ResetIfStuck(Micros now);
  // Call it four times a second, with the time of the previous call. `copies` is the peer's own
  // control link, which carries a copy of a few replies.
  void ResetIfRepliesAreLost(const Stream& copies, Micros since);
  [[nodiscard]] size_t queued() const { return stream_.queued(); }
  [[nodiscard]] Stream& stream() { return stream_; }

 private:
  void Connect(const PeerPlace::Endpoints& found);
  void LimitConnect();
  void Greet();
  [[nodiscard]] Hello OwnHello() const;
  void OnEvent(PeerChannel::Event event) override;
  void OnEnded() override;
  void TakeVerdict();
  void Welcomed();
  void Answered(LinkVerdict verdict);
  void Complain(const std::string& why);
  void TryNextAddress();
  void Redial();
  void DialAfter(std::chrono::milliseconds pause);

  PeerLinks& links_;
  NodeId peer_;
  std::shared_ptr<const PeerCandidates> candidates_;
  std::shared_ptr<PeerPlace> place_;   // the candidate in use
  std::shared_ptr<PeerPlace> worked_;  // where the peer last accepted this link, or null
  LinkKind kind_;
  int lost_replies_ = 0;  // checks that found only a copy, since the last reply on this link
  boost::asio::ip::tcp::socket socket_;  // until it is connected
  Stream stream_;
  boost::asio::steady_timer timer_;
  std::chrono::milliseconds redial_;
  LinkProtection protection_;
  uint64_t life_ = 0;  // operations of an earlier socket are ignored
  Micros connected_at_ = 0;
  Micros complain_at_ =
      0;  // no complaint before this time; 0: nothing has failed since it was connected
  bool connecting_ = false;
  bool connected_ = false;
  bool stopped_ = false;
};

}  // namespace kvorum::server
