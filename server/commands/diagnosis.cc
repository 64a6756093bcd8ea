// SPDX-License-Identifier: Apache-2.0
#include "server/commands/diagnosis.h"

#include <algorithm>
#include <utility>

#include "base/time_text.h"
#include "server/commands/shards.h"
#include "server/config/cluster_nodes.h"
#include "server/node/audit/audit_log.h"
#include "server/node/capacity/room.h"
#include "server/node/cluster/auto_members.h"
#include "server/node/cluster/consistency_watch.h"
#include "server/node/cluster/feature_teller.h"
#include "server/node/cluster/liveness.h"
#include "server/node/cluster/rival_watch.h"
#include "server/node/session/statistics.h"
#include "server/node/topology/rejoin.h"
#include "server/node/topology/shard_gossip.h"
#include "store/search/status.h"

namespace kvorum::server {
namespace {

using Findings = std::vector<Diagnosis::Finding>;

void CheckReadiness(const Node& node, Findings& found) {
  const replica::Member& member = node.member();
  const raft::Core& core = member.core();
  const bool reaches_leader =
      core.IsLeader() ? member.Serves()
                      : core.leader() != NodeId() && node.wire().IsConnected(core.leader());
  if (const std::string_view error = node.neighbours().Retired(); !error.empty()) {
    found.push_back({Problem::kRetired, std::string(error.substr(error.find(' ') + 1))});
  } else if (std::string why = node.feature().ConversionObstacle(); !why.empty()) {
    found.push_back({Problem::kUpgradeNeeded, std::move(why)});
  } else if (!reaches_leader || member.unheard()) {
    found.push_back({Problem::kNoLeader, ""});
  } else if (!node.caught_up()) {
    std::string detail = member.takes_snapshot() ? "snapshot transfer" : "";
    if (member.lag().is_severe())
      detail.append(detail.empty() ? "" : ", ")
          .append("waiting for ")
          .append(NameOf(member.lag().cause()));
    found.push_back({Problem::kCatchingUp, detail});
  } else if (raft::Configuration::Has(core.configuration().joining, core.id()) ||
             node.auto_members().WantsVote()) {
    found.push_back({Problem::kJoining, ""});
  } else if (node.IsWarmingUp() && !core.IsLeader()) {
    // A rolling restart must not stop the members that still know them.
    found.push_back({Problem::kCatchingUp, "copying the ages of keys"});
  } else if (!core.IsLeader() && store::search::SummaryOf(node.machine().search()).is_starting) {
    // Otherwise it could restart every node before any index is built.
    found.push_back({Problem::kCatchingUp, "building search indexes"});
  }
  if (member.lag().is_severe())
    found.push_back({Problem::kBehind, std::string(NameOf(member.lag().cause()))});
  if (node.machine().import().hides_data()) found.push_back({Problem::kImporting, ""});
  if (core.configuration().group.Waits())
    found.push_back({Problem::kRejoining, node.rejoin().Obstacle()});
}

// Only the leader knows whether a volatile policy has keys left to evict, and tells the followers.
void CheckLimits(const Node& node, Findings& found) {
  const Room& room = node.room();
  const bool leads = node.member().core().IsLeader();
  const bool is_full = leads ? room.OutOfMemory() : node.machine().short_of_memory();
  if (is_full || room.IsAtCeiling()) {
    std::string detail = is_full ? "maxmemory" : "maxmemory-hard";
    detail += " is reached, and writes get OOM";
    if (const NodeId id = room.ShortNode(); id != NodeId())
      detail += " (node " + std::to_string(id.value()) + " is short of memory)";
    found.push_back({Problem::kOutOfMemory, std::move(detail)});
  }
  if (room.disk_full()) found.push_back({Problem::kDiskFull, leads ? "writes get MISCONF" : ""});
  if (node.stats().count().connections.Get() >= node.config().maxclients) {
    found.push_back({Problem::kClientsFull, ""});
  }
  const Micros refused_at = node.stats().no_room_at();
  if (refused_at != 0 && node.now().boot_us - refused_at < kRefusalShownUs) {
    found.push_back({Problem::kRefusingWrites, ""});
  }
  if (room.RefusesData() && !room.disk_full()) {
    std::string detail;
    for (const NodeId id : node.member().space().FullVoters())
      detail += (detail.empty() ? "disk full at node " : ", node ") + std::to_string(id.value());
    found.push_back({Problem::kShardFull, std::move(detail)});
  }
}

void CheckOthers(const Node& node, Findings& found) {
  for (const NodeId id : node.member().core().configuration().Members()) {
    const std::string name = "node " + std::to_string(id.value());
    if (!IsUp(node, id)) {
      found.push_back({Problem::kMemberDown, name});
    } else if (SendsSnapshotTo(node, id) ||
               (id != node.config().node_id && node.liveness().Lags(id)) ||
               LagOf(node, id).value_or(0) > kMostLagEntries) {
      found.push_back({Problem::kMemberLagging, name});
    }
  }
  SlotSet unowned;
  for (const Shard& shard : ShardsOf(node, /*tls=*/false)) {
    unowned = unowned.Minus(shard.slots);
    if (shard.own) continue;
    const std::string name =
        shard.slots.empty() ? "it has no slots" : "slots " + shard.slots.Text();
    if (!shard.up) found.push_back({Problem::kShardDown, name});
    if (!node.gossip().DifferencesOf(shard.branch).empty()) {
      found.push_back({Problem::kShardsDiffer, name});
    }
  }
  if (!unowned.empty() && node.caught_up() && !node.member().core().configuration().group.Waits())
    found.push_back({Problem::kSlotsUnowned, "slots " + unowned.Text()});
  for (const Rival& rival : node.rivals().all())
    found.push_back({Problem::kTwoClusters, AddressText(rival.node.address)});
  if (node.watch().stats().divergences.Get() != 0) found.push_back({Problem::kDiverged, ""});
}

void CheckCertificates(const Node& node, Findings& found) {
  const TlsFacts tls = node.host().TlsInForce();
  const int64_t now_s = node.now().wall_ms / 1000;
  const auto has_expired = [now_s](const CertificateFacts& one) {
    return !one.serial.empty() && one.expires_s < now_s;
  };
  // Other peer links accept any certificate.
  const bool verifies = node.config().peer_tls == PeerTls::kVerify;
  if ((has_expired(tls.own) && (node.config().UsesTls() || verifies)) ||
      (has_expired(tls.client) && verifies))
    found.push_back({Problem::kCertificateExpired, "this node's certificate has expired"});
  std::string due;
  for (const RenewalNotice* one : {&tls.own.renewal, &tls.client.renewal, &tls.authority.renewal}) {
    if (one->due_s > now_s) continue;
    due += (due.empty() ? "" : ", ") + one->file + " at " + TimeText(one->expires_s * 1000);
  }
  if (!due.empty()) found.push_back({Problem::kCertificateExpires, due});
}

void CheckServices(const Node& node, Findings& found) {
  if (!node.machine().import().trouble.empty()) found.push_back({Problem::kImportFailed, ""});
  if (node.archive() != nullptr && !node.archive()->facts().trouble.empty()) {
    found.push_back({Problem::kArchiveFails, ""});
  }
  if (node.audit().IsFailing()) found.push_back({Problem::kAuditFails, ""});
  if (node.machine().holds_expiry()) found.push_back({Problem::kExpiryHeld, ""});
}

}  // namespace

std::string Diagnosis::Finding::Text() const {
  return std::string(RowOf(problem).text) + (detail.empty() ? "" : ": " + detail);
}

bool Diagnosis::Has(Problem problem) const {
  return std::ranges::count(findings, problem, &Finding::problem) > 0;
}

Diagnosis Diagnose(const Node& node) {
  Findings found;
  CheckReadiness(node, found);
  CheckLimits(node, found);
  CheckOthers(node, found);
  CheckCertificates(node, found);
  CheckServices(node, found);
  std::ranges::stable_sort(found, {}, &Diagnosis::Finding::problem);
  return {std::move(found)};
}

bool IsUp(const Node& node, NodeId member) {
  return member == node.config().node_id ||
         (node.wire().IsConnected(member) && !node.liveness().IsSilent(member));
}

// A new leader starts with a match index of 0 for all members.
std::optional<uint64_t> LagOf(const Node& node, NodeId member) {
  const raft::Core& core = node.member().core();
  const raft::Progress* const progress = core.ProgressOf(member);
  if (progress == nullptr || progress->match() == Index()) return std::nullopt;
  return core.log().last_index() - std::min(core.log().last_index(), progress->match());
}

bool SendsSnapshotTo(const Node& node, NodeId member) {
  const raft::Progress* const progress = node.member().core().ProgressOf(member);
  return progress != nullptr && progress->state() == raft::Progress::State::kSnapshot;
}

}  // namespace kvorum::server
