// SPDX-License-Identifier: Apache-2.0
#include "server/node/dispatch/slot_gate.h"

#include <algorithm>

#include "server/node/cluster/client_survey.h"
#include "server/node/cluster/neighbours.h"
#include "server/node/cross_shard/fences.h"
#include "server/node/cross_shard/lane_plans.h"
#include "server/node/cross_shard/relay.h"
#include "server/node/cross_shard/relay_host.h"
#include "server/node/cross_shard/search_fan_out.h"
#include "server/node/cross_shard/shard_broadcast.h"
#include "server/node/dispatch/router.h"
#include "server/node/execute/blocked_clients.h"
#include "server/node/forward/guests.h"
#include "server/node/session/split_risks.h"
#include "server/node/topology/shard_map_cache.h"
#include "store/command/call.h"
#include "store/command/opcode.h"
#include "store/entry/exec.h"
#include "store/search/shards.h"

namespace kvorum::server {
namespace {

constexpr std::string_view kErrShardChannel =
    "ERR this shard channel belongs to another group: subscribe with a cluster client";

route::Command RouteCommandOf(const Session& session, const Request& request,
                              const store::CommandRow& row, bool queued) {
  using Form = route::Command::Form;
  const bool of_node = row.route == store::Route::kLocal && !session.across.only &&
                       (!row.TakesKeys() || row.Has(store::kFlagAnySlot));
  route::Command command{
      .needs_shard = !of_node && session.authenticated && session.kind != PortKind::kSentinel,
      .writes = row.route == store::Route::kWrite,
      .merges_metadata = row.opcode == store::Opcode::kMergeShared};
  if (!command.needs_shard) return command;
  const bool is_exec = &row == &store::ExecRow();
  if (request.form != store::kNoOpcode) command.form = is_exec ? Form::kExec : Form::kRewritten;
  if (queued) command.form = Form::kQueued;
  command.slots.Add(row, request.argv);
  command.splittable = command.slots.several && session.IsStandalone() &&
                       (is_exec ? IsSplittableTransaction(request.argv) : SplitsBySlot(row));
  command.asks_all_shards = !command.slots.slot && AsksAllShards(row);
  command.search = store::search::SpreadOf(row, request.argv);
  return command;
}

route::Client RouteClientOf(const Session& session, const store::CommandRow& row) {
  // A lane takes an extra turn, so a single request goes without.
  const bool is_pipelined = session.Owed() ? Lanes::IsUsedBy(session) : session.HasWork();
  return {.source = session.source,
          .port = session.kind,
          .only_shard = session.across.only,
          .is_fenced = session.remote.IsFenced(),
          .must_return = session.remote.MustReturn(),
          .fits_lane = is_pipelined && row.route != store::Route::kLocal &&
                       row.timeout == store::Timeout::kNone && session.tracking == nullptr};
}

}  // namespace

// ---- counting

void SlotGate::CountSeveral(Session& session, uint64_t sequence) {
  const bool counted = std::exchange(session.across.counted, sequence) == sequence;
  if (!counted && IsOwnClient(session.source)) stats_.count().several_slots.Add();
}

bool SlotGate::RefusesSeveral(Session& session, uint64_t sequence) {
  CountSeveral(session, sequence);
  return IsStrict();
}

void SlotGate::NoticeScripts() {
  const uint64_t count = around_.machine().stats().undeclared_slots.Get();
  // Other nodes may be replaying old entries.
  if (std::exchange(undeclared_seen_, count) != count && around_.member().Serves())
    risks_.Note(SplitRisks::Kind::kSeveralSlots, SplitRisks::kUndeclaredKeys, nullptr);
}

void SlotGate::NoteRisks(Session& session, const Request& request, const store::CommandRow& row,
                         const route::Command& command) {
  if (!command.needs_shard) return;
  const bool queued = command.form == route::Command::Form::kQueued;
  const bool searches = command.search != store::search::Spread::kNone;
  const bool whole = (searches && queued) || (row.Has(store::kFlagWholeDatabase) &&
                                              !store::search::ChangesDefinitions(row));
  const bool on_proxy_port = session.kind == PortKind::kProxy;
  // A transaction for another shard cannot hold a command that the client's node executes.
  const bool breaks = row.Has(store::kFlagOneGroup) ||
                      (on_proxy_port && whole && (queued || command.writes)) ||
                      (on_proxy_port && queued && row.route == store::Route::kLocal);
  if (breaks && IsOwnClient(session.source) && !ownership_.IsSharded() &&
      std::exchange(session.across.counted, request.sequence) != request.sequence) {
    using Kind = SplitRisks::Kind;
    const Kind of_whole = queued ? Kind::kWholeInTransaction : Kind::kFlush;
    risks_.Note(whole ? of_whole : Kind::kOneShardOnly, row.name, &session);
  }
  if (command.slots.several) NoteSeveral(session, request, row, command);
}

void SlotGate::NoteSeveral(Session& session, const Request& request, const store::CommandRow& row,
                           const route::Command& command) {
  // A follower reports its clients itself.
  if (IsOwnClient(session.source) && !IsStrict()) {
    using Kind = SplitRisks::Kind;
    const Kind split =
        command.InTransaction() ? Kind::kSplittableTransaction : Kind::kSplittableCommand;
    risks_.Note(command.splittable ? split : Kind::kSeveralSlots, row.name, &session);
  }
  if (!route::MaySplit(command, {session.source, session.kind}, around_.config()))
    CountSeveral(session, request.sequence);
}

// ---- routing

// One action for each route, so that a route without one does not compile.
struct SlotGate::Actions {
  using Outcome = std::optional<Verdict>;  // as of Pass

