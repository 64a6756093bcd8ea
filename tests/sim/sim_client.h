// SPDX-License-Identifier: Apache-2.0
//
// A client of the simulated cluster. It sends one operation, or several at once, follows MOVED,
// asks again after replies that promise "no effect", and writes down what it saw. With
// Plan::resend_us it also times out early and resends, as many libraries do.
#pragma once

#include <deque>
#include <functional>
#include <memory>
#include <string>
#include <vector>

#include "base/rng.h"
#include "server/node/session/session.h"
#include "tests/check/history.h"
#include "tests/sim/workload.h"

namespace kvorum::sim {

class World;

class SimClient {
 public:
  SimClient(World& world, int number, uint64_t seed, Mix mix);

  // Sends random operations until Stop.
  void Start();
  void Stop() { stopped_ = true; }
  // Sends one command now. `done` (may be empty) gets the outcome.
  void Ask(std::vector<std::string> argv, std::function<void(const check::Op&)> done = {});
  // Sends all commands at once.
  void AskAll(const std::vector<std::vector<std::string>>& commands);
  // Keeps to this node and port until it is redirected. Closes the present connection.
  void Use(NodeId node, server::PortKind kind);
  // Stops waiting for replies, as a client that dies does.
  void Drop();

  [[nodiscard]] bool idle() const { return sent_.empty() && again_.empty(); }
  [[nodiscard]] int number() const { return number_; }

 private:
  struct Pending {
    check::Op op;
    int attempts = 0;
    Branch owner;     // of its key, when the command was sent
    Index committed;  // known anywhere when the command was sent
    size_t owed = 1;  // replies: a transaction gets several
    std::vector<std::string> replies;
    std::vector<std::string>
        companion;  // a local command that is sent first, and is not answered yet
    std::function<void(const check::Op&)> done;
  };

  [[nodiscard]] Pending Begin(std::vector<std::string> argv) const;
  void Next();
  void Send(std::deque<Pending> batch);
  void SendAgain(Micros delay);
  bool Connect();
  void Disconnect();
  void OnReply(const std::string& bytes);
  void OnClosed();
  void OnTimeout(uint64_t attempt);
  void Resend(uint64_t attempt);
  std::string Unique();
  std::vector<std::string> DrawCompanion();
  void CheckOrder(const Pending& pending, server::Position position);
  static std::string Outcome(Pending& pending);
  void OneReply(const std::string& reply, server::Position position);
  bool Refused(const std::string& reply);
  void Finish(Pending pending, bool known);
  void Proceed();

  World& world_;
  int number_;
  Rng rng_;
  Mix mix_;
  NodeId node_;
  server::PortKind kind_ = server::PortKind::kCluster;
  bool chosen_ = false;      // node_ and kind_ were set by Use
  uint64_t generation_ = 0;  // of the connection
  uint64_t connection_ = 0;
  std::string replies_;
  std::deque<server::Position> positions_;  // of the replies that are still to be read
  server::Position newest_;                 // of this connection's replies
  bool running_ = false;
  bool stopped_ = false;
  bool thinking_ = false;  // the next operation is scheduled
  uint64_t attempt_ = 0;   // ignores timers of earlier ones
  uint64_t values_ = 0;
  uint64_t chains_ = 0;
  uint64_t downs_ = 0;         // CLUSTERDOWN replies
  std::deque<Pending> sent_;   // waiting for replies, in this order
  std::deque<Pending> again_;  // certainly without effect: sent again, one at a time
  Micros again_delay_ = 0;
};

}  // namespace kvorum::sim
