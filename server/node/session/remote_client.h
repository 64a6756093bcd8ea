// SPDX-License-Identifier: Apache-2.0
//
// What a session knows of its client, if that is connected to another node.
#pragma once

#include <optional>
#include <string>
#include <variant>

#include "server/node/context/peer_message.h"

namespace kvorum::server {

// A client of a follower in this shard (server/node/forward/guests.h).
struct ForwardedClient {
  Term term;               // only this term's leader may execute its backlog
  Index acknowledged;      // by its node, when the oldest command of the backlog arrived
  bool unlinked = false;   // its node has lost the link; close it when its backlog is empty
  bool sent_back = false;  // a command was refused for its slot or token: no later one may run
};

// A client of a node in another shard (server/node/cross_shard/relay_host.h).
struct RelayedClient {
  bool recalled = false;     // none of its remaining commands may run
  bool handed_back = false;  // its node was told so, and sends them again
  bool admitted = false;     // it may add a long reply although its link is full
  size_t unsent = 0;         // bytes of its output that RelayHost has counted
  size_t unsent_admitted = 0;
};

struct RemoteClient {
  NodeId node;
  uint64_t client = 0;  // its id at that node
  uint64_t start = 0;   // of that node's process
  std::variant<std::monostate, ForwardedClient, RelayedClient> path{};
  Index token{};                       // server/node/cross_shard/fences.h; 0: none
  std::optional<std::string> login{};  // as that node has sent it last
  std::optional<Caller> caller{};

  [[nodiscard]] ForwardedClient& forwarded() { return std::get<ForwardedClient>(path); }
  [[nodiscard]] const ForwardedClient& forwarded() const { return std::get<ForwardedClient>(path); }
  [[nodiscard]] RelayedClient& relayed() { return std::get<RelayedClient>(path); }

  // Its commands come from another shard, directly or through a follower, and their origin can
  // fence them and take them back.
  [[nodiscard]] bool IsFenced() const { return token != Index(); }
  [[nodiscard]] bool IsForOtherTerm(Term term) const {
    const auto* const state = std::get_if<ForwardedClient>(&path);
    return state != nullptr && state->term != term;
  }
  // Only a relayed client's origin can take commands back.
  void Recall() {
    if (auto* const state = std::get_if<RelayedClient>(&path)) state->recalled = IsFenced();
  }
  // Its remaining commands must go back to its node.
  [[nodiscard]] bool MustReturn() const {
    if (const auto* const state = std::get_if<ForwardedClient>(&path)) return state->sent_back;
    const auto* const state = std::get_if<RelayedClient>(&path);
    return state != nullptr && state->recalled;
  }
};

}  // namespace kvorum::server
