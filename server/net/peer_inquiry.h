// SPDX-License-Identifier: Apache-2.0
//
// One question of a running node to a peer port (PeerWire::Ask). It is the exchange of
// server/net/peer_question.h, without blocking.
#pragma once

#include <boost/asio/ip/tcp.hpp>
#include <boost/asio/steady_timer.hpp>
#include <functional>
#include <memory>
#include <string>

#include "server/net/peer_links.h"
#include "server/net/peer_place.h"
#include "server/net/peer_question.h"

namespace kvorum::server {

class PeerLinks::Inquiry : public std::enable_shared_from_this<Inquiry> {
 public:
  Inquiry(PeerLinks& links, Question question, std::function<void(const Answer&)> answered);

  // The object keeps itself alive until the answer or the timeout.
  void Start();

 private:
  void Connect(const boost::system::error_code& error, const PeerPlace::Endpoints& found);
  void OnConnected();
  void Receive();
  void OnReceived();

  void Limit(Micros timeout_us);
  void Fail(const std::string& why, bool unresolved = false);
  void Finish(const Answer& answer);

  PeerLinks& links_;
  Question question_;
  std::function<void(const Answer&)> answered_;  // null when finished
  std::shared_ptr<PeerPlace> place_;
  boost::asio::ip::tcp::socket socket_;
  boost::asio::steady_timer timer_;
  PeerExchange exchange_;
  std::string input_;
  std::string output_;
  size_t received_ = 0;
};

}  // namespace kvorum::server
