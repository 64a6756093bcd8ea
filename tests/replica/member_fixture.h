// SPDX-License-Identifier: Apache-2.0
//
// One member; the test plays everything around it. The test answers as the peers, decides when
// saves are durable and when background jobs run, and sets both clocks. Nothing happens by itself.
#pragma once

#include <gtest/gtest.h>

#include <deque>
#include <functional>
#include <initializer_list>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "disk/snapshot_store.h"
#include "disk/wal.h"
#include "replica/member.h"
#include "tests/disk/memory_files.h"

namespace kvorum::replica {

inline constexpr NodeId kSelf{1};
inline constexpr NodeId kPeer{2};
inline constexpr NodeId kOther{3};

// Runs jobs when the test says so.
class FakeBackground final : public Background {
 public:
  void Run(std::function<void()> work, std::function<void()> done) override {
    jobs_.emplace_back(std::move(work), std::move(done));
  }
  [[nodiscard]] bool idle() const { return jobs_.empty(); }
  // Runs the queued jobs. Returns the functions to call on the member's thread.
  std::vector<std::function<void()>> Work() {
    std::vector<std::function<void()>> done;
    std::deque<std::pair<std::function<void()>, std::function<void()>>> jobs;
    jobs.swap(jobs_);
    for (auto& [work, then] : jobs) {
      work();
      done.push_back(std::move(then));
    }
    return done;
  }

 private:
  std::deque<std::pair<std::function<void()>, std::function<void()>>> jobs_;
};

// An envelope with one command, at this wall time.
Payload Envelope(UnixMs wall, std::initializer_list<std::string_view> words);

struct FixtureOptions {
  int voters = 3;  // 1: this member leads as soon as its first save is durable
  size_t snapshot_log_bytes = size_t{64} << 20;
  uint32_t snapshot_log_percent = 0;
  size_t keep_log_bytes = size_t{16} << 20;
  size_t log_memory_bytes = size_t{16} << 20;
  uint64_t sector_bytes = 512;
  raft::Restart restart = {};
  // The state has had these raises before the log begins.
  std::vector<store::FeatureLevel> raises = {store::kMinimumLevel};
};

class TestMember final : LogDisk, Transport, Stopwatch, Clients, store::ReplySink {
 public:
  explicit TestMember(FixtureOptions options = {});

  [[nodiscard]] Member& member() { return *member_; }
  [[nodiscard]] store::Machine& machine() { return machine_; }
  [[nodiscard]] disk::MemoryFiles& files() { return files_; }
  [[nodiscard]] disk::SnapshotStore& snapshots() { return *snapshots_; }
  [[nodiscard]] disk::MemoryFiles& wal_files() { return wal_files_; }
  [[nodiscard]] const disk::Wal& wal() const { return *wal_; }
  [[nodiscard]] Now now() const { return now_; }

