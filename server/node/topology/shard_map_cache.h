// SPDX-License-Identifier: Apache-2.0
//
// The groups of the cluster, as this node knows them: their slots, members and leaders.
//
// The map is a hint. It chooses the address in MOVED, and never decides who serves a slot: only a
// group's own log does that. Every record in it describes a committed configuration, so any node
// may pass it on. If two records claim a slot, the one with the higher epoch is right.
#pragma once

#include <map>
#include <optional>
#include <set>
#include <span>
#include <vector>

#include "server/node/context/peer_message.h"
#include "server/node/context/surroundings.h"

namespace kvorum::server {

// The node's thread.
class ShardMapCache {
 public:
  // A member of another group.
  struct FarNode {
    Branch branch;
    std::optional<NodeAddress> place;
    bool hosts = false;         // GroupNews::hosts
    uint32_t silent_s = 0;      // counted by this node's turns, so its own pause is no silence
    uint32_t silent_ticks = 0;  // the same in calls of TickPassed
    std::optional<HostReport> report{};
    std::optional<store::FeatureLevel> inherited_level{};  // of its shard before a split
  };
  struct Leadership {
    Term term;
    NodeId leader;
    std::optional<GroupNews::Shared> shared;       // as the leader has told it
    std::optional<store::SharedHashes> stamped{};  // the same
    std::optional<store::FeatureLevel> level{};    // in force
    std::optional<KeyCounts> keys{};               // as a leader has last told them
  };

  explicit ShardMapCache(Surroundings& around) : around_(around) {}

  // ---- this node

  [[nodiscard]] Branch branch() const {
    return adopted_.value_or(around_.member().core().configuration().group.branch);
  }
  // A new member gets its group's log from the start, with the older branches in it. So it takes
  // the branch of the node that calls it, until its log has reached its own admission.
  void AdoptIfNew(Branch branch);
  // A founder whose disk has lost the cut believes that it is a learner of the old group. Its log
  // is a beginning of the new group's, too. True: it takes that branch now, like a new member.
  bool AdoptIfLeftBehind(Branch other);
  [[nodiscard]] bool IsMember() const;
  // A restore has replaced this node's shard.
  [[nodiscard]] bool IsSuperseded() const;
  [[nodiscard]] bool IsRetired() const { return is_retired_; }
  // This node's shard was restored, and has not taken its place. Until then the map has no other
  // shard, so neither clients nor records go there.
  [[nodiscard]] bool IsIsolated() const;

  // ---- what it learns

  // Call it once a turn, when the entries are applied.
  void FollowLog();
  // True: clients that wait for another group should try again.
  bool OnNews(NodeId from, Branch branch, const GroupNews& news);
  // Returns whether any of them was new.
  bool Learn(std::span<const store::GroupRecord> records);
  void Heard(NodeId from);
  void OnKeyCounts(NodeId from, Branch branch, KeyCounts counts);
  void TickPassed();
  void SecondPassed();

  // ---- what it knows

  // With this node's own group. Empty: the cluster has one group.
  [[nodiscard]] const store::GroupRecords& records() const { return records_; }
  // Also the tombstones of retired shards.
  [[nodiscard]] const store::GroupRecords& all_records() const { return all_records_; }
  [[nodiscard]] bool IsOfRetiredShard(NodeId id) const;
  // The nodes of a retired shard stay here only while they speak.
  [[nodiscard]] const std::map<NodeId, FarNode>& far_nodes() const { return far_nodes_; }
  // The epoch of the machine when the map has followed it last.
  [[nodiscard]] uint64_t epoch() const { return epoch_; }
  // Grows when records or far nodes change.
  [[nodiscard]] uint64_t version() const { return version_; }
  // nullptr: not known.
  [[nodiscard]] const store::GroupRecord* OwnerOf(uint16_t slot) const {
    return owners_.empty() ? nullptr : owners_[slot];
  }
  [[nodiscard]] const Leadership& LeadershipOf(Branch branch) const;
  // The feature level in force at another node, as far as it is known.
  [[nodiscard]] std::optional<store::FeatureLevel> LevelAt(NodeId id) const;
  // Why the feature level `needed` may not be in force in every shard, as an error reply. Or "".
  // With `slot`, only the owner of that slot must have answered.
  [[nodiscard]] std::string LevelRefusal(store::FeatureLevel needed,
                                         std::optional<uint16_t> slot = std::nullopt) const;
  [[nodiscard]] bool Reaches(NodeId far) const;
  // Whether a node of that other group is reached, and has a leader.
  [[nodiscard]] bool IsUp(const store::GroupRecord& group) const;
  // Where clients of another group are sent: its leader, or else a node that will know the next
  // one.
  [[nodiscard]] NodeId MasterOf(const store::GroupRecord& group) const;
  // Where commands for another group are relayed: a healthy follower, or else the leader. 0: nobody
  // is reached.
  [[nodiscard]] NodeId HostIn(const store::GroupRecord& group) const;
  [[nodiscard]] bool IsHealthy(NodeId far) const;
  // For commands that are relayed to this node. Nothing: not known yet.
  [[nodiscard]] std::optional<Index> TokenOf(NodeId far) const;
  // The nodes of other shards that want this shard's keyspace notifications. They stay listed while
  // their link is down.
  [[nodiscard]] const std::set<NodeId>& event_listeners() const { return event_listeners_; }

 private:
  [[nodiscard]] bool IsLeftBehind(Branch other) const;
  bool Note(const store::GroupRecord& record);
  void NoteFirstRecords();
  void ReadMachine();
  void Rebuild();
  bool TakeReport(NodeId from, Branch branch, const GroupNews& news);

  Surroundings& around_;
  std::optional<Branch> adopted_;
  store::GroupRecords records_;
  store::GroupRecords all_records_;
  bool is_retired_ = false;
  std::map<Branch, Leadership> leaders_;
  std::set<NodeId> event_listeners_;
  Index followed_;  // the version of the machine's own record
  std::map<NodeId, std::string> followed_members_;
  store::FeatureLevel followed_level_ = store::kFirstFeatureLevel;
  uint64_t epoch_ = 0;

  // Made of records_.
  std::optional<Branch> built_for_;
  uint64_t version_ = 0;
  std::vector<const store::GroupRecord*> owners_;  // by slot
  std::map<NodeId, FarNode> far_nodes_;
};

}  // namespace kvorum::server
