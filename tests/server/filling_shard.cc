// SPDX-License-Identifier: Apache-2.0
#include "tests/server/filling_shard.h"

#include <gtest/gtest.h>

#include <algorithm>
#include <utility>

#include "raft/quorum.h"
#include "server/config/cluster_nodes.h"
#include "server/node/capacity/room.h"

namespace kvorum::server {
namespace {

constexpr Micros kFillingStepUs = 10'000;
constexpr uint64_t kStepsPerMeasurement = 25;

}  // namespace

void FillingShard::Configure(Config& config) {
  config.cluster_id = 1;
  config.wal_segment_bytes = kSegmentBytes;
  config.min_free_disk_bytes = kMinFreeBytes;
  config.snapshot_log_bytes = kMinFreeBytes;
  config.keep_log_bytes = kSegmentBytes;
}

FillingShard::FillingShard(const std::vector<uint64_t>& disks)
    : group_(static_cast<int>(disks.size()), Configure) {
  for (const uint64_t bytes : disks) {
    disks_[++last_id_].bytes = bytes;
    ApplyCapacity(last_id_);
  }
  group_.ElectLeader();
  Run(kSecond);
}

void FillingShard::ApplyCapacity(NodeId id) {
  at(id).files().SetCapacity(disks_[id].bytes - disks_[id].other_files);
}

void FillingShard::Step() {
  ++steps_;
  for (const NodeId id : Running()) {
    at(id).TendSpares();
    if ((steps_ + 7 * id.value()) % kStepsPerMeasurement == 0) at(id).node().room().LookAtMachine();
  }
  group_.Pass(kFillingStepUs);
  for (const NodeId id : Running()) {
    if (!disks_[id].is_slow || steps_ % 5 != 0) continue;
    at(id).HoldJobs(false);
    at(id).Turn();
    at(id).HoldJobs(true);
  }
  group_.Settle();
  Observe();
}

void FillingShard::Observe() {
  const Micros now = group_.now().boot_us;
  const NodeId leader = Leader();
  if (leader != NodeId()) members_ = MemberOf(leader).core().configuration();
  const bool has_room =
      HasMajority([&](NodeId id) { return !IsFull(id) && !MemberOf(id).takes_snapshot(); });
  if (!has_room || leader == NodeId() || IsFull(leader)) short_at_ = now;
  if (has_room) had_room_at_ = now;
  if (HasMajority([&](NodeId id) { return FreeBytes(id) >= kMinFreeBytes / 4; }))
    could_delete_at_ = now;
  for (const NodeId id : Running()) {
    if (FreeBytes(id) <= kMinFreeBytes / 4) disks_[id].exhausted_at = now;
    const uint64_t transfers = MemberOf(id).stats().handed_over_full.Get();
    if (std::exchange(disks_[id].transfers, transfers) >= transfers) continue;
    const bool rescues_del =
        now - std::min(disks_[id].exhausted_at, could_delete_at_) < kSecond / 2;
    EXPECT_TRUE(now - had_room_at_ < kSecond / 2 || rescues_del)
        << "node " << id.value() << " has transferred its leadership in vain";
  }
}

void FillingShard::Run(Micros us) {
  RunUntil([] { return false; }, us);
}

bool FillingShard::RunUntil(const std::function<bool()>& condition, Micros most) {
  for (Micros time = 0; time < most; time += kFillingStepUs) {
    if (condition()) return true;
    Step();
  }
  return false;
}

std::string FillingShard::Ask(NodeId id, const std::vector<std::string>& words) {
  return AskAtOnce(id, {words}).front();
}

std::vector<std::string> FillingShard::AskAtOnce(
    NodeId id, const std::vector<std::vector<std::string>>& requests) {
  std::vector<TestClient*> clients;
  for (const std::vector<std::string>& words : requests) {
    clients.push_back(&at(id).Connect(PortKind::kProxy));
    at(id).Push(*clients.back(), Multibulk(words));
  }
  Step();
  const auto waits = [](const TestClient* client) { return client->received.empty(); };
  RunUntil([&] { return std::ranges::none_of(clients, waits); }, 10 * kSecond);
  std::vector<std::string> replies;
  for (TestClient* const client : clients) {
    at(id).Disconnect(*client);
    replies.push_back(std::exchange(client->received, {}));
  }
  return replies;
}

// ---- faults and changes -------------------------------------------------------------------------

void FillingShard::Stop(NodeId id) {
  disks_[id].image = at(id).files().Save();
  disks_[id].config = at(id).config();
  group_.Destroy(id);
}

void FillingShard::Start(NodeId id) {
  Disk& disk = disks_[id];
  group_.Add(
      id, [&](Config& config) { config = disk.config; },
      [&](disk::MemoryFiles& files, Config& /*config*/) {
        files.Restore(*std::exchange(disk.image, nullptr));
        files.Resume();
        files.SetCapacity(disk.bytes - disk.other_files);
      });
  at(id).node().room().LookAtMachine();
}

void FillingShard::LeaveFree(NodeId id, uint64_t bytes) {
  disks_[id].other_files += FreeBytes(id) - std::min(FreeBytes(id), bytes);
  ApplyCapacity(id);
}

void FillingShard::RemoveOtherFiles() {
  for (auto& [id, disk] : disks_) disk.other_files = 0;
  for (const NodeId id : Running()) ApplyCapacity(id);
}

void FillingShard::Enlarge(NodeId id, uint64_t bytes) {
  disks_[id].bytes = bytes;
  if (disks_[id].image == nullptr) ApplyCapacity(id);
}

NodeId FillingShard::AddMember(uint64_t disk, bool stays_learner) {
  const NodeId id = ++last_id_;
  const NodeId leader = Leader();
  group_.Add(id, [&](Config& config) {
    Configure(config);
    config.cluster_nodes = {TestGroup::AddressOf(id)};
    config.join = AddressText(TestGroup::AddressOf(leader));
  });
  disks_[id].bytes = disk;
  ApplyCapacity(id);
  at(id).node().room().LookAtMachine();
  Step();  // a real node has measured its disk by the time it is added
  std::vector<std::string> words{"RAFT",
                                 "ADD",
                                 std::to_string(id.value()),
                                 AddressText(TestGroup::AddressOf(id)),
                                 "LEVEL",
                                 std::to_string(store::kFeatureLevel)};
  if (stays_learner) words.emplace_back("LEARNER");
  return Ask(leader, words) == "+OK\r\n" ? id : NodeId();
}

bool FillingShard::RemoveMember(NodeId id) {
  if (Ask(Leader(), {"RAFT", "REMOVE", std::to_string(id.value())}) != "+OK\r\n") return false;
  group_.Destroy(id);
  disks_.erase(id);
  return true;
}

// ---- the true state -----------------------------------------------------------------------------

NodeId FillingShard::Leader() {
  for (const NodeId id : Running()) {
    if (at(id).LeadsAndServes()) return id;
  }
  return {};
}

std::vector<NodeId> FillingShard::Running() {
  std::vector<NodeId> ids;
  for (const auto& [id, disk] : disks_) {
    if (disk.image == nullptr) ids.push_back(id);
  }
  return ids;
}

std::vector<NodeId> FillingShard::Stopped() {
  std::vector<NodeId> ids;
  for (const auto& [id, disk] : disks_) {
    if (disk.image != nullptr) ids.push_back(id);
  }
  return ids;
}

uint64_t FillingShard::FreeBytes(NodeId id) {
  return at(id).files().FreeBytes(at(id).config().dir).value();
}

uint64_t FillingShard::SmallestDisk() const {
  uint64_t least = UINT64_MAX;
  for (const auto& [id, disk] : disks_) least = std::min(least, disk.bytes);
  return least;
}

bool FillingShard::HasMajority(const std::function<bool(NodeId)>& counts) {
  std::vector<NodeId> ids = Running();
  std::erase_if(ids, [&](NodeId id) { return !counts(id); });
  return raft::IsQuorum(members_, ids);
}

bool FillingShard::HasAllEntries(NodeId id) {
  return std::ranges::all_of(Running(), [&](NodeId other) {
    return MemberOf(other).core().log().last_index() <= MemberOf(id).core().log().last_index();
  });
}

bool FillingShard::MajorityHasFree(uint64_t bytes) {
  return HasMajority([&](NodeId id) { return HasAllEntries(id) && FreeBytes(id) >= bytes; });
}

bool FillingShard::AllHaveFree(uint64_t bytes) {
  return Stopped().empty() &&
         std::ranges::all_of(members_.voters, [&](NodeId id) { return FreeBytes(id) >= bytes; });
}

bool FillingShard::MajorityCanElect() {
  return HasMajority([&](NodeId id) {
    return HasAllEntries(id) && (at(id).HasSpareSegment() || FreeBytes(id) >= 2 * kSegmentBytes);
  });
}

}  // namespace kvorum::server
