// SPDX-License-Identifier: Apache-2.0
//
// The greeting that opens a peer link, and the verdict on it (server/net/peer_channel.h).
#pragma once

#include <cstdint>
#include <string>

#include "base/ids.h"
#include "server/config/config.h"

namespace kvorum::server {

enum class LinkKind : uint8_t {
  kControl = 1,   // votes, heartbeats, acknowledgements: small, never behind large messages
  kBulk = 2,      // entries, snapshots, carried commands
  kKnock = 3,     // no messages: a new node checks whether it belongs here, and hangs up
  kBeat = 4,      // only Busy, from another thread
  kQuestion = 5,  // one frame in each direction (server/net/peer_question.h)
};

struct Hello {
  LinkKind kind = LinkKind::kControl;
  uint64_t cluster_id = 0;
  NodeId from;
  NodeId to;         // 0 in a knock or a question: any listener
  std::string host;  // where clients reach the sender
  uint16_t port = 0;
  uint16_t peer_port = 0;   // where members reach the sender, on the same host
  uint16_t proxy_port = 0;  // where plain clients reach the sender; 0: nowhere
  // Incarnations of data directories (disk/acquaintances.h): the sender's, 0 in a knock; and the
  // one that the sender has met under the addressee's id, 0 for none.
  uint64_t incarnation = 0;
  uint64_t knows_addressee_as = 0;

  [[nodiscard]] NodeAddress Announced() const { return {from, host, port, peer_port}; }
};

enum class LinkVerdict : uint8_t {
  kWelcome = 'W',
  kYouWereRemoved = 'R',  // the dialler was removed from the cluster
  kRefused = 'N',         // the listener's log says why
  kStranger =
      'S',  // the listener knows none of the dialler's secrets: the only verdict without a proof
};

}  // namespace kvorum::server
