// SPDX-License-Identifier: Apache-2.0
//
// Where a request goes, by its slots. This is a pure function: server/node/dispatch/slot_gate.h
// collects its arguments, and acts on the result.
#pragma once

#include <optional>
#include <string>
#include <variant>

#include "server/config/config.h"
#include "server/node/session/session.h"
#include "server/node/topology/slot_owner.h"
#include "store/entry/slot_use.h"
#include "store/search/shards.h"

namespace kvorum::server::route {

struct Command {
  enum class Form : uint8_t {
    kPlain,
    kQueued,     // between MULTI and EXEC
    kExec,       // a whole transaction
    kRewritten,  // by a node, into another command
  };
  store::SlotUse slots{};
  Form form = Form::kPlain;
  bool needs_shard = true;  // false: the node answers it, whatever its shard serves
  bool writes = false;
  bool splittable = false;       // into one part for each of its slots
  bool asks_all_shards = false;  // SCRIPT EXISTS, XCAPTURES
  bool merges_metadata = false;  // a restored shard does that before it serves
  store::search::Spread search = store::search::Spread::kNone;

  [[nodiscard]] bool InTransaction() const { return form == Form::kQueued || form == Form::kExec; }
};

struct Client {
  Source source = Source::kSocket;
  PortKind port = PortKind::kCluster;
  std::optional<Branch> only_shard{};  // it runs that shard's part of a command for all shards
  bool is_fenced = false;              // RemoteClient::IsFenced
  bool must_return = false;            // its node has to send this command again
  bool fits_lane = false;              // this command may overtake those for other shards

  [[nodiscard]] bool IsStandalone() const {
    return port == PortKind::kProxy && IsOwnClient(source);
  }
};

// The answers of SlotOwnership for this command.
struct Ownership {
  bool has_place = true;
  bool has_other_shards = false;
  // The shard has a record, and this node is not retired. Otherwise the rest is ignored.
  bool routes_by_slot = false;
  bool is_changing = false;
  bool is_leaving = false;
  Branch own_shard = Branch();
  SlotOwner owner{};                        // of the first key
  Coverage coverage = Coverage::kComplete;  // for a whole database
  bool awaits_slots = false;                // the same
};

struct Local {};
struct Wait {};  // as during an election
struct Redirect {
  Branch shard;
  uint16_t slot;
};
struct Relay {
  Branch shard;
};
// These three go through server/node/cross_shard/lanes.h.
struct Lane {
  uint16_t slot;
};
struct Split {};
struct AllShards {};
struct Search {};          // server/node/cross_shard/search_fan_out.h
struct ReturnToSender {};  // the node that has forwarded or relayed the command
struct Error {
  std::string text;
};
using Route = std::variant<Local, Wait, Redirect, Relay, Lane, Split, AllShards, Search,
                           ReturnToSender, Error>;

[[nodiscard]] Route Choose(const Command& command, const Client& client, const Config& config,
                           const Ownership& ownership);

// Whether the settings let this command use several slots in a sharded cluster.
[[nodiscard]] bool MaySplit(const Command& command, const Client& client, const Config& config);
// CROSSSLOT, with the setting that would allow the request.
[[nodiscard]] std::string CrossSlotError(bool in_transaction);

}  // namespace kvorum::server::route
