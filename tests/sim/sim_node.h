// SPDX-License-Identifier: Apache-2.0
//
// One node of the simulated cluster: a machine with a disk and clocks, which survives, and a
// process, which does not.
//
// A turn of the node's loop takes time. It accepts inputs from its beginning to its end, and may be
// interrupted for long anywhere between. So a decision at its end must not depend on the clock at
// its beginning.
#pragma once

#include <algorithm>
#include <functional>
#include <memory>
#include <string>

#include "base/rng.h"
#include "server/node/node.h"
#include "tests/disk/memory_files.h"
#include "tests/sim/plan.h"
#include "tests/sim/sim_process.h"

namespace kvorum::sim {

class World;

class SimNode {
 public:
  SimNode(World& world, NodeId id, uint64_t seed);
  ~SimNode();

  // ---- what happens to it -----------------------------------------------------------------------
  void Start();
  // The process ends. `mode` says what happens to data that were not synced. `silent`: the machine
  // is gone, too, so peers are not told.
  void Die(disk::CrashMode mode, bool silent);
  // The same between the log's next write and its sync, or soon if nothing is written. Then calls
  // `afterwards`.
  void DieInAWrite(disk::CrashMode mode, bool silent, std::function<void()> afterwards);
  void Wrote(Micros sync_in);
  // The process does nothing for so long. Its clocks go on.
  void Pause(Micros length);
  // One command uses the processor for so long, and another thread tells the peers.
  void Work(Micros length);
  // The whole machine stands still. Afterwards only its wall clock shows it.
  void PauseMachine(Micros length);
  // The same, but no clock shows it.
  void Freeze(Micros length);
  // Both clocks advance by so many microseconds in a second.
  void SetClockRate(int64_t millionths);
  void RestoreClockRate() { SetClockRate(usual_rate_millionths_); }
  void JumpWallClock(UnixMs by_ms) { wall_offset_ms_ += by_ms; }
  // `bytes_per_s`: the bandwidth for the log; 0: no limit.
  void SlowDisk(Micros extra, Micros length, uint64_t bytes_per_s = 0);
  void SlowReads(Micros most, Micros length);
  void BreakReads(Micros length);
  [[nodiscard]] Micros ReadLatency();
  [[nodiscard]] disk::ReadFault NextReadFault();
  void StickDisk(Micros length);
  // Leaves room for so many more bytes; 0: no limit.
  void LimitDisk(uint64_t more_bytes);
  // The process needs about `overhead` bytes beside its keyspace and its log, and is killed when it
  // exceeds `limit`.
  void LimitMemory(uint64_t limit, uint64_t overhead) {
    memory_limit_ = limit;
    overhead_ = overhead;
  }
  // Changes one byte of a file while the process is down. False: there is no file.
  bool Rot(uint64_t dice);
  // The node cannot go on. That is an error unless its disk was damaged.
  void Halted(const std::string& why);
  // The release from the next start on.
  void SetRelease(Release release);
  // From the next start on, the node may refuse to go on and stay down, as an older release does
  // after a raise of the feature level.
  void MayRefuse() { may_refuse_ = true; }
  void Mend();  // ends pauses and disk faults
  [[nodiscard]] uint32_t mends() const { return mends_; }

  // ---- what it is -------------------------------------------------------------------------------
  [[nodiscard]] bool alive() const { return process_ != nullptr; }
  // The node refused to start on a damaged disk, and stays down.
  [[nodiscard]] bool halted() const { return halted_; }
  // Why the node refused to go on. "": it did not.
  [[nodiscard]] const std::string& refused() const { return refused_; }
  [[nodiscard]] Release release() const { return release_; }
  // The feature level that this node may be raised to, by its configuration.
  [[nodiscard]] store::FeatureLevel FeatureCan() const {
    const uint16_t most = config_.feature_level_max;
    return most == 0 ? config_.feature_level_known : std::min(config_.feature_level_known, most);
  }
  [[nodiscard]] uint64_t memory_limit() const { return memory_limit_; }  // 0: none
  [[nodiscard]] uint64_t ResidentBytes() const;
  [[nodiscard]] int oom_kills() const { return oom_kills_; }
  [[nodiscard]] NodeId id() const { return id_; }
  [[nodiscard]] uint64_t life() const { return life_; }
  // Runs now, or when the present pause ends, in this life only.
  void WhenAwake(std::function<void()> run);
  [[nodiscard]] World& world() { return world_; }
  [[nodiscard]] SimProcess& process() { return *process_; }
  [[nodiscard]] const server::Node& node() const { return *process_->node; }
  [[nodiscard]] server::Node& node() { return *process_->node; }
  [[nodiscard]] AuditChecker& audit() { return process_->audit; }
  [[nodiscard]] disk::MemoryFiles& files() { return files_; }
  [[nodiscard]] server::Config& config() { return config_; }
  [[nodiscard]] uint64_t Digest() const { return process_->node->machine().Digest(); }
  [[nodiscard]] std::string Name() const { return "node " + std::to_string(id_.value()); }
  [[nodiscard]] Micros DiskLatency(size_t bytes = 0);
  // The true time of a length that this node's clocks measure.
  [[nodiscard]] Micros TrueLength(Micros length) const {
    return length * 1'000'000 / rate_millionths_;
  }

