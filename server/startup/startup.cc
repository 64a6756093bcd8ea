// SPDX-License-Identifier: Apache-2.0
#include "server/startup/startup.h"

#include <utility>
#include <vector>

#include "disk/identity.h"
#include "disk/seeds.h"
#include "server/config/cluster_id.h"
#include "server/config/cluster_nodes.h"

namespace kvorum::server {
namespace {

// The newest members that the disk knows. Empty: it knows none.
raft::Configuration MembersOnDisk(const raft::Restart& restart) {
  for (const auto* entries : {&restart.entries, &restart.evicted.configurations}) {
    for (auto entry = entries->rbegin(); entry != entries->rend(); ++entry) {
      if (entry->type != raft::EntryType::kConfig) continue;
      return raft::DecodeConfiguration(entry->payload.view()).value_or(raft::Configuration());
    }
  }
  return restart.snapshot.configuration;
}

// Other shards would serve slots whose keys are here.
Status CheckFirstGroups(const Config& config, const raft::Configuration& members,
                        bool has_entries) {
  const bool has_data = has_entries || !members.empty();
  if (config.first_groups.empty() || !has_data || members.group.InUse() ||
      members.group.IsRestored())
    return Status::Ok();
  return {StatusCode::kInvalid,
          config.dir +
              " has data of a cluster that was bootstrapped with one shard: use cluster-nodes "
              "instead of cluster-shard. RAFT SPLIT adds shards"};
}

Status OtherFirstMembers(const Config& config) {
  return {StatusCode::kInvalid,
          config.dir +
              " belongs to a cluster that began with other members than cluster-nodes names, and "
              "does not record the current members: list the original members" +
              (config.auto_id ? ". Or start with the former node-id and cluster-id, send RAFT "
                                "SNAPSHOT, and try again"
                              : ", or set cluster-id")};
}

}  // namespace

Startup::Startup(disk::Files& files, Config& config, std::function<uint64_t()> random,
                 OnLoadProgress loaded)
    : files_(files),
      config_(config),
      random_(std::move(random)),
      loaded_(std::move(loaded)),
      step_(config.auto_id ? &Startup::GetAutoId : &Startup::ReadIdentity),
      configured_cluster_(ClusterIdOf(config)),
      member_to_join_(config.join) {}

QuestionRound Startup::Next() const { return IsAsking() ? phase_->Next() : QuestionRound(); }

Status Startup::Hear(const RoundResult& result) {
  now_ = result.now;
  return IsAsking() ? phase_->Hear(result) : (this->*step_)();
}

Status Startup::Then(Step step, Phase* after) {
  step_ = step;
  phase_ = after;
  return Status::Ok();
}

// ---- node-id auto -------------------------------------------------------------------------------

Status Startup::GetAutoId() {
  if (Status status = Lock(); !status.ok()) return status;
  if (Status status = auto_id_.emplace(files_, config_, random_).Open(now_); !status.ok())
    return status;
  return Then(&Startup::LoadWithAutoId, &*auto_id_);
}

Status Startup::LoadWithAutoId() {
  Status status = auto_id_->Adopt();
  if (status.ok()) status = Load(auto_id_->incarnation());
  if (!status.ok()) return status;
  // Two shards with one number would draw the same ids.
  if (members_.group.branch != Branch() && config_.shard_number == 1) {
    return {StatusCode::kInvalid,
            config_.dir +
                " has the data of another shard than the first: check shard-number and the mount. "
                "Shards with fixed ids cannot switch to node-id auto"};
  }
  if (status = CheckOwnAddress(config_, members_); !status.ok()) return status;
  if (status = ReadBackupSeeds(); !status.ok()) return status;
  const bool is_listed = config_.Find(config_.node_id) != nullptr;
  result_.learns_members = !is_listed || configured_cluster_ != config_.cluster_id;
  // A cluster that was bootstrapped with fixed ids has its first members in no entry.
  if (members_.empty() && is_listed) {
    result_.began_alone = BeganAlone();
    if (!result_.began_alone && result_.learns_members) return OtherFirstMembers(config_);
    result_.learns_members = false;
  }
  const bool is_alone =
      (members_.IsSoleVoter(config_.node_id) && !members_.group.InUse()) || result_.began_alone;
  return Then(&Startup::AskForUsers,
              is_alone ? &rivals_.emplace(config_, result_.rivals) : nullptr);
}

// ---- a fixed id ---------------------------------------------------------------------------------

Status Startup::ReadIdentity() {
  const auto identity = disk::ReadIdentity(files_, "");
  if (!identity.ok()) return identity.status();
  joining_as_ = disk::JoiningIncarnation(files_, "");
  returning_ = identity.value().has_value();
  if (returning_) {
    if (config_.cluster_id == 0) config_.cluster_id = identity.value()->cluster_id;
    return Then(&Startup::LoadWithFixedId);
  }
  const bool names_shards = config_.join.empty() && !config_.first_groups.empty();
  if (!NamesOthers() && !names_shards) return Then(&Startup::JoinIfNew);
  const FixedBootstrap::Self self{.incarnation = joining_as_};
  return Then(&Startup::JoinIfNew, &bootstrap_.emplace(config_, self));
}

Status Startup::JoinIfNew() {
  ChooseMemberToJoin();
  if (member_to_join_.empty()) return Then(&Startup::LoadWithFixedId);
  // RAFT ADD spends the id. So first check that the directory can be used.
  if (Status status = Lock(); !status.ok()) return status;
  join_.emplace(files_, config_, member_to_join_, random_() | 1, /*has_identity=*/false);
  return Then(&Startup::LoadWithFixedId, &*join_);
}

Status Startup::LoadWithFixedId() {
  Status status = Load(join_ ? join_->incarnation() : random_() | 1);
  const bool has_entries = booted_.restart.has_entries();
  if (status.ok()) status = CheckFirstGroups(config_, members_, has_entries);
  if (status.ok()) status = ReadBackupSeeds();
  if (!status.ok()) return status;
  result_.began_alone = NamesOthers() && BeganAlone();
  const bool is_sole_voter = members_.IsSoleVoter(config_.node_id) && !members_.group.InUse() &&
                             config_.first_groups.empty();
  const StartFacts facts{.returning = returning_,
                         .joins = !member_to_join_.empty(),
                         .names_others = NamesOthers(),
                         .other_cluster = configured_cluster_ != ClusterIdOf(config_),
                         .knows_members = !members_.empty(),
                         .has_entries = has_entries && joining_as_ == 0,
                         .alone = is_sole_voter || result_.began_alone};
  switch (DecideStart(facts)) {
    case StartStep::kServe:
      return Then(&Startup::AskForUsers);
    case StartStep::kAwaitJoiners: {
      const FixedBootstrap::Self self{.has_data = true, .members = members_};
      return Then(&Startup::AskForUsers, &bootstrap_.emplace(config_, self));
    }
    case StartStep::kAskOthers: {
      const FixedBootstrap::Self self{.incarnation = booted_.acquaintances->self()};
      return Then(&Startup::JoinAgain, &bootstrap_.emplace(config_, self));
    }
    case StartStep::kJoinAgain:
      return Then(&Startup::JoinAgain);
    case StartStep::kRefuse:
      break;
  }
  return OtherFirstMembers(config_);
}

// The node has an identity, and not the members: it was killed before it heard from them.
Status Startup::JoinAgain() {
  ChooseMemberToJoin();
  if (member_to_join_.empty()) return OtherFirstMembers(config_);
  join_.emplace(files_, config_, member_to_join_, booted_.acquaintances->self(),
                /*has_identity=*/true);
  return Then(&Startup::AskForUsers, &*join_);
}

void Startup::ChooseMemberToJoin() {
  if (!bootstrap_) return;
  const Founding decision = bootstrap_->decision();
  // A node that was killed while it joined is a member by now, and yet no founder.
  if (decision.kind == Founding::Kind::kJoin || (joining_as_ != 0 && decision.node != NodeId())) {
    member_to_join_ = AddressText(*config_.Find(decision.node));
    result_.learns_members = true;
  }
}

Status Startup::ReadBackupSeeds() {
  if (!config_.shard_seeds.empty()) return Status::Ok();
  const Result<disk::Seeds> seeds = disk::ReadSeeds(files_, "");
  if (!seeds.ok()) return seeds.status();
  result_.seeds_of_other_cluster = seeds.value().cluster_id != ClusterIdOf(config_);
  result_.backup_seeds = ParseAddresses(seeds.value().addresses);
  return Status::Ok();
}

bool Startup::NamesOthers() const {
  return config_.join.empty() && config_.cluster_nodes.size() > 1;
}

// ---- both kinds of id ---------------------------------------------------------------------------

Status Startup::Lock() {
  auto lock = disk::LockDirectory(files_, "");
  if (!lock.ok()) return {lock.status().code(), config_.dir + ": " + lock.status().message()};
  lock_ = std::move(lock).value();
  return Status::Ok();
}

Status Startup::Load(uint64_t incarnation) {
  lock_.reset();
  Result<Booted> booted = Boot(files_, config_, incarnation, loaded_);
  if (!booted.ok()) return booted.status();
  booted_ = std::move(booted).value();
  Status status = auto_id_ ? auto_id_->Finish(booted_) : Status::Ok();
  if (status.ok())
    status = ReadAddressFile(files_, kFormerAddressesName, &result_.former_addresses);
  if (status.ok()) status = ReadAddressFile(files_, kRivalsName, &result_.yields_to);
  if (status.ok()) status = ReadAddressFile(files_, kJoinAddressName, &result_.last_join);
  result_.users_changed_at = booted_.users_changed_at;
  members_ = MembersOnDisk(booted_.restart);
  // Until the log names the members, only that file shows that this node is no founder.
  return status.ok() && !members_.empty() ? disk::ForgetJoining(files_, "") : status;
}

// The node has written entries, and no other node was ever there to acknowledge them.
bool Startup::BeganAlone() const {
  return members_.empty() && booted_.restart.has_entries() &&
         !booted_.acquaintances->MetOthers(config_.node_id);
}

Status Startup::AskForUsers() {
  const raft::Restart& restart = booted_.restart;
  const NodeId self = config_.node_id;
  const Index last = restart.last_index();
  const bool joins = !member_to_join_.empty() || result_.learns_members;
  const bool was_added = members_.Contains(self) || self <= members_.removed_up_to;
  const bool is_new = members_.empty() ? !restart.has_entries() || joins : !was_added;
  const bool has_only_founders = config_.auto_id && last == Index(1);
  if (!is_new && !has_only_founders) return Then(nullptr);
  // If nobody answers: a cluster that is bootstrapping has no users, but a running one may.
  if (is_new && joins) result_.users_known_at = last + 1;
  std::vector<NodeAddress> others = config_.cluster_nodes;
  for (const NodeAddress& member : ParseAddresses(members_.addresses)) {
    if (config_.Find(member.id) == nullptr) others.push_back(member);
  }
  std::erase_if(others, [self](const NodeAddress& node) { return node.id == self; });
  // The seeds of a later shard may be empty, or have the log of a retired shard.
  if (config_.shard_number > 1 && auto_id_->admitted_by()) others = {*auto_id_->admitted_by()};
  return Then(&Startup::NoteUsers,
              &users_.emplace(ClusterIdOf(config_), member_to_join_, std::move(others)));
}

Status Startup::NoteUsers() {
  result_.users_known_at = users_->index().value_or(result_.users_known_at);
  return Then(nullptr);
}

}  // namespace kvorum::server
