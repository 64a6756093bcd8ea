// SPDX-License-Identifier: Apache-2.0
//
// What a node asks others before it is a member: RAFT NODES, INFO, ADD and JOIN. A question
// goes to the peer port, over an encrypted link of its own. So it needs the cluster's secret, and
// no password. The functions block, and run before the loop.
//
// A node of which only the client port is known is asked there, and never gets a password.
#pragma once

#include <chrono>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "base/status.h"
#include "server/config/config.h"
#include "server/net/peer_credentials.h"

namespace kvorum::server {

// The asking side of one link, without socket or clock: the handshake, the question and its reply.
// A link of the kind kKnock ends after the handshake.
class PeerExchange {
 public:
  PeerExchange(const Hello& hello, const std::vector<std::string>& argv);

  // Call it once, when `socket` is connected.
  Status Start(const PeerCredentials& credentials, int socket);
  // Returns the bytes to send, which may be none. The first call has no input.
  Result<std::string> Read(std::string_view input);

  [[nodiscard]] bool is_done() const { return is_done_; }
  [[nodiscard]] const PeerChannel& channel() const { return *channel_; }  // after Start
  [[nodiscard]] const std::string& reply() const { return reply_; }

 private:
  Hello hello_;
  std::string request_;
  std::optional<PeerChannel> channel_;
  bool is_done_ = false;
  std::string reply_;
};

// Whether these bytes are exactly one request that may come over the peer port.
[[nodiscard]] bool IsPeerQuestion(std::string_view request);

// Returns the reply in RESP2. A port of `node` is 0 if it is not known. After an error kInvalid it
// is of no use to ask again. After kIo the question has not arrived.
Result<std::string> AskNode(const PeerCredentials& credentials, const NodeAddress& node,
                            const std::vector<std::string>& argv,
                            std::chrono::milliseconds patience);

// Whether that node and this one believe each other, and have the same cluster id.
Status KnockAt(const PeerCredentials& credentials, const NodeAddress& node,
               std::chrono::milliseconds patience);

// Finds out whether the only port of `node` is for clients or for peers, and puts it in its place.
Result<NodeAddress> SortPort(NodeAddress node, std::chrono::milliseconds patience);

}  // namespace kvorum::server
