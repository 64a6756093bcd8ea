// SPDX-License-Identifier: Apache-2.0
//
// Sends each request where server/node/dispatch/route.h says, and counts those that a split would
// break. A local request goes on to the router.
#pragma once

#include <optional>
#include <string>

#include "server/node/dispatch/route.h"
#include "server/node/session/park_timers.h"
#include "server/node/session/sessions.h"
#include "server/node/topology/slot_ownership.h"
#include "store/entry/slot_use.h"
#include "store/keyspace/slot.h"

namespace kvorum::server {

class BlockedClients;
class Carrier;
class ClientSurvey;
class Fences;
class Guests;
class Lanes;
class Neighbours;
class Relay;
class RelayHost;
class Router;
class SearchFanOut;
class ShardBroadcast;
class ShardMapCache;
class SplitRisks;

// The node's thread.
class SlotGate {
 public:
  // The parts that take a request somewhere else.
  struct Ways {
    Guests& guests;
    const Carrier& carrier;
    Relay& relay;
    RelayHost& relay_host;
    Fences& fences;
    Lanes& lanes;
    ShardBroadcast& broadcast;
    SearchFanOut& search;
    const ClientSurvey& survey;
  };

  SlotGate(Surroundings& around, const SlotOwnership& ownership, Statistics& stats,
           Sessions& sessions, const ShardMapCache& groups, const Neighbours& neighbours,
           BlockedClients& blocked, SplitRisks& risks, const Ways& ways, Router& router)
      : around_(around),
        ownership_(ownership),
        stats_(stats),
        sessions_(sessions),
        groups_(groups),
        neighbours_(neighbours),
        blocked_(blocked),
        risks_(risks),
        ways_(ways),
        router_(router) {}

  // Nothing: the request runs in this group.
  std::optional<Verdict> Pass(Session& session, const Request& request,
                              const store::CommandRow& row) {
    if (!session.remote.MustReturn() && !session.remote.IsFenced() && split_at_ == Index() &&
        has_place_ && IsPlainlyHere(request, row))
      return std::nullopt;
    return Decide(session, request, row);
  }
  // For a command between MULTI and EXEC. Nothing: it belongs to this group. Otherwise an error, or
  // "" if EXEC will be relayed.
  std::optional<std::string> Queue(Session& session, const Request& request,
                                   const store::CommandRow& row);
  // Counts a request with several slots, and returns whether it gets CROSSSLOT.
  bool RefusesSeveral(Session& session, uint64_t sequence);

  // Call these once a turn.
  void NoticeScripts();
  void NoticeSplit();
  void StopParkTimers();

 private:
  struct Actions;

  // The most common request: it has one key, this group has that key, and nothing moves.
  [[nodiscard]] bool IsPlainlyHere(const Request& request, const store::CommandRow& row) const {
    if (row.keys.first != row.keys.last || row.MovesKeys() || request.form != store::kNoOpcode)
      return false;
    if (row.reach == store::Reach::kAllKeys) return false;  // XCAPTURE's prefix has a slot, too
    if (!ownership_.IsSharded())
      return !row.Has(store::kFlagWholeDatabase) && !row.Has(store::kFlagOneGroup);
    return row.keys.first == 1 && !around_.config().proxy_parallel_pipelines &&
           ownership_.IsSettledHere(store::SlotOf(request.argv[1]));
  }
  // Requests must keep to one slot.
  [[nodiscard]] bool IsStrict() const {
    return around_.config().strict_slots || ownership_.HasOtherShards();
  }
  std::optional<Verdict> Decide(Session& session, const Request& request,
                                const store::CommandRow& row);
  [[nodiscard]] route::Ownership OwnershipFor(const route::Command& command,
                                              const route::Client& client) const;
  void NoteRisks(Session& session, const Request& request, const store::CommandRow& row,
                 const route::Command& command);
  void NoteSeveral(Session& session, const Request& request, const store::CommandRow& row,
                   const route::Command& command);
  void CountSeveral(Session& session, uint64_t sequence);
  [[nodiscard]] bool MissesSplit(const Session& session);
  // Nothing: no address of that shard is known.
  [[nodiscard]] std::optional<std::string> MovedTo(const route::Redirect& to,
                                                   const Session& session) const;

  Surroundings& around_;
  const SlotOwnership& ownership_;
  Statistics& stats_;
  Sessions& sessions_;
  const ShardMapCache& groups_;
  const Neighbours& neighbours_;
  BlockedClients& blocked_;
  SplitRisks& risks_;
  Ways ways_;
  Router& router_;
  uint64_t undeclared_seen_ = 0;
  Index split_at_;  // an entry of a split that is open, or was until lately
  Micros split_until_ = 0;
  bool has_place_ = false;  // at the end of the last turn
};

}  // namespace kvorum::server