  SlotGate& gate;
  Session& session;
  const Request& request;
  const store::CommandRow& row;
  Index floor;  // Fences::Refuses

  Outcome operator()(route::Local /*route*/) const {
    if (HasWatchesOutside(gate.groups_.branch())) return Abort();
    if (IsTooNewDefinition()) return RefuseForLevel(store::kWiderSearchLevel);
    if (!IsBroadcast()) return std::nullopt;
    return gate.ways_.broadcast.Run(session, request, row, /*elsewhere=*/false);
  }
  Outcome operator()(route::Wait /*route*/) const { return Park({ParkCause::Kind::kSlot}); }
  Outcome operator()(const route::Error& error) const {
    return gate.router_.Refuse(session, request, error.text);
  }
  Outcome operator()(route::Redirect to) const {
    const std::optional<std::string> moved = gate.MovedTo(to, session);
    if (!moved) return Park({ParkCause::Kind::kSlot});
    const Verdict verdict = gate.router_.Refuse(session, request, *moved);
    if (verdict == Verdict::kDone) gate.stats_.count().redirected.Add();
    return verdict;
  }
  Outcome operator()(route::Relay to) const {
    if (HasWatchesOutside(to.shard)) return Abort();
    if (IsTooNewDefinition()) return RefuseForLevel(store::kWiderSearchLevel);
    const store::GroupRecord& shard = gate.groups_.all_records().at(to.shard);
    if (shard.retired) return gate.router_.Refuse(session, request, kClusterDown);
    const std::optional<NodeId> host = gate.ways_.relay.HostFor(shard);
    if (!host) return Park({ParkCause::Kind::kShard, to.shard});
    if (IsBroadcast()) return gate.ways_.broadcast.Run(session, request, row, /*elsewhere=*/true);
    if (row.Has(store::kFlagWhileSubscribed))
      return gate.router_.Refuse(session, request, kErrShardChannel);
    if (row.route == store::Route::kWrite) session.across.written.insert(to.shard);
    if (session.blocked == nullptr) return gate.ways_.relay.Take(session, request, row, *host);
    // Its keys were watched here, and may have changed there.
    if (session.blocked->exec && !session.watched.empty()) return Abort();
    gate.blocked_.DecideAnew(session);
    return Verdict::kDone;
  }
  Outcome operator()(route::Lane lane) const {
    if (!gate.ways_.lanes.Admits(session, /*by_shard=*/false)) return AwaitReplies();
    gate.ways_.lanes.Take(session, request, row, PlanInSlot(gate.groups_, lane.slot, request.argv));
    return Verdict::kDone;
  }
  Outcome operator()(route::Split /*route*/) const { return Spread(/*by_shard=*/false); }
  Outcome operator()(route::AllShards /*route*/) const { return Spread(/*by_shard=*/true); }
  Outcome operator()(route::Search /*route*/) const {
    // An older release would close the link at the opcode of a part.
    if (!gate.groups_.LevelRefusal(row.level).empty()) return RefuseForLevel(row.level);
    return gate.ways_.search.Run(session, request, row);
  }
  Outcome operator()(route::ReturnToSender /*route*/) const {
    if (IsBoundToTerm(session.source)) {
      gate.ways_.guests.SendBack(session, request.sequence, floor);
      return Verdict::kDone;
    }
    if (session.Owed()) return AwaitReplies();
    // The origin sends the command again at once. So this node first applies the entry that has
    // caused the refusal, which gives it a valid token.
    if (gate.ways_.carrier.LacksSlots() || gate.around_.machine().applied() < floor)
      return gate.router_.AwaitEntry(session, request);
    gate.ways_.relay_host.HandBack(session);
    return Verdict::kDone;
  }

