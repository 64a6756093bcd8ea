// SPDX-License-Identifier: Apache-2.0
//
// Seeded histories of splits, migrations, backups, losses and restores, with partitions meanwhile.
// RESTORE_SEEDS=1000 runs more of them.
#include <gtest/gtest.h>

#include <algorithm>
#include <cstdlib>
#include <map>
#include <set>
#include <string>
#include <vector>

#include "base/rng.h"
#include "disk/seeds.h"
#include "server/config/cluster_id.h"
#include "server/config/cluster_nodes.h"
#include "server/node/topology/rejoin.h"
#include "server/node/topology/shard_map_cache.h"
#include "store/keyspace/migration_state.h"
#include "store/keyspace/slot.h"
#include "tests/server/node_fixture.h"
#include "tests/server/restored_files.h"

namespace kvorum::server {
namespace {

constexpr uint64_t kOriginalId = 77;
constexpr Micros kProbeEveryUs = 250'000;

class RestoreStory {
 public:
  explicit RestoreStory(uint64_t seed) : rng_(seed) {
    for (int i = 0; keys_.size() < kParts; ++i) {
      const std::string key = "k" + std::to_string(i);
      if (store::SlotOf(key) / kPartSlots == keys_.size()) keys_.push_back(key);
    }
    const NodeId first = NewId();
    world_.Add(first, [&](Config& config) { Configure(config, kOriginalId, {first}); });
    shards_.push_back({.nodes = {first}, .first = 0, .end = kParts});
    world_.Advance(500'000);
    for (const std::string& key : keys_) EXPECT_EQ(Ask(first, "SET " + key + " old"), "+OK\r\n");
    BackUp(shards_[0]);
    for (uint64_t splits = 1 + rng_.Below(3); splits > 0; --splits) Split();
    world_.Advance(1'100'000);
  }

  // Some shards are lost, and come back from backups of any age. Survivors stay cut off meanwhile.
  void ReplaceShards() {
    std::set<NodeId> survivors;
    std::vector<Shard*> lost = SomeShards(1 + rng_.Below(shards_.size() - 1));
    for (Shard* shard : lost) {
      rng_.OneIn(1, 3) ? (void)survivors.insert(shard->nodes[0]) : world_.Destroy(shard->nodes[0]);
      shard->nodes = NewIds();
    }
    world_.Cut(survivors);
    for (Shard* shard : lost) Restore(*shard, kOriginalId, /*lines=*/true, survivors);
    Run(survivors);
    world_.Heal();
    world_.Advance(2'100'000);
    for (const NodeId id : survivors) {
      for (const std::string& key : keys_)
        EXPECT_TRUE(Ask(id, "GET " + key).starts_with("-CLUSTERDOWN This node's shard")) << key;
    }
    ExpectOneCluster();
  }

  // A shard that has gained slots since its backup serves only after RAFT BEGIN, without their
  // keys.
  void MigrateAndReplaceShards() {
    for (uint64_t moves = 1 + rng_.Below(4); moves > 0; --moves) Migrate();
    world_.Advance(1'100'000);
    ReplaceShards();
  }

  // All shards come back under a new cluster id, each from a backup of another moment.
  void RestoreAll() {
    for (Shard& shard : shards_) {
      if (shard.backups.size() == shard.inherited) BackUp(shard);
      shard.backups.erase(shard.backups.begin(),
                          shard.backups.begin() + static_cast<ptrdiff_t>(shard.inherited));
      world_.Destroy(shard.nodes[0]);
      shard.nodes = NewIds();
    }
    const uint64_t cluster_id = kOriginalId + rng_.Below(2);
    for (Shard* shard : SomeShards(shards_.size())) Restore(*shard, cluster_id, true, {});
    Run({});
    ExpectOneCluster();
  }

  // A copy of a running shard, by mistake under the cluster's own id.
  void Drill() {
    Shard& original = *SomeShards(1)[0];
    BackUp(original);
    const std::vector<store::GroupRecords> before = Maps();
    const std::vector<NodeId> real = std::exchange(original.nodes, NewIds());
    const bool lines = rng_.OneIn(1, 2);
    if (!lines) original.backups = {original.backups.back()};
    Restore(original, kOriginalId, lines, {});
    const std::vector<NodeId> copy = std::exchange(original.nodes, real);
    for (int second = 0; second < 13; ++second) {
      world_.Advance(1'000'000);
      Probe(copy);
      const std::string map = Ask(copy[0], "CLUSTER NODES");
      for (const NodeId id : Nodes())
        EXPECT_EQ(map.find(TestGroup::AddressOf(id).host + ":"), std::string::npos) << map;
    }
    EXPECT_EQ(world_.Find(copy[0])->node().member().core().configuration().group.rejoining,
              raft::Rejoining::kRefused);
    EXPECT_TRUE(Maps() == before);
    ExpectOneCluster();
  }

 private:
  static constexpr size_t kParts = 8;
  static constexpr size_t kPartSlots = (kLastHashSlot + 1) / kParts;

  // A shard owns the keys from `first` to before `end`.
  struct Shard {
    Branch branch{};
    std::vector<NodeId> nodes;
    size_t first = 0;
    size_t end = 0;
    std::vector<std::string> backups{};
    size_t inherited = 0;  // so many of them are from before its split
  };

  static void Configure(Config& config, uint64_t cluster_id, const std::vector<NodeId>& nodes) {
    config.cluster_id = cluster_id;
    for (const NodeId id : nodes) config.cluster_nodes.push_back(TestGroup::AddressOf(id));
  }
  NodeId NewId() { return NodeId(++last_id_); }
  std::vector<NodeId> NewIds() {
    return rng_.OneIn(1, 3) ? std::vector{NewId(), NewId(), NewId()} : std::vector{NewId()};
  }
  [[nodiscard]] std::vector<NodeId> Nodes() const {
    std::vector<NodeId> all;
    for (const Shard& shard : shards_)
      all.insert(all.end(), shard.nodes.begin(), shard.nodes.end());
    return all;
  }
  std::vector<Shard*> SomeShards(size_t count) {
    std::vector<Shard*> some;
    for (Shard& shard : shards_)
      some.insert(some.begin() + static_cast<ptrdiff_t>(rng_.Below(some.size() + 1)), &shard);
    some.resize(count);
    return some;
  }
  std::vector<store::GroupRecords> Maps() {
    std::vector<store::GroupRecords> maps;
    for (const NodeId id : Nodes()) maps.push_back(world_.Find(id)->node().groups().records());
    return maps;
  }

  std::string Ask(NodeId id, const std::string& line, PortKind kind = PortKind::kCluster,
                  int patience_ms = 1'000) {
    TestNode& node = *world_.Find(id);
    TestClient& client = node.Connect(kind);
    std::string reply = Exchange(world_, node, client, line + "\r\n");
    for (; reply.empty() && patience_ms > 0; --patience_ms) {
      world_.Advance(1'000);
      reply = client.received;
    }
    node.Disconnect(client);
    return reply;
  }

  void BackUp(Shard& shard) {
    EXPECT_EQ(Ask(shard.nodes[0], "SAVE"), "+OK\r\n");
    disk::MemoryFiles& files = world_.Find(shard.nodes[0])->files();
    shard.backups.push_back(files.Contents("snapshots/" + files.List("snapshots").value().back()));
  }

  void Split() {
    Shard& parent = *SomeShards(1)[0];
    if (parent.end - parent.first < 2) return;
    const size_t middle = parent.first + 1 + rng_.Below(parent.end - parent.first - 1);
    const NodeId id = NewId();
    const std::string number = std::to_string(id.value());
    world_.Add(id, [&](Config& config) {
      Configure(config, kOriginalId, {id});
      config.join = AddressText(TestGroup::AddressOf(parent.nodes[0]));
    });
    EXPECT_EQ(
        Ask(parent.nodes[0], "RAFT ADD " + number + " " + AddressText(TestGroup::AddressOf(id)) +
                                 " LEVEL " + std::to_string(store::kFeatureLevel) + " LEARNER"),
        "+OK\r\n");
    world_.Advance(300'000);
    EXPECT_EQ(Ask(parent.nodes[0], "RAFT DIVIDE " + number + " SLOTS " +
                                       std::to_string(middle * kPartSlots) + " " +
                                       std::to_string(parent.end * kPartSlots - 1) + " FORCE"),
              "+OK\r\n");
    world_.Advance(300'000);
    Shard child{world_.Find(id)->node().groups().branch(), {id},           middle,
                std::exchange(parent.end, middle),         parent.backups, parent.backups.size()};
    shards_.push_back(std::move(child));
    for (Shard* shard : SomeShards(rng_.Below(shards_.size() + 1))) BackUp(*shard);
  }

  // To the neighbour above, with backups of both shards during the copy.
  void Migrate() {
    Shard& source = *SomeShards(1)[0];
    const auto target = std::ranges::find_if(shards_, [&](const Shard& other) {
      return other.first == source.end && other.first < other.end;
    });
    if (source.first == source.end || target == shards_.end()) return;
    const size_t key = target->first = --source.end;
    Node& node = world_.Find(source.nodes[0])->node();
    node.config().snapshot_rate = 100;
    Ask(source.nodes[0], "SET {" + keys_[key] + "}long " + std::string(50, 'x'));
    EXPECT_EQ(
        Ask(source.nodes[0], "CLUSTER MIGRATESLOTS SLOTSRANGE " + std::to_string(key * kPartSlots) +
                                 " " + std::to_string((key + 1) * kPartSlots - 1) + " NODE " +
                                 ClusterNodeName(kOriginalId, target->nodes[0])),
        "+OK\r\n");
    for (const bool is_copying : {true, false}) {
      world_.Advance(150'000);
      if (!is_copying) world_.Advance(1'500'000);
      for (Shard* shard : {&source, &*target}) {
        if (is_copying || rng_.OneIn(1, 2)) BackUp(*shard);
      }
      node.config().snapshot_rate = 0;
    }
    EXPECT_EQ(node.machine().migration().jobs.back().state, store::MigrationJob::State::kSuccess);
    moved_.insert(keys_[key]);
  }

  void Restore(const Shard& shard, uint64_t cluster_id, bool lines, const std::set<NodeId>& away) {
    const std::string& backup = shard.backups[rng_.Below(shard.backups.size())];
    const RestoreTarget target{cluster_id, true, shard.nodes, shard.branch};
    const auto configure = [&](Config& config) {
      Configure(config, cluster_id, shard.nodes);
      for (const Shard& one : lines ? shards_ : std::vector<Shard>()) {
        FirstGroup& line = config.first_groups.emplace_back();
        for (const NodeId id : one.nodes) line.nodes.push_back(TestGroup::AddressOf(id));
        config.shard_seeds.insert(config.shard_seeds.end(), line.nodes.begin(), line.nodes.end());
      }
    };
    const auto prepare = [&](disk::MemoryFiles& files, Config& config) {
      RestoreInto(files, config.node_id, backup, target);
      const disk::Seeds seeds = disk::ReadSeeds(files, "").value();
      for (const auto& [id, address] : lines ? decltype(seeds.addresses)() : seeds.addresses)
        config.shard_seeds.push_back(TestGroup::AddressOf(id));
    };
    for (const NodeId id : shard.nodes) world_.Add(id, configure, prepare);
    for (uint64_t rounds = rng_.Below(4); rounds > 0 && !away.empty(); --rounds) Disturb(away);
  }

  // Only the nodes of a key's rightful shard may ever acknowledge a write to it.
  void Probe(const std::vector<NodeId>& nodes) {
    for (const NodeId id : nodes) {
      if (world_.Find(id) == nullptr) continue;
      const size_t key = rng_.Below(kParts);
      if (Ask(id, "SET {" + keys_[key] + "}probe 1", PortKind::kCluster, 0) != "+OK\r\n") continue;
      EXPECT_TRUE(std::ranges::any_of(shards_,
                                      [&](const Shard& shard) {
                                        return key >= shard.first && key < shard.end &&
                                               std::ranges::count(shard.nodes, id) > 0;
                                      }))
          << "node " << id.value() << " takes a write to key " << key;
    }
  }

  // Survivors must reach nobody, so there is no other partition beside theirs.
  void Disturb(const std::set<NodeId>& away) {
    std::set<NodeId> side = away;
    for (const NodeId id : Nodes()) {
      if (away.empty() && rng_.OneIn(1, 3)) side.insert(id);
    }
    world_.Cut(side);
    for (uint64_t probes = 1 + rng_.Below(8); probes > 0; --probes) {
      world_.Advance(kProbeEveryUs);
      Probe(Nodes());
    }
  }

  void Run(const std::set<NodeId>& away) {
    for (uint64_t rounds = rng_.Below(5); rounds > 0; --rounds) Disturb(away);
    world_.Cut(away);
    const auto waits = [this](NodeId id) {
      return world_.Find(id)->node().member().core().configuration().group.Waits();
    };
    for (int probes = 0; probes < 60 && std::ranges::any_of(Nodes(), waits); ++probes) {
      world_.Advance(kProbeEveryUs);
      Probe(Nodes());
      if (probes >= 20) BeginWithoutGainedSlots();
    }
    world_.Advance(2'100'000);
  }

  void BeginWithoutGainedSlots() {
    for (const NodeId id : Nodes()) {
      const Node& node = world_.Find(id)->node();
      if (!node.member().core().IsLeader() || !node.member().core().configuration().group.Waits() ||
          !node.rejoin().Obstacle().starts_with("its backup has no keys"))
        continue;
      EXPECT_EQ(Ask(id, "RAFT BEGIN"), "+OK\r\n");
      has_lost_keys_ = true;
    }
  }

  void ExpectOneCluster() {
    const std::vector<store::GroupRecords> maps = Maps();
    EXPECT_EQ(static_cast<size_t>(std::ranges::count(maps, maps[0])), maps.size());
    EXPECT_EQ(maps[0].size(), shards_.size());
    for (const NodeId id : Nodes()) {
      for (const std::string& key : keys_) {
        const std::string value = Ask(id, "GET " + key, PortKind::kProxy);
        if (value == "$-1\r\n" && moved_.contains(key) && has_lost_keys_) continue;
        ASSERT_EQ(value, "$3\r\nold\r\n")
            << "node " << id.value() << ": " << world_.Find(id)->logged().back();
      }
      EXPECT_FALSE(world_.Find(id)->node().machine().group().sweeps());
      EXPECT_FALSE(world_.Find(id)->node().machine().migration().active());
      EXPECT_EQ(world_.Find(id)->node().machine().StagedBytes(), 0U);
    }
  }

  Rng rng_;
  TestGroup world_{0};
  uint64_t last_id_ = 0;
  std::vector<std::string> keys_;
  std::set<std::string> moved_;
  bool has_lost_keys_ = false;
  std::vector<Shard> shards_;
};

void ForSeeds(void (RestoreStory::*story)()) {
  const char* const wanted = std::getenv("RESTORE_SEEDS");
  const uint64_t seeds = wanted == nullptr ? 20 : std::stoull(wanted);
  for (uint64_t seed = 1; seed <= seeds && !testing::Test::HasFailure(); ++seed) {
    SCOPED_TRACE("seed " + std::to_string(seed));
    (RestoreStory(seed).*story)();
  }
}

TEST(RestoreSimulation, LostShardsRejoinWithoutASecondOwner) {
  ForSeeds(&RestoreStory::ReplaceShards);
}

TEST(RestoreSimulation, LostShardsRejoinAfterMigrations) {
  ForSeeds(&RestoreStory::MigrateAndReplaceShards);
}
TEST(RestoreSimulation, AllShardsComeBackFromBackupsOfDifferentAges) {
  ForSeeds(&RestoreStory::RestoreAll);
}

TEST(RestoreSimulation, ACopyOfARunningShardChangesNothing) { ForSeeds(&RestoreStory::Drill); }

}  // namespace
}  // namespace kvorum::server
