// SPDX-License-Identifier: Apache-2.0
#include "server/startup/auto_id.h"

#include <xxhash.h>

#include <algorithm>
#include <utility>

#include "resp/reply_reader.h"
#include "server/config/cluster_nodes.h"
#include "server/startup/founding.h"
#include "server/startup/node_replies.h"

namespace kvorum::server {
namespace {

// A seed that has heard this node's proposal bootstraps at the end of that round. This is longer.
constexpr Micros kWithdrawAfterUs = 6'000'000;

// The only seed listens so long for members of an existing cluster, which redial more often.
constexpr Micros kListenForCallsUs = 500'000;
// Its extras count as absent sooner, so that a single node starts quickly. If that is wrong, it
// yields when it meets them (server/node/cluster/rival_watch.h).
constexpr Micros kAbsentForOneSeedUs = 5'000'000;

constexpr std::string_view kEmptyReply = "+EMPTY ";  // incarnation, proposed cluster id or 0
constexpr std::string_view kJoinsReply = "+JOINS\r\n";
constexpr size_t kHexBytes = 16;

constexpr std::string_view kLostMajority =
    ". If a majority of the data directories is lost, see docs/troubleshooting.md, Quorum "
    "loss";

struct EmptySeed {
  uint64_t incarnation = 0;
  uint64_t proposed_cluster = 0;
};

std::optional<EmptySeed> ReadEmpty(const Answer& answer) {
  std::string_view text = answer.reply;
  if (!text.starts_with(kEmptyReply)) return std::nullopt;
  text.remove_prefix(kEmptyReply.size());
  EmptySeed seed;
  const bool valid =
      text.size() > 2 * kHexBytes &&
      disk::ParseHex16(text.substr(0, kHexBytes), &seed.incarnation) &&
      disk::ParseHex16(text.substr(kHexBytes + 1, kHexBytes), &seed.proposed_cluster);
  return valid ? std::optional(seed) : std::nullopt;
}

bool ShowsCluster(const Answer& answer) {
  return answer.status.ok() && !answer.reply.starts_with('+') && answer.reply != kEmptyNode;
}

raft::Configuration FirstMembers(const Config& config, std::span<const uint64_t> founders) {
  raft::Configuration members;
  for (size_t i = 0; i < founders.size(); ++i) {
    const NodeAddress& seed = config.cluster_nodes[i];
    members.voters.push_back(seed.id);
    members.addresses[seed.id] = PlaceText({seed, founders[i]});
  }
  return members;
}

std::string FirstEntry(const Config& config, std::span<const uint64_t> founders) {
  std::string bytes;
  raft::EncodeConfiguration(FirstMembers(config, founders), bytes);
  return bytes;
}

// Equal cluster ids therefore mean equal first entries.
uint64_t ClusterOfFounders(const Config& config, std::span<const uint64_t> founders) {
  if (founders.size() != config.cluster_nodes.size()) return 0;
  const std::string entry = FirstEntry(config, founders);
  return XXH64(entry.data(), entry.size(), 0) | 1;
}

}  // namespace

Status CheckOwnAddress(const Config& config, const raft::Configuration& members) {
  // The ids in cluster-nodes count only until the log has addresses.
  const NodeAddress* const line = members.addresses.empty() ? config.Find(config.node_id) : nullptr;
  if (line != nullptr && !IsSameAddress(*line, *config.node_address)) {
    return {StatusCode::kInvalid,
            config.dir + " belongs to node " + std::to_string(line->id.value()) +
                ", which cluster-nodes has at " + AddressText(*line) + ", but node-address is " +
                AddressText(*config.node_address) + ": check the configuration and the mount"};
  }
  if (!members.Contains(config.node_id)) return Status::Ok();
  for (const NodeAddress& other :
       members.addresses.empty() ? config.cluster_nodes : ParseAddresses(members.addresses)) {
    const NodeId id = other.id;
    if (id == config.node_id || !members.Contains(id) ||
        !IsSameAddress(other, *config.node_address))
      continue;
    return {StatusCode::kInvalid,
            config.dir + " belongs to node " + std::to_string(config.node_id.value()) +
                ", but node-address is that of node " + std::to_string(id.value()) +
                ": check the configuration and the mount"};
  }
  return Status::Ok();
}

Status NoteRemoval(disk::Files& files, const raft::Core& core, uint64_t random) {
  return disk::WriteNewNode(files, {.incarnation = random | 1,
                                    .saw_cluster = true,
                                    .has_entries = core.log().last_index() > Index()});
}

Status AutoId::Open(Micros now) {
  opened_at_ = now;
  const auto identity = disk::ReadIdentity(files_, "");
  if (!identity.ok()) return identity.status();
  const auto node = disk::ReadNewNode(files_);
  if (!node.ok()) return node.status();
  node_ = node.value();
  if (!identity.value()) return node_ ? Status::Ok() : Save({random_() | 1});
  if (!node_ || node_->incarnation == identity.value()->incarnation) {
    identity_ = identity.value();
    return Status::Ok();
  }
  former_ = identity.value();
  needs_witness_ = node_->has_entries;
  return Status::Ok();
}

Status AutoId::Save(const disk::NewNode& node) {
  if (node_ == node) return Status::Ok();
  Status status = disk::WriteNewNode(files_, node);
  if (status.ok()) node_ = node;
  return status;
}

bool AutoId::MayBootstrap() const { return IsOfFirstShard() && !node_->saw_cluster && IsSeed(); }

bool AutoId::IsSeed() const { return FindSeed(config_, *config_.node_address) != nullptr; }

uint64_t AutoId::ProposedCluster() const {
  if (!IsOfFirstShard() || !IsSeed()) return 0;
  return ClusterOfFounders(config_, node_->founders);
}

std::vector<NodeAddress> AutoId::Addressees() const {
  std::vector<NodeAddress> all;
  const auto add = [&](const NodeAddress& address) {
    const auto is_it = [&](const NodeAddress& other) { return IsSameAddress(address, other); };
    if (!is_it(*config_.node_address) && std::ranges::none_of(all, is_it)) all.push_back(address);
  };
  std::ranges::for_each(config_.cluster_nodes, add);
  if (MayBootstrap() || HasOneSeed()) std::ranges::for_each(config_.extra_nodes, add);
  if (IsSeed()) std::ranges::for_each(config_.parent_seeds, add);
  if (caller_) add(*caller_);
  if (leader_) add(*leader_);
  return all;
}

std::vector<std::string> AutoId::Request() const {
  std::vector<std::string> words = {"RAFT",
                                    "JOIN",
                                    AddressText(*config_.node_address),
                                    "INCARNATION",
                                    disk::Hex16(node_->incarnation),
                                    "LEVEL",
                                    std::to_string(config_.feature_level_known),
                                    "ABOVE",
                                    std::to_string(config_.cluster_nodes.back().id.value())};
  if (config_.learner) words.emplace_back("LEARNER");
  if (config_.shard_number > 1)
    words.insert(words.end(), {"SHARD", std::to_string(config_.shard_number)});
  if (dialled_as_ != NodeId())
    words.insert(words.end(), {"REPLACES", std::to_string(dialled_as_.value())});
  if (former_) words.insert(words.end(), {"CLUSTER", disk::Hex16(former_->cluster_id)});
  if (needs_witness_) {
    words.insert(words.end(), {"FORMERLY", std::to_string(former_->node.value()),
                               disk::Hex16(former_->incarnation)});
  }
  return words;
}

std::string AutoId::OwnReply() const {
  if (node_->saw_cluster || !IsOfFirstShard()) return std::string(kJoinsReply);
  return std::string(kEmptyReply) + disk::Hex16(node_->incarnation) + " " +
         disk::Hex16(ProposedCluster()) + "\r\n";
}

QuestionRound AutoId::Next() const {
  QuestionRound round{.delay_us = delay_us_,
                      .own_reply = OwnReply(),
                      .waits_for = waits_for_,
                      .warning = waits_for_};
  for (const NodeAddress& node : Addressees())
    round.questions.push_back(
        {.to = node, .argv = Request(), .kind = Question::Kind::kPeerCommand});
  return round;
}

Status AutoId::Hear(const RoundResult& result) {
  const std::vector<Answer>& answers = result.answers;
  const MemberCall& call = result.call;
  const Micros now = result.now;
  delay_us_ = kRoundDelayUs;
  if (call.cluster_id != 0 && call.cluster_id == ProposedCluster()) {
    BecomeFounder();
    return Status::Ok();
  }
  dialled_as_ = call.wanted;
  // The only seed may know no other way to its cluster.
  if (HasOneSeed() && call.from.peer_port != 0) caller_ = call.from;
  leader_.reset();
  if (call.cluster_id != 0 || std::ranges::any_of(answers, ShowsCluster)) {
    disk::NewNode node = *node_;
    node.saw_cluster = true;
    if (Status status = Save(node); !status.ok()) return status;
  }
  if (MayBootstrap()) return TryBootstrap(answers, now);
  waits_for_ = "waiting to join the cluster";
  bool has_other_reason = false;
  for (const Answer& answer : answers) {
    if (ShowsCluster(answer)) HearCluster(answer);
    has_other_reason |= answer.reply.starts_with("-TRYAGAIN") ||
                        (ShowsCluster(answer) && answer.reply.starts_with("-ERR"));
    waits_for_ += "; " + Obstacle(answer, now);
  }
  if (needs_witness_) {
    waits_for_ += ". The data of the removed node " + std::to_string(former_->node.value()) +
                  " is kept until a member confirms that it is from this cluster. To join without "
                  "that, empty the data directory";
  } else if (node_->saw_cluster && !has_other_reason) {
    waits_for_ += kLostMajority;
  }
  return Status::Ok();
}

void AutoId::HearCluster(const Answer& answer) {
  const std::string_view line = resp::ReplyView(answer.reply).Text();
  // A node checks FORMERLY before it gives one of these answers.
  if (line.starts_with("TRYAGAIN") || line.starts_with("CLUSTERDOWN")) needs_witness_ = false;
  if (line.starts_with(kJoinAtLeader))
    leader_ = ParseAddress(NodeId(), line.substr(kJoinAtLeader.size()));
  const auto id = NumberField(answer.reply, "node_id");
  const auto cluster = NumberField(answer.reply, "cluster_id");
  if (!id || !cluster) return;
  identity_ = {*cluster, NodeId(*id), node_->incarnation};
  admitted_by_ = answer.from;
}

// Why this answer does not let the node go on. During a bootstrap, "" if it does.
std::string AutoId::Obstacle(const Answer& answer, Micros now) const {
  const std::string name = AddressText(answer.from);
  const bool extra = MayBootstrap() && FindSeed(config_, answer.from) == nullptr;
  if (extra && answer.unresolved) {
    const Micros absent_after = HasOneSeed() ? kAbsentForOneSeedUs : kAbsentAfterUs;
    return now - opened_at_ >= absent_after
               ? ""
               : name + " does not resolve, and counts as absent after " +
                     std::to_string(absent_after / 1'000'000) + " s";
  }
  if (!answer.status.ok()) return name + ": " + answer.status.message();
  if (ReadEmpty(answer)) return MayBootstrap() ? "" : name + " is empty";
  if (answer.reply == kJoinsReply)
    return extra ? "" : name + " is empty, and waits to join a cluster";
  if (answer.reply == kEmptyNode) return name + " is empty, and does not have node-id auto";
  return name + ": " + std::string(resp::ReplyView(answer.reply).Text());
}

void AutoId::BecomeFounder() {
  identity_ = {ProposedCluster(), FindSeed(config_, *config_.node_address)->id, node_->incarnation};
}

Status AutoId::TryBootstrap(std::span<const Answer> answers, Micros now) {
  std::string obstacles;
  std::vector<uint64_t> founders(config_.cluster_nodes.size(), node_->incarnation);
  std::vector<uint64_t> proposals;
  for (const Answer& answer : answers) {
    const std::string obstacle = Obstacle(answer, now);
    const NodeAddress* const seed = FindSeed(config_, answer.from);
    if (!obstacle.empty()) {
      obstacles += "; " + obstacle;
    } else if (const auto empty = ReadEmpty(answer); empty && seed != nullptr) {
      founders[static_cast<size_t>(seed - config_.cluster_nodes.data())] = empty->incarnation;
      proposals.push_back(empty->proposed_cluster);
    }
  }
  waits_for_ = "waiting to bootstrap until all nodes are known to be empty" + obstacles;
  const std::optional<Micros> since = std::exchange(contradicted_since_, std::nullopt);
  if (!obstacles.empty() || (HasOneSeed() && now - opened_at_ < kListenForCallsUs))
    return Status::Ok();

  const uint64_t cluster = ClusterOfFounders(config_, founders);
  const auto agrees = [cluster](uint64_t proposed) { return proposed == cluster; };
  const auto may_agree = [&](uint64_t proposed) { return proposed == 0 || agrees(proposed); };
  const bool possible = std::ranges::all_of(proposals, may_agree);
  if (node_->founders.empty()) {
    return possible ? Save({.incarnation = node_->incarnation, .founders = founders})
                    : Status::Ok();
  }
  if (agrees(ProposedCluster()) && possible) {
    if (std::ranges::all_of(proposals, agrees)) BecomeFounder();
    return Status::Ok();
  }
  waits_for_ = "waiting to bootstrap: the seeds have different cluster-nodes, or one was replaced";
  if (now - since.value_or(now) >= kWithdrawAfterUs) return Save({random_() | 1});
  contradicted_since_ = since.value_or(now);
  return Status::Ok();
}

Status AutoId::Adopt() {
  config_.cluster_id = identity_->cluster_id;
  config_.node_id = config_.node_address->id = identity_->node;
  return former_ ? disk::EraseNodeData(files_) : Status::Ok();
}

Status AutoId::Finish(Booted& booted) {
  if (!node_) return Status::Ok();
  raft::Restart& restart = booted.restart;
  if (ProposedCluster() == identity_->cluster_id && !restart.has_entries()) {
    raft::Save save;
    save.hard_state = restart.hard_state = {Term(1), NodeId()};
    save.entries = restart.entries = {{Term(1), Index(1), raft::EntryType::kConfig,
                                       Payload(FirstEntry(config_, node_->founders))}};
    if (Status status = booted.wal->Append({&save, 1}); !status.ok()) return status;
    if (Status status = booted.wal->Sync(); !status.ok()) return status;
  }
  return disk::RemoveNewNode(files_);
}

}  // namespace kvorum::server
