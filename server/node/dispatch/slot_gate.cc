// SPDX-License-Identifier: Apache-2.0
#include "server/node/dispatch/slot_gate.h"

#include <algorithm>

#include "server/node/cluster/neighbours.h"
#include "server/node/cross_shard/fences.h"
#include "server/node/cross_shard/lane_plans.h"
#include "server/node/cross_shard/relay.h"
#include "server/node/cross_shard/relay_host.h"
#include "server/node/cross_shard/shard_broadcast.h"
#include "server/node/dispatch/router.h"
#include "server/node/execute/blocked_clients.h"
#include "server/node/forward/guests.h"
#include "server/node/session/split_risks.h"
#include "server/node/topology/shard_map_cache.h"
#include "store/command/opcode.h"
#include "store/entry/exec.h"

namespace kvorum::server {
namespace {

constexpr std::string_view kErrWholeDatabase =
    "ERR this cluster has several groups, and the command would cover only one: send it to the "
    "cluster port of each group";
constexpr std::string_view kOrSplitCommands = ", or set proxy-split-commands yes";
constexpr std::string_view kErrShardChannel =
    "ERR this shard channel belongs to another group: subscribe with a cluster client";

}  // namespace

bool SlotGate::RefusesSeveral(Session& session, uint64_t sequence) {
  const bool counted = std::exchange(session.across.counted, sequence) == sequence;
  if (!counted && IsOwnClient(session.source)) stats_.count().several_slots.Add();
  return IsStrict();
}

bool SlotGate::IsStrict() const {
  return around_.config().strict_slots || around_.member().core().configuration().group.epoch != 0;
}

void SlotGate::NoticeScripts() {
  const uint64_t count = around_.machine().stats().undeclared_slots.Get();
  // Other nodes may be replaying old entries.
  if (std::exchange(undeclared_seen_, count) != count && around_.member().Serves())
    risks_.Note(SplitRisks::Kind::kSeveralSlots, SplitRisks::kUndeclaredKeys, nullptr);
}

void SlotGate::NoteRisks(Session& session, const Request& request, const store::CommandRow& row,
                         bool queued) {
  const bool whole = row.Has(store::kFlagWholeDatabase);
  const bool on_proxy_port = session.kind == PortKind::kProxy;
  // A transaction for another shard cannot hold a command that the client's node executes.
  const bool breaks = row.Has(store::kFlagOneGroup) ||
                      (on_proxy_port && whole && (queued || row.route == store::Route::kWrite)) ||
                      (on_proxy_port && queued && row.route == store::Route::kLocal);
  if (!breaks || !IsOwnClient(session.source) || around_.HasGroups() ||
      std::exchange(session.across.counted, request.sequence) == request.sequence)
    return;
  using Kind = SplitRisks::Kind;
  const Kind kind = !whole   ? Kind::kOneShardOnly
                    : queued ? Kind::kWholeInTransaction
                             : Kind::kFlush;
  risks_.Note(kind, row.name, &session);
}

bool SlotGate::HasPlace() const {
  return !around_.member().core().configuration().group.Waits() && !groups_.IsSuperseded();
}

// Nothing: the request runs whole, because the cluster has one shard.
std::optional<SlotGate::Place> SlotGate::PlaceOfSeveral(Session& session, const Request& request,
                                                        const store::CommandRow& row, bool queued) {
  const Config& config = around_.config();
  const bool is_exec = &row == &store::ExecRow();
  const bool splits = session.IsStandalone() &&
                      (is_exec ? IsSplittableTransaction(request.argv) : SplitsBySlot(row));
  const bool in_transaction = queued || is_exec;
  // A follower reports its clients itself.
  const bool is_risk =
      IsOwnClient(session.source) || around_.machine().feature_level() < store::kSplitRisksLevel;
  if (is_risk && !IsStrict()) {
    using Kind = SplitRisks::Kind;
    const Kind split = in_transaction ? Kind::kSplittableTransaction : Kind::kSplittableCommand;
    risks_.Note(splits ? split : Kind::kSeveralSlots, row.name, &session);
  }
  if (splits && (in_transaction ? config.proxy_split_transactions : config.proxy_split_commands))
    return IsStrict() && !queued ? std::optional(Place{Place::Kind::kSplit}) : std::nullopt;
  if (!RefusesSeveral(session, request.sequence)) return std::nullopt;
  return Place{.kind = Place::Kind::kRefused,
               .error = splits ? CrossSlotError(in_transaction) : std::string(store::kCrossSlot)};
}

std::string SlotGate::CrossSlotError(bool in_transaction) {
  return std::string(store::kCrossSlot) + ": use a hash tag, or set proxy-split-" +
         (in_transaction ? "transactions" : "commands") + " yes";
}

// For a session of the proxy port that is no part of a command for all shards.
SlotGate::Place SlotGate::PlaceOfDatabase(const Session& session, const store::CommandRow& row,
                                          bool alone) const {
  Place refused{.kind = Place::Kind::kRefused, .error = std::string(kErrWholeDatabase)};
  if (!alone || !IsOwnClient(session.source)) return refused;
  bool is_known = around_.member().KnowsFeatureLevel();
  if (is_known && around_.machine().feature_level() < store::kFencedRelayLevel) return refused;
  size_t slots = 0;
  for (const auto& [branch, record] : groups_.records()) {
    slots += record.slots.size();
    if (branch == groups_.branch()) continue;
    const std::optional<store::FeatureLevel> level = groups_.LeadershipOf(branch).level;
    if (level && *level < store::kFencedRelayLevel) return refused;
    is_known &= level.has_value();
  }
  if (row.route == store::Route::kWrite && !around_.config().proxy_split_commands) {
    refused.error += kOrSplitCommands;
    return refused;
  }
  bool is_whole = slots == store::kSlots;
  for (uint16_t slot = 0; is_whole && slot <= kLastHashSlot; ++slot)
    is_whole = groups_.OwnerOf(slot) != nullptr;
  return {is_known && is_whole ? Place::Kind::kAllShards : Place::Kind::kClosed};
}

// A lane takes an extra turn, so a single request goes without.
bool SlotGate::GoesInLane(const Session& session, const store::CommandRow& row) const {
  return around_.config().proxy_parallel_pipelines && session.IsStandalone() &&
         row.route != store::Route::kLocal && row.timeout == store::Timeout::kNone &&
         session.tracking == nullptr &&
         (session.Owed() ? Lanes::IsUsedBy(session) : session.HasWork());
}

SlotGate::Place SlotGate::PlaceOf(Session& session, const Request& request,
                                  const store::CommandRow& row, bool queued) {
  const bool of_node =
      row.route == store::Route::kLocal && (!row.TakesKeys() || row.Has(store::kFlagAnySlot));
  if (of_node || !session.authenticated || session.kind == PortKind::kSentinel) return {};
  NoteRisks(session, request, row, queued);
  store::SlotUse use;
  use.Add(row, request.argv);
  if (use.several) {
    if (std::optional<Place> place = PlaceOfSeveral(session, request, row, queued)) return *place;
  }
  // A restored shard merges the users of the others before it serves.
  if (!HasPlace() && ServesClient(session.source) && row.opcode != store::Opcode::kMergeShared)
    return {Place::Kind::kClosed};
  if (!around_.HasGroups() || !neighbours_.Retired().empty()) return {};

  const raft::Group& logged = around_.member().core().configuration().group;
  const store::GroupState& applied = around_.machine().group();
  // Both groups inherit the state at the cut. A FLUSHALL behind it would miss one of them.
  const bool divides = around_.IsSplitting();
  const bool for_both = use.several || use.keyless_write || use.whole_database;
  if ((divides && for_both) || logged.IsFounder(around_.config().node_id))
    return {Place::Kind::kClosed};
  const bool alone = !queued && request.form == store::kNoOpcode;
  const bool is_part = session.across.only || session.remote.IsFenced();
  if (use.whole_database && session.kind == PortKind::kProxy && !is_part)
    return PlaceOfDatabase(session, row, alone);
  if (session.across.only && *session.across.only != groups_.branch())
    return {Place::Kind::kOther, &groups_.records().at(*session.across.only)};
  if (!use.slot) {
    const bool everywhere = alone && session.IsStandalone() && AsksForScripts(row);
    return {everywhere ? Place::Kind::kAllShards : Place::Kind::kHere};
  }
  if (alone && GoesInLane(session, row)) return {.kind = Place::Kind::kLane, .slot = *use.slot};
  if (logged.Serves(*use.slot) && applied.Serves(*use.slot)) return {};
  return logged.Serves(*use.slot) ? Place{Place::Kind::kClosed} : PlaceOf(session, *use.slot);
}

// This group does not serve the slot.
SlotGate::Place SlotGate::PlaceOf(const Session& session, uint16_t slot) const {
  const store::GroupRecord* const owner = groups_.OwnerOf(slot);
  if (owner == nullptr || owner->branch == groups_.branch()) return {Place::Kind::kClosed};
  if (session.kind != PortKind::kCluster) return {Place::Kind::kOther, owner};
  const NodeId master = groups_.MasterOf(*owner);
  const Address address = neighbours_.AddressOf(master, session.tls);
  if (address.host.empty() || master == around_.config().node_id) return {Place::Kind::kClosed};
  return {Place::Kind::kOther, owner, Router::Moved(slot, address)};
}

std::optional<std::string> SlotGate::Queue(Session& session, const Request& request,
                                           const store::CommandRow& row) {
  Place place = PlaceOf(session, request, row, /*queued=*/true);
  if (place.kind == Place::Kind::kHere || place.kind == Place::Kind::kClosed) return std::nullopt;
  if (place.error.empty() && row.route == store::Route::kLocal)
    return "ERR this command cannot be part of a transaction in another group";
  return std::move(place.error);
}

// A follower that does not know of the split may have let this write pass reads whose slot is
// closed by the time that the write is applied.
bool SlotGate::MissesSplit(const Session& session, const store::CommandRow& row) {
  NoticeSplit();
  return row.route == store::Route::kWrite && session.remote.forwarded().acknowledged < split_at_;
}

// A split may be over before the slowest follower has heard of it.
void SlotGate::NoticeSplit() {
  has_place_ = HasPlace();
  const Micros now = around_.now().boot_us;
  if (around_.IsSplitting()) {
    split_at_ = around_.member().core().configuration_index();
    split_until_ = now + Micros{around_.config().indoubt_timeout_ms} * 1000;
  } else if (now >= split_until_) {
    split_at_ = Index();
  } else {
    split_at_ = std::min(split_at_, around_.member().core().configuration_index());  // if truncated
  }
}

std::optional<Verdict> SlotGate::Decide(Session& session, const Request& request,
                                        const store::CommandRow& row) {
  const Place place = PlaceOf(session, request, row, /*queued=*/false);
  const bool unserved = place.kind == Place::Kind::kClosed || place.kind == Place::Kind::kOther;
  const Index floor = row.route == store::Route::kWrite ? ways_.fences.Refuses(session) : Index();
  const bool refused = session.remote.MustReturn() || floor != Index();
  // The client's own node waits or relays, because only that node outlives this leader.
  if (IsBoundToTerm(session.source) && (unserved || refused || MissesSplit(session, row))) {
    ways_.guests.SendBack(session, request.sequence, floor);
    return Verdict::kDone;
  }
  if (session.remote.IsFenced() && (refused || place.kind == Place::Kind::kOther))
    return HandBack(session, request, floor);
  if (place.kind == Place::Kind::kClosed) return Wait(session, request, {ParkCause::Kind::kSlot});
  const bool relayed = place.kind == Place::Kind::kOther && place.error.empty();
  const std::optional<NodeId> host = relayed ? ways_.relay.HostFor(*place.other) : std::nullopt;
  if (relayed && !host)
    return Wait(session, request, {ParkCause::Kind::kShard, place.other->branch});
  const bool for_all = (host || place.kind == Place::Kind::kHere) && !groups_.records().empty() &&
                       session.authenticated && ways_.broadcast.IsFor(session, request, row);
  if (for_all) return ways_.broadcast.Run(session, request, row, host.has_value());
  if (host) return RelayTo(*host, session, request, row);
  if (place.kind == Place::Kind::kRefused) return router_.Refuse(session, request, place.error);
  if (place.kind == Place::Kind::kOther) return Redirect(session, request, place.error);
  if (place.kind != Place::Kind::kHere) return Spread(session, request, row, place);
  return std::nullopt;
}

// The origin sends the command again at once. So this node first applies the entry that has caused
// the refusal, which gives it a valid token.
Verdict SlotGate::HandBack(Session& session, const Request& request, Index floor) {
  if (session.Owed()) return sessions_.Stalled(session, Stall::kOrder);
  if (ways_.carrier.LacksSlots() || around_.machine().applied() < floor)
    return router_.AwaitEntry(session, request);
  ways_.relay_host.HandBack(session);
  return Verdict::kDone;
}

Verdict SlotGate::Spread(Session& session, const Request& request, const store::CommandRow& row,
                         const Place& place) {
  const bool by_shard = place.kind == Place::Kind::kAllShards;
  if (!ways_.lanes.Admits(session, by_shard)) return sessions_.Stalled(session, Stall::kOrder);
  if (place.kind == Place::Kind::kLane) {
    ways_.lanes.Take(session, request, row, PlanInSlot(groups_, place.slot, request.argv));
    return Verdict::kDone;
  }
  std::string error;
  resp::Reply reply(&error, request.protocol);
  if (row.check != nullptr && !row.check(request.argv, around_.machine().feature_level(), reply))
    return router_.Deliver(session, request, error);
  const uint64_t seed = static_cast<uint64_t>(around_.now().boot_us) + (request.sequence << 32);
  ways_.lanes.Take(session, request, row,
                   by_shard ? PlanByShard(groups_, row, request.argv, seed)
                            : PlanBySlot(groups_, row, request.argv));
  return Verdict::kDone;
}

void SlotGate::StopParkTimers() {
  sessions_.park_timers().StopIf([this](ParkCause cause) {
    if (cause.kind == ParkCause::Kind::kSlot) return HasPlace() && !around_.IsSplitting();
    if (cause.kind != ParkCause::Kind::kShard) return router_.HasEnded(cause.kind);
    const auto shard = groups_.records().find(cause.shard);
    return shard == groups_.records().end() || ways_.relay.HostFor(shard->second).has_value();
  });
}

Verdict SlotGate::Wait(Session& session, const Request& request, ParkCause cause) {
  const Verdict verdict = router_.Park(session, request, cause);
  blocked_.Routed(session, verdict);
  return verdict;
}

Verdict SlotGate::Redirect(Session& session, const Request& request, std::string_view moved) {
  const Verdict verdict = router_.Refuse(session, request, moved);
  if (verdict == Verdict::kDone) stats_.count().redirected.Add();
  return verdict;
}

Verdict SlotGate::RelayTo(NodeId host, Session& session, const Request& request,
                          const store::CommandRow& row) {
  if (row.Has(store::kFlagWhileSubscribed))
    return router_.Refuse(session, request, kErrShardChannel);
  if (session.blocked == nullptr) return ways_.relay.Take(session, request, row, host);
  // Its keys were watched here, and may have changed there.
  if (session.blocked->exec && !session.watched.empty()) {
    std::string aborted;
    resp::Reply(&aborted, request.protocol).NullArray();
    return router_.Deliver(session, request, aborted);
  }
  blocked_.DecideAnew(session);
  return Verdict::kDone;
}

}  // namespace kvorum::server
