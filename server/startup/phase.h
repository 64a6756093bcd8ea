// SPDX-License-Identifier: Apache-2.0
//
// How start-up talks to other nodes without sockets. It describes a round of questions, and its
// driver asks them and brings the answers: server/net/startup_loop.h, or the simulator.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "base/status.h"
#include "base/time.h"
#include "server/config/config.h"

namespace kvorum::server {

struct Question {
  enum class Kind : uint8_t {
    kCommand,      // sends `argv`; to the client port if the peer port is unknown
    kPeerCommand,  // sends `argv`, and only to the peer port
    kKnock,        // checks that both nodes have the same secret and cluster id
    kSortPort,     // finds out whether the only port of `to` is for clients or for peers
  };
  NodeAddress to;  // a port is 0 if it is unknown
  std::vector<std::string> argv = {};
  Micros timeout_us = 1'000'000;
  Kind kind = Kind::kCommand;
};

struct Answer {
  NodeAddress from;  // after kSortPort, with the port in its place
  // kInvalid: asking again is useless. kIo: the question has not arrived.
  Status status = {};
  std::string reply = {};   // in RESP2
  bool unresolved = false;  // DNS says that the host does not exist
};

// A member has connected to a node that is still starting.
struct MemberCall {
  uint64_t cluster_id = 0;  // 0: none has
  NodeId wanted;
  NodeAddress from = {};  // as the member announces it
};

struct QuestionRound {
  std::vector<Question> questions = {};
  Micros delay_us = 0;  // before the first question
  // This node's reply to the questions of others. Empty: its peer port is closed.
  std::string own_reply = {};
  std::string waits_for = {};  // for clients and probes, while the peer port is open
  std::string warning = {};    // for the server log, if the wait lasts
};

struct RoundResult {
  std::vector<Answer> answers = {};  // one for each question, in order
  MemberCall call = {};              // the last one during the round
  bool told_to_begin = false;        // an operator has sent RAFT BEGIN
  Micros now = 0;
};

// A part of start-up that needs answers from other nodes.
class Phase {
 public:
  virtual ~Phase() = default;
  [[nodiscard]] virtual bool done() const = 0;
  [[nodiscard]] virtual QuestionRound Next() const = 0;
  // An error ends the start.
  virtual Status Hear(const RoundResult& result) = 0;
};

// Between two rounds of a node that waits for others.
inline constexpr Micros kRoundDelayUs = 100'000;

}  // namespace kvorum::server
