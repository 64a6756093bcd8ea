// SPDX-License-Identifier: Apache-2.0
//
// Scenarios 280 to 283: processes with memory limits (docs/decisions/0038-memory.md). The simulator
// kills a process that exceeds its limit.
#include <algorithm>
#include <string>

#include "server/node/capacity/room.h"
#include "store/keyspace/eviction_policy.h"
#include "tests/sim/scenario.h"

namespace kvorum::sim {
namespace {

constexpr uint64_t kMiB = 1 << 20;
constexpr uint64_t kLogCacheBytes = 4 * kMiB;
constexpr Micros kLimitIsNoticedUs = 2'500'000;

// A shard whose clients write new keys, of a size that changes now and then.
class FillingShard {
 public:
  explicit FillingShard(Lab& lab) : lab_(lab), sends_values_(lab.rng.OneIn(1, 3)) {
    lab.plan.snapshot_log_bytes = (sends_values_ ? 4 * kMiB : 8192) << lab.rng.Below(3);
    lab.plan.log_memory_bytes = kLogCacheBytes;
  }

  void BeginWithUnequalNodes() {
    lab_.Begin();
    for (const NodeId id : lab_.world().Ids()) {
      const uint64_t limit = (24 + lab_.rng.Below(16)) * kMiB;
      // With more overhead, a cache would have to give up over half of its size.
      const uint64_t most = limit / 3 - FullLogBytes();
      lab_.node(id).LimitMemory(limit, kMiB + lab_.rng.Below(most));
    }
    lab_.Run(kLimitIsNoticedUs);
  }
  void LimitAll(uint64_t limit) {
    for (const NodeId id : lab_.world().Ids()) lab_.node(id).LimitMemory(limit, kMiB);
    lab_.Run(kLimitIsNoticedUs);
  }

  std::string Ask(const std::string& line) {
    const NodeId leader = lab_.WaitForLeader(kLeaderPatienceUs);
    return lab_.Raw(leader, server::PortKind::kProxy, line + "\r\n", kLeaderPatienceUs);
  }
  void Save() {
    lab_.Expect(Ask("BGSAVE SCHEDULE").starts_with('+'), "a snapshot");
    lab_.Run(kLimitIsNoticedUs);
  }
  // Returns the first error, or "".
  std::string Write(uint64_t bytes) {
    for (uint64_t written = 0; written < bytes && !lab_.failed(); written += size_) {
      if (lab_.rng.OneIn(1, 200)) size_ = 16'000 + lab_.rng.Below(100'000);
      std::string reply = Ask(NextWrite());
      if (!reply.starts_with(':') && reply != "+OK\r\n") return reply;
    }
    return "";
  }
  void ExpectWrites(uint64_t bytes) {
    const std::string error = Write(bytes);
    lab_.Expect(error.empty(), "that writes succeed, not " + error + Sizes());
  }

  // A restart of any node, or a transfer of leadership.
  void Disturb() {
    const NodeId id(1 + lab_.rng.Below(3));
    if (lab_.rng.OneIn(1, 2)) return lab_.MakeLeader(id);
    lab_.Kill(id);
    lab_.Run(lab_.Random(0, 3'000'000));
    lab_.Start(id);
    lab_.Run(1'000'000);
  }

  void ExpectNoKill() {
    lab_.Run(1'000'000);
    for (const NodeId id : lab_.world().Ids())
      lab_.Expect(lab_.node(id).oom_kills() == 0, lab_.node(id).Name() + " stays within its limit");
  }
  void ExpectFullest(uint64_t least_percent) {
    uint64_t percent = 0;
    for (const NodeId id : lab_.world().Ids()) {
      const SimNode& node = lab_.node(id);
      if (!node.alive()) continue;
      // After a restart, the cache of the log has yet to fill.
      const uint64_t log = node.node().member().core().log().bytes();
      const uint64_t bytes = node.ResidentBytes() - log + std::max(log, FullLogBytes());
      percent = std::max(percent, bytes * 100 / node.memory_limit());
    }
    lab_.Expect(percent >= least_percent,
                "a node uses most of its memory, not " + std::to_string(percent) + "%" + Sizes());
  }

 private:
  std::string NextWrite() {
    const std::string key = "big" + std::to_string(++keys_);
    const std::string size = std::to_string(size_);
    if (!sends_values_) return "SETRANGE " + key + " " + size + " x";
    return "*3\r\n$6\r\nAPPEND\r\n$" + std::to_string(key.size()) + "\r\n" + key + "\r\n$" + size +
           "\r\n" + std::string(size_, 'x');
  }
  [[nodiscard]] uint64_t FullLogBytes() const { return sends_values_ ? kLogCacheBytes : 0; }
  [[nodiscard]] std::string Sizes() const {
    std::string text;
    for (const NodeId id : lab_.world().Ids()) {
      const SimNode& node = lab_.node(id);
      if (!node.alive()) continue;
      const server::Room& room = node.node().room();
      text += "  " + node.Name() + ": data " + std::to_string(room.AllocatedBytes()) +
              ", ceiling " + std::to_string(room.Ceiling()) + ", evicts at " +
              std::to_string(room.LimitInForce()) + ", resident " +
              std::to_string(node.ResidentBytes()) + " of " + std::to_string(node.memory_limit()) +
              "\n";
    }
    return text;
  }

