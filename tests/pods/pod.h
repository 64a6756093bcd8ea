// SPDX-License-Identifier: Apache-2.0
//
// One simulated process with `node-id auto`: the product's AutoId and Node on a disk in memory.
// Unlike in tests/sim, a process has an address from the start, and an id only later.
#pragma once

#include <deque>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "server/node/node.h"
#include "server/startup/auto_id.h"
#include "tests/disk/memory_files.h"

namespace kvorum::pods {

class StatefulSet;

class Pod final : replica::LogDisk,
                  replica::Background,
                  replica::Stopwatch,
                  server::PeerWire,
                  server::Host {
 public:
  Pod(StatefulSet& set, int ordinal, std::shared_ptr<disk::MemoryFiles> volume);
  ~Pod() override;

  void Tick();
  // Connects to the peers, or tries to, as server/net/peer_links.h does.
  void Dial();
  void Unlink(Pod& peer);
  void Terminate();
  // Sends a command as a client. `replied` gets the first bytes of the reply.
  void Send(const std::string& command, std::function<void(const std::string&)> replied);

  [[nodiscard]] int ordinal() const { return ordinal_; }
  [[nodiscard]] bool ended() const { return ended_ || volume_->stopped(); }
  [[nodiscard]] bool terminating() const { return kill_at_ != 0; }
  // Null while it waits for its id.
  [[nodiscard]] server::Node* node() const { return node_.get(); }
  [[nodiscard]] const server::Config& config() const { return config_; }
  [[nodiscard]] disk::MemoryFiles& volume() const { return *volume_; }
  [[nodiscard]] std::string State() const;

 private:
  void Wait();
  void Boot();
  void Turn();
  [[nodiscard]] server::AutoId::Answer Ask(const server::NodeAddress& address);
  [[nodiscard]] std::string Reply(const std::vector<std::string>& question);
  [[nodiscard]] bool Welcomes(Pod& caller, NodeId wanted);
  [[nodiscard]] bool Meets(Pod& caller);
  // False: the process must not go on. That is a failure unless its disk was stopped.
  bool Check(const Status& status);

  // ---- seams
  void Save(raft::Save save) override;
  void Compact(raft::SnapshotMeta base) override { Check(booted_.wal->Compact(base)); }
  void Owes(Index index) override { Check(booted_.wal->Owes(index)); }
  void CaughtUp() override { Check(booted_.wal->CaughtUp()); }
  void KeepFewSpares(bool few) override { Check(booted_.wal->KeepFewSpares(few)); }
  [[nodiscard]] uint64_t PaddingBytes() const override { return 0; }
  void Run(std::function<void()> work, std::function<void()> done) override;
  Micros Read() override;
  Micros Worked() override { return 0; }
  void SendToPeer(NodeId to, server::PeerMessage message) override;
  void SendNow() override {}
  [[nodiscard]] bool IsConnected(NodeId to) const override { return links_.contains(to); }
  [[nodiscard]] size_t QueuedBytes(NodeId /*to*/) const override { return 0; }
  void Halt(const Status& why) override { Check(why); }
  void RequestShutdown() override {}
  void RestartAsNewNode() override;
  void Log(Level level, std::string_view line) override;
  void SetLogLevel(std::string_view /*loglevel*/) override {}
  void Record(std::string_view /*line*/) override {}

  StatefulSet& set_;
  int ordinal_;
  std::shared_ptr<disk::MemoryFiles> volume_;
  server::Config config_;
  bool ended_ = false;
  bool restarts_ = false;
  Micros kill_at_ = 0;

  server::AutoId auto_id_;
  std::vector<server::NodeAddress> addressees_;  // of the present round
  std::vector<server::AutoId::Answer> answers_;
  server::MemberCall call_;
  Micros next_step_at_ = 0;

  server::Booted booted_;
  std::unique_ptr<server::Node> node_;
  std::deque<std::function<void()>> inputs_;
  std::map<NodeId, Pod*> links_;
  std::map<uint64_t, std::function<void(const std::string&)>> clients_;  // by session id
};

}  // namespace kvorum::pods
