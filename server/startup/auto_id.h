// SPDX-License-Identifier: Apache-2.0
//
// How a node with `node-id auto` gets its id (docs/decisions/0026-automatic-node-ids.md). It sends
// RAFT JOIN to the seeds, the addresses of cluster-nodes, in rounds.
//
// - A running node answers with the id, or the leader takes one step towards it. After any answer
//   of a running node, this directory never bootstraps.
// - If all seeds are empty, each proposes to bootstrap with the incarnations that it has heard. A
//   seed bootstraps when all have made the same proposal. An incarnation makes one proposal in its
//   life, so it belongs to one cluster at most. A seed whose proposal fails draws a new one.
// - Only the first shard bootstraps. A seed of a later one also asks the seeds of shard-parent
//   (server/commands/join.cc).
#pragma once

#include <cstdint>
#include <functional>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "base/time.h"
#include "disk/identity.h"
#include "disk/new_node.h"
#include "server/config/config.h"
#include "server/startup/boot.h"
#include "server/startup/phase.h"

namespace kvorum::server {

// The beginnings of two errors of RAFT JOIN.
inline constexpr std::string_view kJoinAtLeader = "TRYAGAIN ask the leader at ";
inline constexpr std::string_view kJoinNeverMet = "ERR this node has never met ";

// Longer than the 30 seconds for which the DNS of Kubernetes caches a missing name.
inline constexpr Micros kAbsentAfterUs = 45'000'000;

class AutoId final : public Phase {
 public:
  // `files` begins at the data directory, whose lock the caller holds.
  AutoId(disk::Files& files, Config& config, std::function<uint64_t()> random)
      : files_(files), config_(config), random_(std::move(random)) {}

  Status Open(Micros now);
  [[nodiscard]] bool done() const override { return identity_.has_value(); }
  [[nodiscard]] QuestionRound Next() const override;
  Status Hear(const RoundResult& result) override;

  // ---- when done ------------------------------------------------------------------------------
  // Puts the ids into the configuration, and deletes the data of a former id.
  Status Adopt();
  [[nodiscard]] uint64_t incarnation() const { return identity_->incarnation; }
  // The node that has told the new id. Nothing: the directory had it already, or has bootstrapped.
  [[nodiscard]] const std::optional<NodeAddress>& admitted_by() const { return admitted_by_; }
  // Call it after Boot. A founder writes the first members into its log.
  Status Finish(Booted& booted);

 private:
  [[nodiscard]] std::vector<NodeAddress> Addressees() const;
  [[nodiscard]] std::vector<std::string> Request() const;
  [[nodiscard]] std::string OwnReply() const;
  [[nodiscard]] bool HasOneSeed() const { return config_.cluster_nodes.size() == 1; }
  [[nodiscard]] bool IsOfFirstShard() const { return config_.shard_number == 1; }
  [[nodiscard]] bool IsSeed() const;
  [[nodiscard]] bool MayBootstrap() const;
  [[nodiscard]] uint64_t ProposedCluster() const;
  Status Save(const disk::NewNode& node);
  void HearCluster(const Answer& answer);
  [[nodiscard]] std::string Obstacle(const Answer& answer, Micros now) const;
  void BecomeFounder();
  Status TryBootstrap(std::span<const Answer> answers, Micros now);

  disk::Files& files_;
  Config& config_;
  std::function<uint64_t()> random_;
  std::optional<disk::NewNode> node_;       // as on the disk
  std::optional<disk::Identity> identity_;  // the result
  std::optional<disk::Identity> former_;    // of data that is still in the directory
  bool needs_witness_ = false;              // no node has said yet that it has met `former_`
  std::optional<NodeAddress> leader_;
  std::optional<NodeAddress> caller_;
  std::optional<NodeAddress> admitted_by_;
  NodeId dialled_as_;
  Micros opened_at_ = 0;
  Micros delay_us_ = 0;  // before the next round
  std::optional<Micros> contradicted_since_;
  std::string waits_for_ = "waiting for the nodes of cluster-nodes";
};

// Makes the next start of this removed node ask for a new id.
Status NoteRemoval(disk::Files& files, const raft::Core& core, uint64_t random);

// Refuses a directory whose log has another member at this node's address.
Status CheckOwnAddress(const Config& config, const raft::Configuration& members);

}  // namespace kvorum::server
