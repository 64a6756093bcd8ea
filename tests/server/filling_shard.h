// SPDX-License-Identifier: Apache-2.0
//
// A shard whose nodes have small disks, in virtual time. The nodes measure their disks and prepare
// WAL files as real ones do. The harness knows the true state of every disk, and fails the test if
// the leadership moves for lack of space without a gain.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <string>
#include <vector>

#include "tests/server/node_fixture.h"

namespace kvorum::server {

class FillingShard {
 public:
  static constexpr uint64_t kSegmentBytes = 128 << 10;
  static constexpr uint64_t kMinFreeBytes = 4 * kSegmentBytes;
  static constexpr Micros kSecond = 1'000'000;

  // The size of each voter's disk.
  explicit FillingShard(const std::vector<uint64_t>& disks);

  void Run(Micros us);
  bool RunUntil(const std::function<bool()>& condition, Micros most);
  // Sends a request to the node's proxy port. Returns "" if it gets no reply.
  std::string Ask(NodeId id, const std::vector<std::string>& words);
  // The same for several requests, each on its own connection.
  std::vector<std::string> AskAtOnce(NodeId id,
                                     const std::vector<std::vector<std::string>>& requests);

  // ---- faults and changes
  void Stop(NodeId id);
  void Start(NodeId id);
  // Other files grow until only so much is free. They stay until RemoveOtherFiles.
  void LeaveFree(NodeId id, uint64_t bytes);
  void RemoveOtherFiles();
  void Enlarge(NodeId id, uint64_t bytes);
  // From now on, each round of the node's background jobs takes 50 ms.
  void SlowDownDisk(NodeId id) { disks_[id].is_slow = true; }
  // Returns the id, or none if the leader has refused.
  NodeId AddMember(uint64_t disk, bool stays_learner);
  bool RemoveMember(NodeId id);

  // ---- the true state
  [[nodiscard]] TestNode& at(NodeId id) { return group_.at(id.value()); }
  [[nodiscard]] const replica::Member& MemberOf(NodeId id) { return at(id).node().member(); }
  // The node that serves, or none.
  [[nodiscard]] NodeId Leader();
  [[nodiscard]] const raft::Configuration& members() const { return members_; }
  [[nodiscard]] std::vector<NodeId> Running();
  [[nodiscard]] std::vector<NodeId> Stopped();
  [[nodiscard]] uint64_t FreeBytes(NodeId id);
  [[nodiscard]] uint64_t SmallestDisk() const;
  [[nodiscard]] bool IsFull(NodeId id) { return MemberOf(id).disk_room().full(); }
  // Whether a majority of the voters runs, has all entries, and has so many bytes free.
  [[nodiscard]] bool MajorityHasFree(uint64_t bytes);
  // Whether all voters run, and have so many bytes free.
  [[nodiscard]] bool AllHaveFree(uint64_t bytes);
  // As MajorityHasFree, for room in the WAL's files, which an empty entry needs.
  [[nodiscard]] bool MajorityCanElect();
  // In the last two seconds, the leader was full, or a majority needed a full voter.
  [[nodiscard]] bool WasShort() const { return group_.now().boot_us - short_at_ < 2 * kSecond; }

 private:
  struct Disk {
    uint64_t bytes = 0;
    uint64_t other_files = 0;
    std::shared_ptr<const disk::MemoryFiles::Image> image;  // while the node is stopped
    Config config;                                          // the same
    uint64_t transfers = 0;                                 // for lack of space
    Micros exhausted_at = 0;
    bool is_slow = false;
  };

  static void Configure(Config& config);
  void ApplyCapacity(NodeId id);
  void Step();
  void Observe();
  bool HasMajority(const std::function<bool(NodeId)>& counts);
  bool HasAllEntries(NodeId id);

  TestGroup group_;
  std::map<NodeId, Disk> disks_;
  raft::Configuration members_;
  NodeId last_id_;
  uint64_t steps_ = 0;
  Micros short_at_ = 0;
  Micros had_room_at_ = 0;      // a majority
  Micros could_delete_at_ = 0;  // the same
};

}  // namespace kvorum::server
