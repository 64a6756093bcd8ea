// SPDX-License-Identifier: Apache-2.0
//
// One simulated process: the product's start-up, peer admission and node, on a disk in memory.
// Unlike in tests/sim, a process has an address from the start, and may get its id only later.
#pragma once

#include <functional>
#include <map>
#include <memory>
#include <string>

#include "server/config/cluster_id.h"
#include "server/node/context/hello.h"
#include "tests/disk/memory_files.h"
#include "tests/server/memory_process.h"

namespace kvorum::pods {

class StatefulSet;
class World;

class Pod final : public server::MemoryProcess {
 public:
  Pod(World& world, StatefulSet& set, int ordinal, std::shared_ptr<disk::MemoryFiles> volume);
  ~Pod() override;

  void Tick();
  // Connects to the peers, or tries to, as server/net/peer_links.h does.
  void Dial();
  void UnlinkAll();
  void Terminate();
  // Sends a command as a client. `replied` gets the first bytes of the reply.
  void Send(const std::string& command, std::function<void(const std::string&)> replied,
            server::PortKind port = server::PortKind::kProxy);

  [[nodiscard]] int ordinal() const { return ordinal_; }
  [[nodiscard]] const std::string& name() const { return config_.Self().host; }
  [[nodiscard]] bool ended() const { return ended_ || volume_->stopped(); }
  [[nodiscard]] bool terminating() const { return kill_at_ != 0; }
  // Null during start-up.
  [[nodiscard]] server::Node* node() const { return node_.get(); }
  [[nodiscard]] const server::Config& config() const { return config_; }
  [[nodiscard]] uint64_t cluster_id() const { return server::ClusterIdOf(config_); }
  [[nodiscard]] disk::MemoryFiles& volume() const { return *volume_; }
  [[nodiscard]] bool Reaches(const Pod& other) const;
  [[nodiscard]] bool IsReady() const;
  // Whether the node is the only member of its cluster.
  [[nodiscard]] bool IsAlone() const;
  [[nodiscard]] std::string State() const;

 private:
  void StepStartup();
  void Turn();
  void Unlink(Pod& peer);
  [[nodiscard]] server::Answer AnswerTo(const server::Question& question);
  // `late` gets a reply that takes longer than one turn. Null: that reply is lost.
  [[nodiscard]] std::string Reply(const std::vector<std::string>& argv,
                                  const std::shared_ptr<std::string>& late);
  // Whether `peer` accepts a link that is meant for node `wanted`.
  [[nodiscard]] bool Call(Pod& peer, NodeId wanted,
                          server::LinkKind kind = server::LinkKind::kControl);

  // ---- seams
  // An error fails the run, unless the disk was stopped.
  bool Check(const Status& status) override;
  Micros Read() override;
  void SendToPeer(NodeId to, server::PeerMessage message) override;
  [[nodiscard]] bool IsConnected(NodeId to) const override { return links_.contains(to); }
  [[nodiscard]] size_t QueuedBytes(NodeId /*to*/) const override { return 0; }
  void Ask(const server::Question& question,
           const std::function<void(const server::Answer&)>& answered) override;
  void Halt(const Status& why) override { Check(why); }
  void RequestShutdown() override {}
  void RestartAsNewNode() override;
  void Log(Level level, std::string_view line) override;
  void Record(std::string_view /*line*/) override {}

  World& world_;
  StatefulSet& set_;
  int ordinal_;
  std::shared_ptr<disk::MemoryFiles> volume_;
  server::Config config_;
  bool ended_ = false;
  bool restarts_ = false;
  Micros kill_at_ = 0;

  server::Startup startup_;
  server::QuestionRound round_;
  server::RoundResult heard_;  // so far in that round
  Micros next_step_at_ = 0;
  std::shared_ptr<std::string> late_reply_;  // to the last question of the start-up

  std::vector<std::function<void()>> questions_;  // asked between two turns
  std::map<NodeId, Pod*> links_;
  std::map<uint64_t, std::function<void(const std::string&)>> clients_;  // by session id
};

}  // namespace kvorum::pods
