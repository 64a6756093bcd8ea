// SPDX-License-Identifier: Apache-2.0
//
// Where this node may connect to other nodes (docs/decisions/0031-copies-and-moves.md).
//
// The Raft log records addresses, and a copy of the data has them too. So a node uses the addresses
// of a Raft configuration only if it knows one of them from elsewhere: its own, one in its
// directives, or that of a node which it has found through these or which has called it. Otherwise
// the configuration is *foreign*, and the node looks for the members at its configured addresses.
// A leader replaces all foreign addresses in one entry (server/node/cluster/own_address.h), so no
// configuration mixes the addresses of an original and its copy.
//
// Other shards record their addresses in their own time. So a node that has moved keeps their
// former addresses in a file, and does not use these.
#pragma once

#include <map>
#include <optional>
#include <set>
#include <utility>
#include <vector>

#include "server/node/cluster/move_check.h"
#include "server/node/cluster/peer_survey.h"
#include "server/node/topology/shard_map_cache.h"
#include "server/startup/address_files.h"

namespace kvorum::server {

inline constexpr std::string_view kErrAddressesNotRecorded =
    "TRYAGAIN this cluster was restored, moved or copied, and not all new addresses are recorded";

// The node's thread.
class AddressBook {
 public:
  AddressBook(Surroundings& around, const ShardMapCache& groups, PeerSurvey& survey);

  // Call it once, when the Raft member exists.
  void Start();
  // Call it once a turn, when the entries are applied.
  void Tend();
  void OnReport(const NodeReport& report);
  // This node has accepted a link from `caller`.
  void CalledBy(const NodeAddress& caller);

  // From cluster-nodes, or else as in Locate.
  [[nodiscard]] std::optional<NodeAddress> PlaceOf(NodeId id) const;
  // From the log if that may be used, or else from other nodes.
  [[nodiscard]] std::optional<NodeAddress> Locate(NodeId id) const;
  // The members that were found through configured addresses.
  [[nodiscard]] const std::map<NodeId, NodeAddress>& found() const { return found_; }
  // With node-id auto: the other configured addresses at which no member is connected.
  [[nodiscard]] std::vector<NodeAddress> FreeAutoAddresses() const;
  // Whether this address of another shard's node, which comes from the data, may be used.
  [[nodiscard]] bool MayUse(const NodeAddress& address) const;

  // Of the newest configuration.
  [[nodiscard]] bool is_foreign() const { return is_foreign_; }
  // The former addresses are known and stored, so the log may forget that this node has moved.
  [[nodiscard]] bool MayRecordMove() const { return !check_ && is_stored_; }
  // A new member would take foreign addresses in the log for current ones, or miss this node's.
  [[nodiscard]] bool MisleadsNewMembers() const;
  // Grows when an address may have changed.
  [[nodiscard]] uint64_t version() const { return version_; }

 private:
  [[nodiscard]] const raft::Configuration& members() const {
    return around_.member().core().configuration();
  }
  [[nodiscard]] bool IsConfigured(const NodeAddress& address) const;
  [[nodiscard]] bool IsKnown(const NodeAddress& address) const;
  [[nodiscard]] bool IsFormer(const NodeAddress& address) const;
  [[nodiscard]] bool Trusts(const raft::Configuration& configuration) const;
  // False: a moved node may rely on the log to find its cluster.
  [[nodiscard]] bool NamesItsCluster() const;
  [[nodiscard]] std::vector<NotedNode> NotedJoin() const;
  [[nodiscard]] std::vector<NodeAddress> AddressesOfOtherShards() const;
  void Note(std::map<NodeId, NodeAddress>& addresses, const NodeAddress& address);
  void NoteFormer(const std::vector<NodeAddress>& addresses);
  void Refresh();
  void FindWrongLines();
  void TendCheck();
  void Search();
  void ReportMove(bool is_copy);

  Surroundings& around_;
  const ShardMapCache& groups_;
  PeerSurvey& survey_;
  std::optional<NodeAddress> join_;
  std::map<NodeId, NodeAddress> recorded_;  // in all trusted configurations since the start
  std::map<NodeId, NodeAddress> found_;
  std::map<NodeId, NodeAddress> callers_;
  std::set<NodeId> wrong_lines_;  // with node-id auto: these ids are not at their seed's address

  bool is_foreign_ = false;
  bool state_is_foreign_ = false;  // the same for the applied configuration
  bool has_moved_ = false;         // from a start with foreign addresses until others are applied
  bool trusts_all_ = false;        // the check has found that only this node has moved
  std::optional<MoveCheck> check_;
  std::vector<NotedNode> former_;
  AddressFile file_;
  AddressFile join_file_;
  bool is_stored_ = true;

  std::optional<std::pair<Index, uint64_t>> refreshed_for_;
  raft::Configuration applied_members_;  // at the last refresh
  Index compared_at_;
  uint64_t version_ = 0;
  Micros search_at_ = 0;
};

}  // namespace kvorum::server
