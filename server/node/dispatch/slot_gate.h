// SPDX-License-Identifier: Apache-2.0
//
// Decides by its slots whether a request belongs to this group.
//
//   this group serves the slot        the request goes on to the router
//   a division has closed the slot    it waits, as in an election
//   a restored group is rejoining     the same
//   another group has the slot        MOVED, or relayed there (server/node/forward/relay.h)
//   several slots                     CROSSSLOT
//
// The gate asks the newest configuration of the log, committed or not. A leader appends behind that
// configuration. So no write for a closed slot enters the log, and none has to be taken back.
#pragma once

#include <optional>
#include <string>

#include "server/node/session/sessions.h"
#include "store/entry/slot_use.h"
#include "store/keyspace/slot.h"

namespace kvorum::server {

class BlockedClients;
class EveryGroup;
class GroupMap;
class Guests;
class Neighbours;
class Relay;
class Router;

// The node's thread.
class SlotGate {
 public:
  SlotGate(Surroundings& around, Statistics& stats, const GroupMap& groups,
           const Neighbours& neighbours, Guests& guests, BlockedClients& blocked, Relay& relay,
           EveryGroup& every_group, Router& router)
      : around_(around),
        stats_(stats),
        groups_(groups),
        neighbours_(neighbours),
        guests_(guests),
        blocked_(blocked),
        relay_(relay),
        every_group_(every_group),
        router_(router) {}

  // Nothing: the request runs in this group.
  std::optional<Verdict> Pass(Session& session, const Request& request,
                              const store::CommandRow& row) {
    if (!session.remote.sent_back && !session.across.waits && split_at_ == Index() && has_place_ &&
        IsPlainlyHere(request, row))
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
  // When a request or a script has last used several slots, and was not refused.
  [[nodiscard]] std::optional<Micros> several_at() const { return several_at_; }

 private:
  struct Place {
    enum class Kind : uint8_t { kHere, kClosed, kOther, kRefused } kind = Kind::kHere;
    const store::GroupRecord* other = nullptr;
    std::string error{};  // kRefused; for kOther, the MOVED of a cluster client
  };

  // The most common request: it has one key, this group has that key, and nothing moves.
  [[nodiscard]] bool IsPlainlyHere(const Request& request, const store::CommandRow& row) const {
    if (row.keys.first != row.keys.last || row.MovesKeys() || request.form != store::kNoOpcode)
      return false;
    if (!around_.HasGroups()) return true;
    const raft::Core& core = around_.member().core();
    const raft::Group& group = core.configuration().group;
    return row.keys.first == 1 && !group.division &&
           around_.machine().applied() >= core.configuration_index() &&
           group.slots.Has(store::SlotOf(request.argv[1]));
  }
  // False: the group is rejoining, or a restored one has replaced it.
  [[nodiscard]] bool HasPlace() const;
  std::optional<Verdict> Decide(Session& session, const Request& request,
                                const store::CommandRow& row);
  Place PlaceOf(Session& session, const Request& request, const store::CommandRow& row);
  [[nodiscard]] Place PlaceOf(const Session& session, uint16_t slot) const;
  [[nodiscard]] bool MissesSplit(const Session& session, const store::CommandRow& row);
  Verdict Redirect(Session& session, const Request& request, std::string_view moved);
  Verdict RelayTo(NodeId host, Session& session, const Request& request,
                  const store::CommandRow& row);
  Verdict Wait(Session& session, const Request& request);

  Surroundings& around_;
  Statistics& stats_;
  const GroupMap& groups_;
  const Neighbours& neighbours_;
  Guests& guests_;
  BlockedClients& blocked_;
  Relay& relay_;
  EveryGroup& every_group_;
  Router& router_;
  std::optional<Micros> several_at_;
  uint64_t undeclared_seen_ = 0;
  Index split_at_;  // an entry of a split that is open, or was until lately
  Micros split_until_ = 0;
  bool has_place_ = false;  // at the end of the last turn
};

}  // namespace kvorum::server
