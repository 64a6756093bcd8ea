// SPDX-License-Identifier: Apache-2.0
#include "server/node/dispatch/slot_gate.h"

#include <algorithm>

#include "server/node/cluster/group_map.h"
#include "server/node/cluster/neighbours.h"
#include "server/node/dispatch/router.h"
#include "server/node/execute/blocked_clients.h"
#include "server/node/forward/every_group.h"
#include "server/node/forward/guests.h"
#include "server/node/forward/relay.h"
#include "store/entry/exec.h"

namespace kvorum::server {
namespace {

constexpr std::string_view kErrWholeDatabase =
    "ERR this cluster has several groups, and the command would cover only one: send it to the "
    "cluster port of each group";
constexpr std::string_view kErrShardChannel =
    "ERR this shard channel belongs to another group: subscribe with a cluster client";

}  // namespace

bool SlotGate::RefusesSeveral(Session& session, uint64_t sequence) {
  const bool counted = std::exchange(session.across.counted, sequence) == sequence;
  if (!counted && IsOwnClient(session.source)) stats_.count().several_slots.Add();
  if (around_.config().strict_slots || around_.member().core().configuration().group.epoch != 0)
    return true;
  several_at_ = around_.now().boot_us;
  return false;
}

void SlotGate::NoticeScripts() {
  const uint64_t count = around_.machine().stats().undeclared_slots.Get();
  if (std::exchange(undeclared_seen_, count) != count) several_at_ = around_.now().boot_us;
}

bool SlotGate::HasPlace() const {
  return !around_.member().core().configuration().group.Waits() && !groups_.IsSuperseded();
}

SlotGate::Place SlotGate::PlaceOf(Session& session, const Request& request,
                                  const store::CommandRow& row) {
  const bool of_node =
      row.route == store::Route::kLocal && (!row.TakesKeys() || row.Has(store::kFlagAnySlot));
  if (of_node || !session.authenticated || session.kind == PortKind::kSentinel) return {};
  store::SlotUse use;
  use.Add(row, request.argv);
  if (use.several && RefusesSeveral(session, request.sequence))
    return {.kind = Place::Kind::kRefused, .error = std::string(store::kCrossSlot)};
  if (!HasPlace() && ServesClient(session.source)) return {Place::Kind::kClosed};
  if (!around_.HasGroups() || !neighbours_.Retired().empty()) return {};

  const raft::Group& logged = around_.member().core().configuration().group;
  const store::GroupState& applied = around_.machine().group();
  // Both groups inherit the state at the cut. A FLUSHALL behind it would miss one of them.
  const bool divides = around_.IsSplitting();
  const bool for_both = use.several || use.keyless_write || use.whole_database;
  if ((divides && for_both) || logged.IsFounder(around_.config().node_id))
    return {Place::Kind::kClosed};
  if (use.whole_database && session.kind == PortKind::kProxy)
    return {.kind = Place::Kind::kRefused, .error = std::string(kErrWholeDatabase)};
  if (session.across.only && *session.across.only != groups_.branch())
    return {Place::Kind::kOther, &groups_.records().at(*session.across.only)};
  if (!use.slot || (logged.Serves(*use.slot) && applied.Serves(*use.slot))) return {};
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
  Place place = PlaceOf(session, request, row);
  if (place.kind == Place::Kind::kHere || place.kind == Place::Kind::kClosed) return std::nullopt;
  if (place.error.empty() && row.route == store::Route::kLocal)
    return "ERR this command cannot be part of a transaction in another group";
  return std::move(place.error);
}

// A follower that does not know of the split may have let this write pass reads whose slot is
// closed by the time that the write is applied.
bool SlotGate::MissesSplit(const Session& session, const store::CommandRow& row) {
  NoticeSplit();
  return row.route == store::Route::kWrite && session.remote.acknowledged < split_at_;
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
  const Place place = PlaceOf(session, request, row);
  const bool unserved = place.kind == Place::Kind::kClosed || place.kind == Place::Kind::kOther;
  // The client's own node waits or relays, because only that node outlives this leader.
  if (IsBoundToTerm(session.source) &&
      (unserved || session.remote.sent_back || MissesSplit(session, row))) {
    guests_.SendBack(session, request.sequence);
    return Verdict::kDone;
  }
  if (place.kind == Place::Kind::kClosed) return Wait(session, request);
  const bool relayed = place.kind == Place::Kind::kOther && place.error.empty();
  const NodeId host = relayed ? groups_.HostIn(*place.other) : NodeId();
  if (relayed && host == NodeId()) return Wait(session, request);
  if (std::exchange(session.across.waits, false)) session.parked_at = 0;
  if (place.kind == Place::Kind::kRefused) return router_.Refuse(session, request, place.error);
  if (relayed) return RelayTo(host, session, request, row);
  if (place.kind == Place::Kind::kOther) return Redirect(session, request, place.error);
  if (groups_.records().empty() || !session.authenticated || !EveryGroup::IsFor(session, row))
    return std::nullopt;
  return every_group_.Run(session, request);
}

Verdict SlotGate::Wait(Session& session, const Request& request) {
  if (!std::exchange(session.across.waits, true)) session.parked_at = 0;
  const Verdict verdict = router_.Park(session, request);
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
  if (session.blocked == nullptr) return relay_.Take(session, request, row, host);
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