  // The definition would reach a shard that cannot read it.
  [[nodiscard]] bool IsTooNewDefinition() const {
    if (!gate.ownership_.IsSharded() || !session.authenticated) return false;
    bool has_synonyms = row.opcode == store::Opcode::kFtSynupdate;
    if (&row == &store::ExecRow()) {
      store::ForEachCommandIn(row, request.argv, [&](const store::CommandRow& step, store::Argv) {
        has_synonyms |= step.opcode == store::Opcode::kFtSynupdate;
      });
    }
    return has_synonyms && !gate.groups_.LevelRefusal(store::kWiderSearchLevel).empty();
  }
  [[nodiscard]] Outcome RefuseForLevel(store::FeatureLevel level) const {
    if (!gate.around_.member().KnowsFeatureLevel())
      return gate.router_.AwaitEntry(session, request);
    if (gate.ownership_.ForAllShards() == Coverage::kUnknown) return Park({ParkCause::Kind::kSlot});
    return gate.router_.Refuse(session, request, gate.groups_.LevelRefusal(level));
  }
  [[nodiscard]] bool IsBroadcast() const {
    return !gate.groups_.records().empty() && !gate.ownership_.IsLastShard() &&
           session.authenticated && gate.ways_.broadcast.IsFor(session, request, row);
  }
  // The slot has moved, and the positions of the watches mean nothing in another shard's log.
  [[nodiscard]] bool HasWatchesOutside(Branch shard) const {
    return &row == &store::ExecRow() && session.across.watching_exec == request.sequence &&
           session.across.watched_in != shard;
  }
  [[nodiscard]] Verdict Abort() const {
    std::string aborted;
    resp::Reply(&aborted, request.protocol).NullArray();
    return gate.router_.Deliver(session, request, aborted);
  }
  [[nodiscard]] Verdict AwaitReplies() const {
    return gate.sessions_.Stalled(session, Stall::kOrder);
  }
  [[nodiscard]] Verdict Park(ParkCause cause) const {
    const Verdict verdict = gate.router_.Park(session, request, cause);
    gate.blocked_.Routed(session, verdict);
    return verdict;
  }
  [[nodiscard]] Verdict Spread(bool by_shard) const {
    if (!gate.ways_.lanes.Admits(session, by_shard)) return AwaitReplies();
    std::string error;
    resp::Reply reply(&error, request.protocol);
    if (row.check != nullptr &&
        !row.check(request.argv, gate.around_.machine().feature_level(), reply))
      return gate.router_.Deliver(session, request, error);
    const uint64_t seed =
        static_cast<uint64_t>(gate.around_.now().boot_us) + (request.sequence << 32);
    gate.ways_.lanes.Take(session, request, row,
                          by_shard ? PlanByShard(gate.groups_, row, request.argv, seed)
                                   : PlanBySlot(gate.groups_, row, request.argv));
    return Verdict::kDone;
  }
};

route::Ownership SlotGate::OwnershipFor(const route::Command& command,
                                        const route::Client& client) const {
  if (!command.needs_shard) return {};
  route::Ownership now{.has_place = ownership_.HasPlace(),
                       .has_other_shards = ownership_.HasOtherShards(),
                       .routes_by_slot = ownership_.IsSharded() && neighbours_.Retired().empty()};
  // Until its clients have left, a retired shard's node still takes their keys to the owners.
  if (groups_.IsRetired()) now.has_place = now.routes_by_slot = command.slots.slot.has_value();
  if (!now.routes_by_slot) return now;
  now.is_changing = ownership_.IsChanging();
  now.is_leaving = ownership_.IsLeaving();
  now.own_shard = groups_.branch();
  if (command.slots.slot) now.owner = ownership_.ForAdmission(*command.slots.slot);
  now.awaits_slots = command.slots.whole_database && ownership_.AwaitsSlots();
  if (command.slots.whole_database && client.IsStandalone())
    now.coverage = ownership_.ForAllShards();
  return now;
}

std::optional<Verdict> SlotGate::Decide(Session& session, const Request& request,
                                        const store::CommandRow& row) {
  const route::Command command = RouteCommandOf(session, request, row, /*queued=*/false);
  NoteRisks(session, request, row, command);
  if (IsOwnClient(session.source))
    session.across.refuses_partial = ownership_.IsSharded() && session.IsStandalone();
  route::Client client = RouteClientOf(session, row);
  const Index floor = command.writes ? ways_.fences.Refuses(session) : Index();
  client.must_return |= floor != Index() || (command.writes && MissesSplit(session));
  return std::visit(
      Actions{*this, session, request, row, floor},
      route::Choose(command, client, around_.config(), OwnershipFor(command, client)));
}

std::optional<std::string> SlotGate::Queue(Session& session, const Request& request,
                                           const store::CommandRow& row) {
  if (row.scope == store::Scope::kAllClients && ways_.survey.ReachesOthers(session)) {
    return "ERR a transaction cannot wait for the clients of other nodes: send this command by "
           "itself, or to the cluster port for this node's clients";
  }
  const route::Command command = RouteCommandOf(session, request, row, /*queued=*/true);
  NoteRisks(session, request, row, command);
  const route::Client client = RouteClientOf(session, row);
  const route::Route chosen =
      route::Choose(command, client, around_.config(), OwnershipFor(command, client));
  if (const auto* const error = std::get_if<route::Error>(&chosen)) return error->text;
  if (const auto* const to = std::get_if<route::Redirect>(&chosen)) return MovedTo(*to, session);
  if (!std::holds_alternative<route::Relay>(chosen)) return std::nullopt;
  return row.route == store::Route::kLocal
             ? "ERR this command cannot be part of a transaction in another group"
             : "";
}

std::optional<std::string> SlotGate::MovedTo(const route::Redirect& to,
                                             const Session& session) const {
  const NodeId master = groups_.MasterOf(groups_.records().at(to.shard));
  const Address address = neighbours_.AddressOf(master, session.tls);
  if (address.host.empty() || master == around_.config().node_id) return std::nullopt;
  return Router::Moved(to.slot, address);
}

// A follower that does not know of the split may have let a write pass reads whose slot is closed
// by the time that the write is applied.
bool SlotGate::MissesSplit(const Session& session) {
  if (!IsBoundToTerm(session.source)) return false;
  NoticeSplit();
  return session.remote.forwarded().acknowledged < split_at_;
}

// A split may be over before the slowest follower has heard of it.
void SlotGate::NoticeSplit() {
  has_place_ = ownership_.HasPlace();
  const Micros now = around_.now().boot_us;
  if (ownership_.IsChanging()) {
    split_at_ = around_.member().core().configuration_index();
    split_until_ = now + Micros{around_.config().indoubt_timeout_ms} * 1000;
  } else if (now >= split_until_) {
    split_at_ = Index();
  } else {
    split_at_ = std::min(split_at_, around_.member().core().configuration_index());  // if truncated
  }
}

void SlotGate::StopParkTimers() {
  sessions_.park_timers().StopIf([this](ParkCause cause) {
    if (cause.kind == ParkCause::Kind::kSlot)
      return ownership_.HasPlace() && !ownership_.IsChanging() && !ownership_.AwaitsSlots();
    if (cause.kind != ParkCause::Kind::kShard) return router_.HasEnded(cause.kind);
    const auto shard = groups_.records().find(cause.shard);
    return shard == groups_.records().end() || ways_.relay.HostFor(shard->second).has_value();
  });
}

}  // namespace kvorum::server
