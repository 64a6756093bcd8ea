// SPDX-License-Identifier: Apache-2.0
//
// Everything of a simulated node that dies with its process: the product's Node, and its seams. The
// server implements these with threads and sockets. Here they are events at virtual times.
#pragma once

#include <deque>
#include <functional>
#include <map>
#include <memory>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "raft/invariants.h"
#include "server/node/node.h"
#include "server/startup/boot.h"
#include "tests/sim/audit_checker.h"

namespace kvorum::sim {

class SimNode;

class SimProcess final : public replica::LogDisk,
                         public replica::Background,
                         public replica::Stopwatch,
                         public server::PeerWire,
                         public server::Host {
 public:
  struct Client {
    server::Session* session = nullptr;
    std::function<void(std::string)> reply;
    std::function<void()> closed;
    std::function<void(server::Position)> position;
    Micros send_due = 0;  // arrival of the newest bytes
    Micros reply_due = 0;
    bool gave_up = false;                // it has closed while all its requests were delayed
    bool closed_without_leader = false;  // in this turn, with no request open
    bool is_closing = false;             // the node is done with it, and its socket closes soon
  };

  SimProcess(SimNode& owner, server::Booted found);
  ~SimProcess() override;

  // replica::LogDisk: the work of the server's log thread, as two events: write, then sync.
  void Save(raft::Save save) override;
  void Compact(raft::SnapshotMeta base) override;
  void Owes(Index index) override;
  void CaughtUp() override;
  void LimitSpares(uint64_t bytes) override;
  [[nodiscard]] bool IsFreeingSpace() const override;
  [[nodiscard]] uint64_t FileBytes() const override { return booted.wal->FileBytes(); }
  [[nodiscard]] uint64_t AllocatedRoom() const override { return booted.wal->AllocatedRoom(); }
  [[nodiscard]] const disk::StoredLog& stored() const override { return booted.wal->stored(); }
  [[nodiscard]] Background& reader() override { return reader_; }
  // replica::Background
  void Run(std::function<void()> work, std::function<void()> done) override;
  // replica::Stopwatch
  Micros Read() override;
  Micros Worked() override { return worked; }
  // server::PeerWire
  void SendNow() override {}
  void SendToPeer(NodeId to, server::PeerMessage message) override;
  [[nodiscard]] bool IsConnected(NodeId to) const override;
  [[nodiscard]] size_t QueuedBytes(NodeId to) const override;
  // server::Host
  void Halt(const Status& why) override;
  [[nodiscard]] uint64_t ResidentBytes() const override;
  [[nodiscard]] uint64_t MemoryLimit() const override;
  void RequestShutdown() override {}
  void Log(Level level, std::string_view line) override;
  void SetLogLevel(std::string_view /*loglevel*/) override {}
  void Record(std::string_view line) override;

  // Ends the process.
  void DiskFailed(const Status& status);
  // How long the commands of this turn take. Everything that the node sent behind them leaves when
  // they are done: call SendLate then.
  [[nodiscard]] Micros TakeWork() { return std::exchange(turn_works_, 0); }
  void SendLate();
  // An event of this process. If the process has died meanwhile, nothing happens. If it is paused,
  // the event comes later.
  void Later(Micros delay, std::function<void()> run);
  // The same for the end of a disk operation. A long one ends early if the disk is mended.
  void AfterDisk(Micros latency, std::function<void()> run);

  server::Booted booted;
  AuditChecker audit;
  std::unique_ptr<server::Node> node;
  raft::InvariantChecker invariants;
  std::vector<std::function<void()>> inputs;  // for the next turn
  std::map<uint64_t, Client> clients;
  uint64_t last_client = 0;
  Micros turn_at = INT64_MAX;  // when the next turn begins
  bool in_turn = false;
  NodeId leader;  // at the end of the last turn
  Micros last_boot = 0;
  Micros worked = 0;  // processor time of long commands

 private:
  struct DiskItem {
    enum class Kind : uint8_t { kSave, kCompact, kDebt, kSpares } kind;
    raft::Save save;
    raft::SnapshotMeta base;
    Index owes;  // kDebt; none: caught up
    uint64_t limit = 0;
  };
  struct Job {
    std::function<void()> work;
    std::function<void()> done;
  };
  // The thread that reads the log. Time passes before a read, and before the node hears of it.
  class LogReader final : public replica::Background {
   public:
    explicit LogReader(SimProcess& process) : process_(process) {}
    void Run(std::function<void()> work, std::function<void()> done) override;

   private:
    void Start();

    SimProcess& process_;
    std::deque<Job> jobs_;
  };

  void Queue(DiskItem item);
  void WriteDisk();
  Status Write(std::vector<DiskItem> items);
  Status Carry(const DiskItem& item);
  void SyncDisk();
  void StartJob();

  SimNode& owner_;
  uint64_t life_;
  Index seen_;  // entries up to here were looked at for long commands
  Micros commands_took_ = 0;
  Micros turn_works_ = 0;
  std::vector<std::pair<NodeId, server::PeerMessage>> late_;
  std::vector<DiskItem> disk_queue_;
  bool disk_busy_ = false;
  std::vector<raft::Save> unsynced_;  // written, not synced; for the watcher
  BatchNumber written_;               // newest save among them
  std::deque<Job> jobs_;
  LogReader reader_{*this};
  bool read_failed_ = false;  // by an injected fault
};

}  // namespace kvorum::sim
