// SPDX-License-Identifier: Apache-2.0
//
// Where a session comes from, and what follows from that. Code asks one of these questions and does
// not compare sources, so a new source must answer all of them here.
#pragma once

#include <cstdint>

namespace kvorum::server {

enum class Source : uint8_t {
  kSocket,       // a connection to this node
  kForwarded,    // a client of a follower in this shard (server/node/forward/guests.h)
  kRelayed,      // a client of a node in another shard (server/node/cross_shard/relay_host.h)
  kFanOut,       // sends a client's commands to one shard (server/node/session/inner_clients.h)
  kOwnCommands,  // server/node/session/own_client.h
  kJoiningNode,  // a question on the peer port
};

// CLIENT KILL and CLIENT PAUSE affect it, and its connection and errors are counted here.
constexpr bool IsOwnClient(Source source) {
  switch (source) {
    case Source::kSocket:
      return true;
    case Source::kForwarded:
    case Source::kRelayed:
    case Source::kFanOut:
    case Source::kOwnCommands:
    case Source::kJoiningNode:
      break;
  }
  return false;
}

// Its commands block, wait for a leader and time out here, and may be forwarded to the leader.
constexpr bool WaitsHere(Source source) {
  switch (source) {
    case Source::kForwarded:
      return false;
    case Source::kSocket:
    case Source::kRelayed:
    case Source::kFanOut:
    case Source::kOwnCommands:
    case Source::kJoiningNode:
      break;
  }
  return true;
}

// Its delayed writes are dropped when its client has closed (server/node/dispatch/abandoned.h).
constexpr bool CanGiveUp(Source source) {
  switch (source) {
    case Source::kSocket:
    case Source::kFanOut:
      return true;
    case Source::kForwarded:
    case Source::kRelayed:
    case Source::kOwnCommands:
    case Source::kJoiningNode:
      break;
  }
  return false;
}

// CLIENT LIST shows it.
constexpr bool IsListed(Source source) {
  switch (source) {
    case Source::kForwarded:
    case Source::kFanOut:
      return false;
    case Source::kSocket:
    case Source::kRelayed:
    case Source::kOwnCommands:
    case Source::kJoiningNode:
      break;
  }
  return true;
}

// Only the leader of ForwardedClient::term may execute its commands. Their log entries name the
// client's node, which learns their outcome from its own log.
constexpr bool IsBoundToTerm(Source source) {
  switch (source) {
    case Source::kForwarded:
      return true;
    case Source::kSocket:
    case Source::kRelayed:
    case Source::kFanOut:
    case Source::kOwnCommands:
    case Source::kJoiningNode:
      break;
  }
  return false;
}

// Its client has logged in on another session, and this one only has a copy of the login.
constexpr bool LogsInElsewhere(Source source) {
  switch (source) {
    case Source::kForwarded:
    case Source::kRelayed:
    case Source::kFanOut:
      return true;
    case Source::kSocket:
    case Source::kOwnCommands:
    case Source::kJoiningNode:
      break;
  }
  return false;
}

// Its commands come from a client, and not from a node.
constexpr bool ServesClient(Source source) {
  switch (source) {
    case Source::kSocket:
    case Source::kForwarded:
    case Source::kRelayed:
    case Source::kFanOut:
      return true;
    case Source::kOwnCommands:
    case Source::kJoiningNode:
      break;
  }
  return false;
}

// Its requests enter the cluster here, so this node's audit log records them.
constexpr bool IsAudited(Source source) {
  switch (source) {
    case Source::kSocket:
    case Source::kJoiningNode:
      return true;
    case Source::kForwarded:
    case Source::kRelayed:
    case Source::kFanOut:
    case Source::kOwnCommands:
      break;
  }
  return false;
}

}  // namespace kvorum::server
