// SPDX-License-Identifier: Apache-2.0
//
// Nodes without sockets, threads and real time. The test sends bytes and reads the answer. Only the
// seams are simulated: files are in memory; saves are durable and messages arrive in the next turn;
// background jobs run between turns. The clock moves by a microsecond a turn and by Advance.
#pragma once

#include <deque>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "server/commands/families.h"
#include "server/node/node.h"
#include "server/startup/boot.h"
#include "tests/disk/memory_files.h"
#include "tests/server/memory_process.h"

namespace kvorum::server {

class TestGroup;

// A connection, from the client's side.
struct TestClient {
  Session* session = nullptr;
  std::string received;
  bool closed = false;
  bool reads = true;  // false: the client does not read from its socket
};

struct TestAuditSink final : AuditSink {
  void Append(UnixMs /*at*/, std::string_view fields) override { events.emplace_back(fields); }
  [[nodiscard]] bool IsCongested() const override { return is_congested; }

  std::vector<std::string> events;
  bool is_congested = false;
};

class TestNode final : public MemoryProcess {
 public:
  // Fills the data directory before the start.
  using Prepare = std::function<void(disk::MemoryFiles& files, Config& config)>;
  TestNode(TestGroup& group, Config config, CommandFamilies commands, const Prepare& prepare = {},
           const StartupResult& startup = {});
  ~TestNode() override { StopNode(); }

  [[nodiscard]] Node& node() { return *node_; }
  [[nodiscard]] Config& config() { return config_; }
  [[nodiscard]] disk::MemoryFiles& files() { return files_; }
  [[nodiscard]] bool LeadsAndServes() const { return node_->member().Serves(); }
  [[nodiscard]] const std::vector<std::string>& logged() const { return logged_; }
  // The lines of the event file.
  [[nodiscard]] const std::vector<std::string>& recorded() const { return recorded_; }
  // Gets events if the configuration has an audit-file.
  [[nodiscard]] TestAuditSink& audit() { return audit_; }
  [[nodiscard]] bool shutdown_requested() const { return shutdown_requested_; }

  // The calls to targets of MIGRATE, which the test answers.
  struct OpenOutsideCall {
    OutsideCall call;
    std::function<void(OutsideCall::Replies)> done;
  };
  [[nodiscard]] std::vector<OpenOutsideCall>& outside_calls() { return outside_calls_; }

  TestClient& Connect(PortKind kind = PortKind::kCluster);
  // Gives the node bytes without running a turn.
  void Push(TestClient& client, std::string_view bytes);
  // The client closes its sending side and still reads.
  void HalfClose(TestClient& client) { node_->InputEnded(client.session); }
  void Disconnect(TestClient& client);

  void Turn();
  // Sets how far the node's wall clock is from the group's.
  void SetWallClockOff(UnixMs ms) { wall_off_ms_ = ms; }
  [[nodiscard]] Now now() const;
  // Sets how long each command seems to take.
  void SetCommandUs(Micros us) { command_us_ = us; }
  // Sets how long each lookup of a missing key takes, so that commands can differ in their cost.
  void SetMissUs(Micros us) { miss_us_ = us; }
  [[nodiscard]] Micros TimeOfMisses() const;
  // Messages to this node arrive so much later.
  void SetLinkDelay(Micros us) { link_delay_us_ = us; }
  // Drops the log entries for this peer, and no other message. 0: for none.
  void WithholdEntries(NodeId peer) { starved_ = peer; }
  // Sets how many bytes wait on the links to the peers.
  void SetQueuedBytes(size_t bytes) { queued_bytes_ = bytes; }
  // Gives the process a memory limit, and a size: that of its keyspace, and so much more.
  void SetProcess(uint64_t limit, uint64_t overhead) {
    memory_limit_ = limit;
    overhead_ = overhead;
  }
  [[nodiscard]] uint64_t MemoryLimit() const override { return memory_limit_; }
  [[nodiscard]] uint64_t ResidentBytes() const override {
    const store::Machine& machine = node_->machine();
    return memory_limit_ == 0 ? 0
                              : overhead_ + machine.MemoryBytes() + machine.RoundingBytes() +
                                    machine.ReclaimableBytes();
  }
  [[nodiscard]] size_t sent_messages() const { return sent_messages_; }
  // The largest message with forwarded commands, and the largest with replies to them.
  [[nodiscard]] size_t largest_forward() const { return largest_forward_; }
  [[nodiscard]] size_t largest_reply_message() const { return largest_reply_message_; }
  // The size of all replies that it has sent for relayed commands.
  [[nodiscard]] size_t relayed_reply_bytes() const { return relayed_reply_bytes_; }
  // Allows the node to stop. Its message is kept, and it runs no more turns.
  void ExpectHalt() { may_halt_ = true; }
  [[nodiscard]] const std::string& halted() const { return halted_; }
  // The client reads again.
  void Resume(TestClient& client) { Flush(*client.session); }
  [[nodiscard]] bool Busy() const { return halted_.empty() && (HasWork() || node_->WantsTurn()); }