  Lab& lab_;
  bool sends_values_;  // or else small entries make large values
  uint64_t keys_ = 0;
  uint64_t size_ = 60'000;
};

void MakeCache(Lab& lab, int64_t maxmemory) {
  lab.plan.settings = {
      {store::Setting::kMaxmemory, maxmemory},
      {store::Setting::kMaxmemoryPolicy, static_cast<int64_t>(store::EvictionPolicy::kAllkeysLru)}};
}

void ACacheFitsItsSmallestVoter(Lab& lab) {  // 280
  FillingShard shard(lab);
  MakeCache(lab, 1024 * kMiB);
  shard.BeginWithUnequalNodes();
  for (int i = 0; i < 3; ++i) {
    shard.ExpectWrites(20 * kMiB);
    if (i == 2) shard.ExpectFullest(75);
    shard.Disturb();
  }
  shard.ExpectNoKill();
}

void WritesAreRefusedInTime(Lab& lab) {  // 281
  FillingShard shard(lab);
  if (lab.rng.OneIn(1, 2)) lab.plan.settings = {{store::Setting::kMaxmemory, 1024 * kMiB}};
  shard.BeginWithUnequalNodes();
  for (int i = 0; i < 3; ++i) {
    const std::string error = shard.Write(40 * kMiB);
    lab.Expect(error.starts_with("-OOM"), "OOM, not " + error);
    shard.ExpectFullest(75);
    shard.Disturb();
  }
  shard.ExpectNoKill();
  shard.LimitAll(64 * kMiB);
  shard.ExpectWrites(kMiB);
}

void AVoterReturnsTooSmall(Lab& lab) {  // 282
  FillingShard shard(lab);
  MakeCache(lab, 24 * kMiB);
  if (lab.rng.OneIn(1, 2)) lab.plan.snapshot_log_bytes = 1024 * kMiB;
  const NodeId small = lab.Others(lab.Begin())[0];
  shard.LimitAll(64 * kMiB);
  lab.Kill(small);
  shard.ExpectWrites(30 * kMiB);
  if (lab.rng.OneIn(1, 2)) shard.Save();
  // A snapshot drops the spare room of strings, which can be half of the cache.
  lab.node(small).LimitMemory(12 * kMiB, kMiB);
  lab.Start(small);
  shard.ExpectWrites(4 * kMiB);
  lab.Expect(lab.Until([&] { return lab.node(small).oom_kills() == 1; }, kLeaderPatienceUs),
             "the small voter is killed");
  shard.ExpectWrites(4 * kMiB);
  lab.Expect(lab.node(lab.leader()).node().machine().MemoryBytes() > 22 * kMiB,
             "the cache keeps its size");
  lab.node(small).LimitMemory(64 * kMiB, kMiB);
}

void ASnapshotTransferCostsNoData(Lab& lab) {  // 283
  FillingShard shard(lab);
  MakeCache(lab, 1024 * kMiB);
  lab.plan.keep_log_bytes = 0;
  const NodeId leader = lab.Begin();
  const NodeId late = lab.Others(leader)[0];
  shard.LimitAll(40 * kMiB);
  while (!lab.failed() && lab.node(leader).ResidentBytes() < 27 * kMiB) shard.ExpectWrites(1);
  lab.Isolate(late);
  shard.ExpectWrites(kMiB / 2);
  shard.Save();
  lab.world().HealAll();
  const auto restores = [&] { return lab.node(late).node().member().restoring(); };
  lab.Expect(lab.Until(restores, kLeaderPatienceUs), "a snapshot transfer");
  for (int i = 0; i < 10; ++i) {
    shard.ExpectWrites(1);
    lab.Run(100'000);
  }
  shard.ExpectNoKill();
  lab.Expect(lab.node(leader).node().machine().stats().evicted_keys.Get() == 0, "no eviction");
}

constexpr Scenario kScenarios[] = {
    {280, "a cache whose voters have different memory limits", ACacheFitsItsSmallestVoter},
    {281, "writes are refused before any voter is killed", WritesAreRefusedInTime},
    {282, "a voter returns with less memory than the data needs", AVoterReturnsTooSmall},
    {283, "a snapshot transfer at 70% of the memory", ASnapshotTransferCostsNoData},
};

}  // namespace

std::span<const Scenario> MemoryScenarios() { return kScenarios; }

}  // namespace kvorum::sim
