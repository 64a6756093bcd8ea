// SPDX-License-Identifier: Apache-2.0
//
// The frame of a named scenario: nodes, clients whose operations are recorded, and an end at which
// everything is healed and must be right.
#pragma once

#include <gtest/gtest.h>

#include <functional>
#include <memory>
#include <string>
#include <vector>

#include "tests/chaos/arena.h"
#include "tests/chaos/client.h"
#include "tests/chaos/load.h"
#include "tests/chaos/recorder.h"

namespace kvorum::chaos {

class Scenario : public testing::Test {
 protected:
  // `arrange` is called before the nodes are launched.
  void Start(
      int nodes, const std::vector<std::string>& arguments = {},
      const std::function<void()>& arrange = [] {});
  // For scenarios in which no leader may lose leadership. With the default timeout, a machine that
  // is busy with other work may starve a leader for long enough.
  void StartSteady(int nodes, const std::vector<std::string>& more = {}) {
    std::vector<std::string> arguments = {"--election-timeout", "1000"};
    arguments.insert(arguments.end(), more.begin(), more.end());
    Start(nodes, arguments);
  }
  void TearDown() override;

  // Starts clients that go on until Finish or StopLoad.
  void BeginLoad(int clients = 8, int pause_ms = 10);
  void StopLoad();
  // Waits until so many more writes are acknowledged.
  void Progress(uint64_t writes);
  // Heals everything. Then writes must work, the history must be linearizable, all nodes must have
  // one state, and no process may have ended by itself.
  void Finish();
  static void Wait(int ms);

  [[nodiscard]] int Leader() { return arena_->cluster().WaitForLeader(); }
  [[nodiscard]] int Follower() { return arena_->cluster().WaitForFollower(); }
  [[nodiscard]] std::vector<int> Others(int node) const;
  // kill -9 of the leader. It is started again when another node leads.
  void KillLeader();
  // Waits until the other nodes have a leader, and returns it.
  int LeaderBesides(int node);
  [[nodiscard]] uint64_t Number(int node, const std::string& field) const;
  [[nodiscard]] uint64_t Term(int node) const { return Number(node, "term"); }
  // Sends one command to a node's `port` or `proxy-port`.
  std::string Ask(int node, const Argv& argv) const;
  std::string AskProxy(int node, const Argv& argv) const;
  [[nodiscard]] std::string LogOf(int node) const;

  std::unique_ptr<Arena> arena_;
  Recorder recorder_;
  std::unique_ptr<Load> load_;
};

// FlipBit flips one bit. Shorten cuts the end of the file.
void FlipBit(const std::string& path, uint64_t offset);
void Shorten(const std::string& path, uint64_t bytes);
// The files in a folder whose names begin with `prefix`, in order.
std::vector<std::string> FilesOf(const std::string& folder, const std::string& prefix);
// The position of the last byte that is not zero.
uint64_t LastByte(const std::string& path);

}  // namespace kvorum::chaos