 private:
  // ---- seams
  bool Check(const Status& status) override;
  Micros Read() override;
  void SendToPeer(NodeId to, PeerMessage message) override;
  [[nodiscard]] bool IsConnected(NodeId to) const override;
  [[nodiscard]] size_t QueuedBytes(NodeId /*to*/) const override { return queued_bytes_; }
  void Halt(const Status& why) override;
  void RequestShutdown() override { shutdown_requested_ = true; }
  void Log(Level level, std::string_view line) override;
  void Record(std::string_view line) override { recorded_.emplace_back(line); }
  void CallOutside(OutsideCall&& call,
                   const std::function<void(OutsideCall::Replies)>& done) override {
    outside_calls_.push_back({std::move(call), done});
  }

  void Flush(Session& session);

  TestGroup& group_;
  Config config_;
  disk::MemoryFiles files_;
  std::map<const Session*, std::unique_ptr<TestClient>> clients_;
  std::vector<std::unique_ptr<TestClient>> gone_;
  std::vector<std::string> logged_;
  std::vector<std::string> recorded_;
  std::vector<OpenOutsideCall> outside_calls_;
  TestAuditSink audit_;
  bool may_halt_ = false;
  std::string halted_;
  UnixMs wall_off_ms_ = 0;
  Micros command_us_ = 0;
  Micros commands_took_us_ = 0;
  Micros miss_us_ = 0;
  Micros link_delay_us_ = 0;
  std::deque<std::pair<Micros, std::function<void()>>> delayed_;  // with the time of arrival
  NodeId starved_;
  size_t queued_bytes_ = 0;
  uint64_t memory_limit_ = 0;
  uint64_t overhead_ = 0;
  size_t sent_messages_ = 0;
  size_t largest_forward_ = 0;
  size_t largest_reply_message_ = 0;
  size_t relayed_reply_bytes_ = 0;
  uint64_t last_port_ = 50'000;
  bool shutdown_requested_ = false;
};

// A group of nodes 1 to n at 10.0.0.<id>, client ports 7000 + id.
class TestGroup {
 public:
  // `change` may edit each node's configuration before it starts. `commands` are those that nodes
  // know beside the store's.
  explicit TestGroup(
      int nodes = 1, const std::function<void(Config&)>& change = [](Config&) {},
      CommandFamilies commands = LocalFamilies());

  [[nodiscard]] TestNode& at(uint64_t id) { return *nodes_.at(NodeId(id)); }
  [[nodiscard]] TestNode* Find(NodeId id);
  [[nodiscard]] Now now() const { return now_; }

  // Starts a further node, at the address of its id. `change` must set cluster_nodes.
  TestNode& Add(NodeId id, const std::function<void(Config&)>& change,
                const TestNode::Prepare& prepare = {}, const StartupResult& startup = {});
  void Destroy(NodeId id);
  // A number that identifies one start of the node, and rises with each.
  uint64_t NextStart(NodeId id) { return id.value() + 1000 * starts_[id]++; }
  [[nodiscard]] static NodeAddress AddressOf(NodeId id);

  // Separates these nodes from the others until Heal.
  void Cut(std::set<NodeId> side) { cut_ = std::move(side); }
  void Heal() {
    cut_.clear();
    lost_.reset();
  }
  // Drops the messages in this one direction until Heal, and leaves the link up.
  void Lose(NodeId from, NodeId to) { lost_ = {from, to}; }
  [[nodiscard]] bool IsLost(NodeId from, NodeId to) const { return lost_ == std::pair(from, to); }
  [[nodiscard]] bool IsCut(NodeId a, NodeId b) const {
    return cut_.contains(a) != cut_.contains(b);
  }

  // Runs turns until no work is left at this time.
  void Settle();
  // Moves time without a turn.
  void Pass(Micros us);
  // Moves time in steps, so that timers can fire.
  void Advance(Micros us);
  // Runs until a leader serves and the others know it. Returns the leader's id.
  uint64_t ElectLeader();

 private:
  std::map<NodeId, std::unique_ptr<TestNode>> nodes_;
  std::map<NodeId, uint64_t> starts_;
  std::set<NodeId> cut_;
  std::optional<std::pair<NodeId, NodeId>> lost_;
  Now now_{.boot_us = 1'000'000, .wall_ms = 1'700'000'000'000};
};

// One node that leads, and shortcuts to use it.
class OneNode {
 public:
  explicit OneNode(const std::function<void(Config&)>& change = [](Config&) {})
      : group_(1, change) {
    group_.ElectLeader();
  }

  [[nodiscard]] TestGroup& group() { return group_; }
  [[nodiscard]] TestNode& node() { return group_.at(1); }
  TestClient& Connect(PortKind kind = PortKind::kCluster) { return node().Connect(kind); }
  // The immediate answer, with "(closed)" behind it if the connection was closed.
  std::string Send(TestClient& client, std::string_view bytes);

 private:
  TestGroup group_;
};

// The bytes of a request.
std::string Multibulk(const std::vector<std::string>& words);

// Sends and settles; see OneNode::Send.
std::string Exchange(TestGroup& group, TestNode& node, TestClient& client, std::string_view bytes);

}  // namespace kvorum::server