  // ---- inputs -----------------------------------------------------------------------------------
  // Runs within the present turn, or within the next one.
  void Input(std::function<void()> input);
  void Deliver(NodeId from, Branch branch, server::PeerMessage message);
  // The greeting of two nodes that connect. False: this node refuses the connection.
  bool Meet(NodeId peer, uint64_t incarnation, uint64_t knows_this_as);
  void LinkReset(NodeId peer);
  void LinkUp();
  void PeerUnreachable(NodeId peer);

  // ---- clients ----------------------------------------------------------------------------------
  // Returns the number of a connection, or 0 if nobody listens. `reply` gets bytes. `closed` is
  // called when the process dies. `position` gets the state that each reply shows, before its bytes
  // arrive.
  uint64_t Connect(server::PortKind kind, std::function<void(std::string)> reply,
                   std::function<void()> closed,
                   std::function<void(server::Position)> position = {});
  void SendBytes(uint64_t connection, std::string bytes);
  // The client goes. The node reads the end of the stream, and closes its side when it is ready; or
  // the connection breaks at once.
  void Disconnect(uint64_t connection);
  // The clients that have gone and still have a session, although nothing of theirs is under way.
  [[nodiscard]] std::string Ghosts() const;
  [[nodiscard]] bool ClientHasJustLeft() const;

  // Adds the counters of this life to the world's figures.
  void CollectFigures();

 private:
  void Doom();
  void MaybeUpgrade();
  void ExpectDecodable(NodeId from, const server::PeerMessage& message);
  [[nodiscard]] bool Refuses(const std::string& why);
  void Kick(Micros delay);
  void BeginTurn(uint64_t life);
  void EndTurn(uint64_t life);
  void Replied(const server::Session& session, uint64_t sequence);
  void CheckReplies();
  void CheckClients();
  void TurnEnded(uint64_t life);
  void Flush();
  void Wake();
  void SayBusy(uint64_t life, Micros until);
  void HangUp(uint64_t connection);
  void End(uint64_t connection);
  void Close(uint64_t connection);
  void Cron(uint64_t life);
  [[nodiscard]] Micros ClocksHaveRun() const;
  [[nodiscard]] Now Clocks();
  [[nodiscard]] Micros TrueTimeOf(Micros boot) const;

  World& world_;
  NodeId id_;
  Rng disk_rng_;
  Rng clock_rng_;
  Rng turn_rng_;
  Rng release_rng_;
  Release release_ = Release::kNew;
  bool may_refuse_ = false;
  std::string refused_;
  disk::MemoryFiles files_;
  server::Config config_;
  uint64_t life_ = 0;
  bool halted_ = false;
  Micros boot_offset_;
  int64_t rate_millionths_;  // of true time
  int64_t usual_rate_millionths_ = rate_millionths_;
  Micros run_offset_ = 0;  // of both clocks
  UnixMs wall_offset_ms_ = 0;
  Micros client_left_at_ = 0;
  Micros paused_until_ = 0;
  Micros woke_at_ = -1;                        // when the process last went on after a long pause
  Micros machine_until_ = 0;                   // its boot clock was set back for a pause until then
  std::vector<std::function<void()>> asleep_;  // to run when the pause ends
  Micros disk_extra_us_ = 0;
  uint64_t disk_rate_ = 0;
  Micros disk_slow_until_ = 0;
  Micros read_most_us_ = 0;
  Micros reads_slow_until_ = 0;
  Micros reads_fail_until_ = 0;
  Micros disk_stuck_until_ = 0;
  uint32_t mends_ = 0;
  uint64_t memory_limit_ = 0;
  uint64_t overhead_ = 0;
  int oom_kills_ = 0;
  std::function<void()> doom_;  // called in the next write
  std::unique_ptr<SimProcess> process_;
};

}  // namespace kvorum::sim
