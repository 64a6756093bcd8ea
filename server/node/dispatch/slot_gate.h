// SPDX-License-Identifier: Apache-2.0
//
// Decides by its slots whether a request belongs to this group.
//
//   this group serves the slot        the request goes on to the router
//   a division has closed the slot    it waits, as in an election
//   a restored group is rejoining     the same
//   another group has the slot        MOVED, or relayed there (server/node/cross_shard/relay.h)
//   several slots                     CROSSSLOT, or split (server/node/cross_shard/lanes.h)
//   a whole database                  for a standalone client, in all shards
//
// The gate asks the newest configuration of the log, committed or not. A leader appends behind that
// configuration. So no write for a closed slot enters the log, and none has to be taken back.
#pragma once

#include <optional>
#include <string>

#include "server/node/session/park_timers.h"
#include "server/node/session/sessions.h"
#include "store/entry/slot_use.h"
#include "store/keyspace/slot.h"

namespace kvorum::server {

class BlockedClients;
class Carrier;
class ShardBroadcast;
class Fences;
class ShardMapCache;
class Guests;
class Lanes;
class Neighbours;
class Relay;
class RelayHost;
class Router;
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
  };

  SlotGate(Surroundings& around, Statistics& stats, Sessions& sessions, const ShardMapCache& groups,
           const Neighbours& neighbours, BlockedClients& blocked, SplitRisks& risks,
           const Ways& ways, Router& router)
      : around_(around),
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
  // CROSSSLOT, with the setting that would allow the request.
  [[nodiscard]] static std::string CrossSlotError(bool in_transaction);

  // Call these once a turn.
  void NoticeScripts();
  void NoticeSplit();
  void StopParkTimers();

 private:
  struct Place {
    enum class Kind : uint8_t {
      kHere,
      kClosed,
      kOther,
      kRefused,
      kSplit,
      kAllShards,
      kLane
    } kind = Kind::kHere;
    const store::GroupRecord* other = nullptr;
    std::string error{};  // kRefused; for kOther, the MOVED of a cluster client
    uint16_t slot = 0;    // kLane
  };

  // The most common request: it has one key, this group has that key, and nothing moves.
  [[nodiscard]] bool IsPlainlyHere(const Request& request, const store::CommandRow& row) const {
    if (row.keys.first != row.keys.last || row.MovesKeys() || request.form != store::kNoOpcode)
      return false;
    if (!around_.HasGroups())
      return !row.Has(store::kFlagWholeDatabase) && !row.Has(store::kFlagOneGroup);
    const raft::Core& core = around_.member().core();
    const raft::Group& group = core.configuration().group;
    return row.keys.first == 1 && !group.division && !around_.config().proxy_parallel_pipelines &&
           around_.machine().applied() >= core.configuration_index() &&
           group.slots.Has(store::SlotOf(request.argv[1]));
  }
  // False: the group is rejoining, or a restored one has replaced it.
  [[nodiscard]] bool HasPlace() const;
  // Requests must keep to one slot.
  [[nodiscard]] bool IsStrict() const;
  std::optional<Verdict> Decide(Session& session, const Request& request,
                                const store::CommandRow& row);
  // `queued`: between MULTI and EXEC.
  Place PlaceOf(Session& session, const Request& request, const store::CommandRow& row,
                bool queued);
  std::optional<Place> PlaceOfSeveral(Session& session, const Request& request,
                                      const store::CommandRow& row, bool queued);
  [[nodiscard]] Place PlaceOfDatabase(const Session& session, const store::CommandRow& row,
                                      bool alone) const;
  [[nodiscard]] bool GoesInLane(const Session& session, const store::CommandRow& row) const;
  void NoteRisks(Session& session, const Request& request, const store::CommandRow& row,
                 bool queued);
  [[nodiscard]] Place PlaceOf(const Session& session, uint16_t slot) const;
  [[nodiscard]] bool MissesSplit(const Session& session, const store::CommandRow& row);
  Verdict Redirect(Session& session, const Request& request, std::string_view moved);
  Verdict RelayTo(NodeId host, Session& session, const Request& request,
                  const store::CommandRow& row);
  Verdict HandBack(Session& session, const Request& request, Index floor);
  Verdict Spread(Session& session, const Request& request, const store::CommandRow& row,
                 const Place& place);
  Verdict Wait(Session& session, const Request& request, ParkCause cause);

  Surroundings& around_;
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
