// SPDX-License-Identifier: Apache-2.0
#include "tests/pods/release.h"

#include <algorithm>
#include <memory>

#include "disk/identity.h"
#include "server/config/cluster_nodes.h"
#include "server/node/acl/access.h"
#include "server/node/cluster/neighbours.h"

namespace kvorum::pods {
namespace {

constexpr Micros kRequestEveryUs = 100'000;
// The writes are members of so many sets, which lie in different slots.
constexpr uint64_t kKeys = 24;

std::string KeyOf(uint64_t write) { return "written:" + std::to_string(write % kKeys); }

std::string NameOf(NodeId id) { return "node " + std::to_string(id.value()); }

void AddSeeds(const StatefulSet& set, std::vector<server::NodeAddress>& to) {
  for (int ordinal = 1; ordinal <= kSeeds; ++ordinal)
    to.emplace_back(set.AddressOf(ordinal)).id = NodeId();
}

}  // namespace

Release::Release(World& world) : world_(world), rng_(world.rng()) {
  for (StatefulSet*& set : sets_) set = &world.Install({.release = this});
}

// ---- for pods -----------------------------------------------------------------------------------

void Release::Configure(const StatefulSet& set, server::Config& config) const {
  const int number = static_cast<int>(std::ranges::find(sets_, &set) - sets_.begin()) + 1;
  config.shard_number = static_cast<uint32_t>(number);
  if (number == 1) {
    AddSeeds(Set(2), config.extra_nodes);
  } else {
    AddSeeds(Set(number - 1), config.parent_seeds);
  }
}

void Release::Started(const Pod& pod, uint64_t incarnation) {
  if (cluster_id_ == 0 && pod.config().shard_number == 1) cluster_id_ = pod.cluster_id();
  if (pod.cluster_id() != cluster_id_)
    world_.Fail(pod.name() + " has bootstrapped another cluster");
  const auto [known, is_new] = incarnations_.try_emplace(pod.config().node_id, incarnation);
  if (is_new) world_.Count("ids");
  if (known->second != incarnation)
    world_.Fail(NameOf(known->first) + " has a second data directory");
}

// A new member that has never heard of its cluster starts over too, but has no data to give up.
void Release::StartsAnew(const Pod& pod) {
  if (!pod.node()->neighbours().Removed()) return;
  world_.Count("removed nodes that started anew");
  for (const Pod* const other : Nodes()) Observe(*other);
  for (const auto& [number, shard] : Shards()) {
    if (shard.members.Contains(pod.config().node_id))
      world_.Fail(pod.State() + ": it believes that it was removed, but is a member");
  }
}

// ---- the shards ---------------------------------------------------------------------------------

std::vector<Pod*> Release::Nodes() const {
  std::vector<Pod*> nodes;
  for (const StatefulSet* const set : sets_) {
    for (Pod* const pod : set->Pods()) {
      if (pod->node() != nullptr && !pod->ended()) nodes.push_back(pod);
    }
  }
  return nodes;
}

int Release::NumberOf(const raft::Configuration& members, NodeId id) const {
  const std::string host = server::ParsePlace(id, members.addresses.at(id))->address.host;
  for (int number = 1; number <= kMostShards; ++number) {
    for (const StatefulSet::Slot& slot : Set(number).slots()) {
      if (slot.address.host == host) return number;
    }
  }
  return 0;
}

void Release::Observe(const Pod& pod) {
  const raft::Core& core = pod.node()->member().core();
  const store::GroupState& applied = pod.node()->machine().group();
  const bool retires =
      applied.own.retired && !std::exchange(shards_.at(applied.own.branch).retired, true);
  if (retires) world_.Count("retirements");
  // A new shard exists before it has committed anything.
  for (const auto& [branch, record] : applied.others) {
    if (shards_.contains(branch)) continue;
    raft::Configuration first;
    first.group = {.branch = branch, .slots = record.slots};
    first.addresses = record.members;
    for (const auto& [id, address] : record.members) first.voters.push_back(id);
    Note(first, Index(1));
  }
  const raft::Configuration& committed = core.ConfigurationAt(core.commit());
  if (!committed.addresses.empty()) Note(committed, core.commit());
  if (retires && Shards().contains(shards_.at(applied.own.branch).number + 1))
    world_.Fail(pod.State() + ": its shard retires before the next one");
}

void Release::Note(const raft::Configuration& members, Index commit) {
  const auto [found, is_new] = shards_.try_emplace(members.group.branch);
  Shard& shard = found->second;
  if (is_new) shard.number = NumberOf(members, members.voters.front());
  if (is_new && shard.number > 1) world_.Count("splits");
  if (!is_new && commit <= shard.index) return;
  shard.index = commit;
  if (shard.members == members) return;
  if (!is_new && members.group.slots.size() < shard.members.group.slots.size())
    world_.Count("migrations");
  shard.members = members;
  for (const NodeId id : members.Members()) shard.all_members.insert(id);
  CheckMembers(shard);
}

void Release::CheckMembers(const Shard& shard) {
  const std::map<int, Shard> live = Shards();
  if (!shard.retired && live.at(shard.number).members.group.branch != shard.members.group.branch)
    world_.Fail("two shards have the number " + std::to_string(shard.number));
  for (const NodeId id : shard.members.Members()) {
    const int number = NumberOf(shard.members, id);
    // The new shard may be seen before the end of the split in its parent.
    const bool may_wait = number == shard.number + 1 && shard.members.IsLearner(id) &&
                          (!live.contains(number) || shard.members.group.IsFounder(id));
    if (number != shard.number && !may_wait && !shard.retired) {
      world_.Fail(NameOf(id) + " has shard-number " + std::to_string(number) +
                  ", but is in shard " + std::to_string(shard.number));
    }
  }
}

std::map<int, Release::Shard> Release::Shards() const {
  std::map<int, Shard> live;
  for (const auto& [branch, shard] : shards_) {
    if (!shard.retired) live.emplace(shard.number, shard);
  }
  return live;
}

std::vector<NodeId> Release::MembersAt(int number) const {
  std::vector<NodeId> ids;
  for (const auto& [its_number, shard] : Shards()) {
    for (const NodeId id : shard.members.Members()) {
      if (NumberOf(shard.members, id) == number) ids.push_back(id);
    }
  }
  return ids;
}

Pod* Release::LeaderOf(const Shard& shard) const {
  for (Pod* const pod : Nodes()) {
    if (pod->node()->member().Serves() &&
        pod->node()->groups().branch() == shard.members.group.branch)
      return pod;
  }
  return nullptr;
}

bool Release::HasRetiredData(const StatefulSet::Slot& slot) const {
  const auto identity = disk::ReadIdentity(*slot.volume, "");
  if (!identity.ok() || !identity.value()) return false;
  return std::ranges::any_of(shards_, [id = identity.value()->node](const auto& shard) {
    return shard.second.retired && shard.second.all_members.contains(id);
  });
}

bool Release::NeedsCleanup(int number) const {
  return std::ranges::any_of(Set(number).slots(),
                             [this](const auto& slot) { return HasRetiredData(slot); });
}

bool Release::IsHealthy(const Shard& shard) const {
  const std::vector<Pod*> pods = Set(shard.number).Pods();
  const auto serves = [&shard](const Pod* pod) {
    return pod->IsReady() && !pod->node()->access().IsLoadingUsers() &&
           shard.members.IsVoter(pod->config().node_id);
  };
  return !shard.members.IsJoint() && std::ssize(pods) == Set(shard.number).replicas() &&
         MembersAt(shard.number).size() == pods.size() && std::ranges::all_of(pods, serves);
}

// ---- the client ---------------------------------------------------------------------------------

void Release::Step() {
  const std::vector<Pod*> nodes = Nodes();
  for (const Pod* const pod : nodes) Observe(*pod);
  if (nodes.empty() || world_.now().boot_us % kRequestEveryUs != 0) return;
  Pod& pod = *nodes[rng_.Below(nodes.size())];
  acknowledged_.empty() || rng_.OneIn(1, 2) ? Write(pod) : Read(pod);
}

void Release::Write(Pod& pod) {
  const uint64_t write = ++last_write_;
  pod.Send("SADD " + KeyOf(write) + " " + std::to_string(write),
           [this, write](const std::string& reply) {
             if (!reply.starts_with(':')) return;
             world_.Count("writes");
             acknowledged_.push_back(write);
           });
}

void Release::Read(Pod& pod) {
  const uint64_t write =
      rng_.OneIn(1, 2) ? acknowledged_.back() : acknowledged_[rng_.Below(acknowledged_.size())];
  pod.Send("SISMEMBER " + KeyOf(write) + " " + std::to_string(write),
           [this, name = pod.name()](const std::string& reply) {
             if (reply.starts_with(":0")) world_.Fail(name + " misses an acknowledged write");
           });
}

void Release::CheckWrites(int number) {
  std::map<std::string, std::string> members;
  for (const uint64_t write : acknowledged_) members[KeyOf(write)] += " " + std::to_string(write);
  const auto unread = std::make_shared<std::map<std::string, std::string>>(std::move(members));
  world_.Await(
      [&] {
        Pod* const pod = Set(number).At(1).pod.get();
        if (pod == nullptr || pod->node() == nullptr) return false;
        for (const auto& [key, wanted] : *unread) {
          pod->Send(std::string("SMISMEMBER ").append(key).append(wanted),
                    [this, unread, name = key](const std::string& reply) {
                      if (!reply.starts_with('*')) return;
                      unread->erase(name);
                      if (reply.find(":0") != std::string::npos)
                        world_.Fail("an acknowledged write is lost");
                    });
        }
        return unread->empty();
      },
      "the writes are read");
}

}  // namespace kvorum::pods