  // ---- turns
  // Moves both clocks, then runs a turn with these inputs.
  void Turn(const std::function<void()>& inputs = [] {}, Micros passed_us = 1'000);
  // Runs a turn after the two clocks have moved by different times.
  void TurnWithClocks(Micros boot_us, UnixMs wall_ms, const std::function<void()>& inputs);
  void Receive(NodeId from, raft::Message message) {
    Turn([&] { member_->Receive(from, std::move(message)); });
  }
  // Runs turns as often as a node that waits for something.
  void Pass(Micros us);
  // Sets how long each entry seems to take.
  void SetCommandUs(Micros us) { command_us_ = us; }
  // Says how much processor time the member's thread has used.
  void Work(Micros us) { worked_us_ += us; }
  // Makes all saves durable.
  void Persist();
  // Runs jobs and saves until none is left.
  void Settle();
  void RunJobs();

  // ---- roles. The peers grant every request.
  void BecomeLeader();
  // The peers answer the newest heartbeat. `off_ms`: how far their wall clocks are from this
  // member's.
  void TellWallClocks(std::initializer_list<std::pair<NodeId, UnixMs>> off_ms,
                      Micros passed_us = 0);
  // Time passes without a leader until the member asks for votes.
  void Campaign();
  // The peer's answer: it has all entries up to `index` and has seen the newest round.
  [[nodiscard]] raft::AppendReply Acknowledge(Index index) const;
  std::optional<raft::ProposeError> Propose(ProposalId id,
                                            std::initializer_list<std::string_view> words);

  // ---- what it did since the last call
  template <class M>
  std::vector<M> Sent(NodeId to) {
    std::vector<M> found;
    std::erase_if(sent_, [&](const raft::Outgoing& outgoing) {
      const auto* message = std::get_if<M>(&outgoing.message);
      if (outgoing.to != to || message == nullptr) return false;
      found.push_back(*message);
      return true;
    });
    return found;
  }
  // Calls of Clients, one a line: "applied 7 +OK", "never 7", "unknown 7", "reads ready 1", "reads
  // lost", "replaced", "term 2", "halt ...".
  std::string Events() { return std::exchange(events_, {}); }
  [[nodiscard]] const std::vector<raft::SnapshotMeta>& compactions() const { return compactions_; }
  [[nodiscard]] size_t unsaved() const { return saves_.size(); }

 private:
  void Save(raft::Save save) override;
  void Compact(raft::SnapshotMeta base) override;
  void Owes(Index index) override { events_ += "owes " + std::to_string(index.value()) + "\n"; }
  void CaughtUp() override { events_ += "caught up\n"; }
  [[nodiscard]] bool IsFreeingSpace() const override { return false; }
  void LimitSpares(uint64_t bytes) override { KV_CHECK(wal_->LimitSpares(bytes).ok()); }
  [[nodiscard]] uint64_t FileBytes() const override { return wal_->FileBytes(); }
  [[nodiscard]] uint64_t AllocatedRoom() const override { return wal_->AllocatedRoom(); }
  [[nodiscard]] const disk::StoredLog& stored() const override { return wal_->stored(); }
  [[nodiscard]] Background& reader() override { return background_; }
  void Send(NodeId to, raft::Message message) override;
  void SendNow() override {}
  Micros Read() override { return commands_took_us_ += command_us_; }
  Micros Worked() override { return worked_us_; }
  store::ReplySink* Applying(ProposalId /*id*/) override { return this; }
  void Applied(ProposalId id) override;
  void Lost(ProposalId id, Loss loss) override;
  store::ReplySink* ApplyingForeign() override { return nullptr; }
  void TermApplied(Term term) override;
  void EntryApplied(const raft::Entry& /*entry*/) override {}
  void Warn(std::string_view text) override { events_ += "warning " + std::string(text) + "\n"; }
  void StateReplaced() override { events_ += "replaced\n"; }
  void ReadsReady(ReadTicket up_to) override;
  void ReadsLost() override { events_ += "reads lost\n"; }
  void LeadershipChanged() override {}
  void Happened(Event event) override { told_.push_back(std::move(event)); }
  void Halt(const Status& why) override { events_ += "halt " + why.message() + "\n"; }
  resp::Reply* Begin(uint32_t /*command*/, const store::Origin* /*origin*/) override {
    return &reply_;
  }
  void End(uint32_t /*command*/) override {}

  disk::MemoryFiles files_;
  std::unique_ptr<disk::SnapshotStore> snapshots_;
  disk::MemoryFiles wal_files_;
  std::unique_ptr<disk::Wal> wal_;
  store::Machine machine_;
  FakeBackground background_;
  Now now_{.boot_us = 1'000'000, .wall_ms = 1'700'000'000'000};
  Micros worked_us_ = 0;
  Micros command_us_ = 0;
  Micros commands_took_us_ = 0;
  std::vector<BatchNumber> saves_;
  std::vector<raft::Outgoing> sent_;
  Round newest_round_;  // the newest round sent to kPeer
  Round newest_beat_;   // the newest round of a heartbeat
  std::vector<raft::SnapshotMeta> compactions_;
  std::string events_;
  std::vector<Event> told_;
  std::string reply_bytes_;
  resp::Reply reply_{&reply_bytes_, resp::Protocol::kResp2};
  std::unique_ptr<Member> member_;
};

// The names of the files in the snapshot folder.
std::vector<std::string> SnapshotFiles(disk::MemoryFiles& files);
// Writes the machine's state as a snapshot into `store`.
void WriteSnapshot(disk::SnapshotStore& store, const raft::SnapshotMeta& meta,
                   store::Machine& machine);

}  // namespace kvorum::replica
