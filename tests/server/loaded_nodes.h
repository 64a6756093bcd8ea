// SPDX-License-Identifier: Apache-2.0
//
// Nodes under load, in virtual time. A node takes no turn while its commands run, and a socket
// carries only as much as the node asks for and the client's speed allows.
//
// Nodes 1 to 3 have all keys. Node 4 is another shard, which relays to them.
#pragma once

#include <array>
#include <deque>
#include <functional>
#include <string>

#include "tests/server/node_fixture.h"

namespace kvorum::server {

enum class Via : uint8_t { kLeader, kFollower, kOtherShard };

struct ClientLoad {
  Via via = Via::kLeader;
  std::function<std::string()> request;
  size_t pipeline = 1;              // it sends so many requests, and then waits for their replies
  size_t rounds = SIZE_MAX;         // of such pipelines
  size_t bytes_per_step = 1 << 20;  // in each direction
  bool reconnects = false;          // after each round
};

struct LoadedClient {
  ClientLoad load;
  TestNode* node = nullptr;
  TestClient* socket = nullptr;
  std::string requests{};
  size_t sent = 0;  // of requests
  size_t read = 0;  // of the session's output
  size_t open = 0;  // requests without a reply
  Micros sent_at = 0;

  size_t replies = 0;
  Micros longest_round = 0;
  std::string trouble{};  // the first error, or "disconnected"

  [[nodiscard]] bool IsDone() const { return load.rounds == 0 && open == 0; }
};

class LoadedNodes {
 public:
  static constexpr Micros kStep = 250;
  static constexpr Micros kWorkUnit = 250;

  LoadedNodes();

  static std::function<std::string()> Always(const std::vector<std::string>& words);
  // Scripts that take so long, in multiples of kWorkUnit. The second increments the key {b}done.
  static std::function<std::string()> SlowRead(Micros us);
  static std::function<std::string()> SlowWrite(Micros us);

  [[nodiscard]] TestGroup& group() { return group_; }
  [[nodiscard]] TestNode& NodeFor(Via via);
  void SetRoundTrip(Micros us);
  LoadedClient& Start(ClientLoad load);
  void RunFor(Micros us);
  // False: the time is over.
  bool RunUntil(const std::function<bool()>& is_done, Micros most);
  // The reply to one inline command on a new connection.
  std::string Ask(const std::string& line, Via via = Via::kLeader);
  [[nodiscard]] int64_t SlowWritesDone();
  // The most that the clients' buffers have taken on one node.
  [[nodiscard]] uint64_t peak_buffers() const { return peak_buffers_; }

 private:
  void Step();
  void Receive(LoadedClient& client);
  void Send(LoadedClient& client);
  static void Connect(LoadedClient& client);

  TestGroup group_;
  std::array<Micros, 4> busy_until_{};
  std::deque<LoadedClient> clients_;
  uint64_t peak_buffers_ = 0;
};

}  // namespace kvorum::server
