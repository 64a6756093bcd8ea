// SPDX-License-Identifier: Apache-2.0
#include "server/node/dispatch/route.h"

namespace kvorum::server::route {
namespace {

Route ForWholeDatabase(const Command& command, const Client& client, const Config& config,
                       Coverage coverage) {
  constexpr std::string_view kError =
      "ERR this cluster has several groups, and the command would cover only one: send it to the "
      "cluster port of each group";
  if (command.form != Command::Form::kPlain || !client.IsStandalone())
    return Error{std::string(kError)};
  if (command.writes && !config.proxy_split_commands)
    return Error{std::string(kError) + ", or set proxy-split-commands yes"};
  if (coverage == Coverage::kUnknown) return Wait();
  return AllShards();
}

Route ForSlot(uint16_t slot, const Client& client, SlotOwner owner) {
  if (owner.kind == SlotOwner::Kind::kLocal) return Local();
  if (owner.kind != SlotOwner::Kind::kRemote) return Wait();
  if (client.port == PortKind::kCluster) return Redirect{owner.shard, slot};
  return Relay{owner.shard};
}

Route AmongShards(const Command& command, const Client& client, const Config& config,
                  const Ownership& ownership) {
  const store::SlotUse& use = command.slots;
  // Both shards inherit the state at the start of a split. A later FLUSHALL would miss one of them.
  const bool for_both = use.several || use.keyless_write || use.whole_database;
  if ((ownership.is_changing && for_both) || ownership.is_leaving) return Wait();
  if (command.search != store::search::Spread::kNone) {
    if (command.InTransaction()) return Error{std::string(store::search::kErrShardsInTransaction)};
    if (IsOwnClient(client.source)) return Search();
    // The client's node has not heard of the split yet.
    if (command.search != store::search::Spread::kCursor) return Wait();
  }
  const bool is_part = client.only_shard || client.is_fenced;
  if (use.whole_database && client.port == PortKind::kProxy && !is_part)
    return ForWholeDatabase(command, client, config, ownership.coverage);
  if (client.only_shard && *client.only_shard != ownership.own_shard)
    return Relay{*client.only_shard};
  if (use.whole_database && ownership.awaits_slots) return Wait();
  if (command.form == Command::Form::kPlain && client.IsStandalone()) {
    if (command.asks_all_shards) return AllShards();
    if (use.slot && config.proxy_parallel_pipelines && client.fits_lane) return Lane{*use.slot};
  }
  return use.slot ? ForSlot(*use.slot, client, ownership.owner) : Local();
}

Route FromThisNode(const Command& command, const Client& client, const Config& config,
                   const Ownership& ownership) {
  if (!command.needs_shard) return Local();
  if (command.slots.several && (config.strict_slots || ownership.has_other_shards)) {
    if (!command.splittable || !client.IsStandalone()) return Error{std::string(store::kCrossSlot)};
    if (!MaySplit(command, client, config)) return Error{CrossSlotError(command.InTransaction())};
    if (command.form != Command::Form::kQueued) return Split();
  }
  if (!ownership.has_place && ServesClient(client.source) && !command.merges_metadata)
    return Wait();
  return ownership.routes_by_slot ? AmongShards(command, client, config, ownership) : Local();
}

}  // namespace

Route Choose(const Command& command, const Client& client, const Config& config,
             const Ownership& ownership) {
  Route route = FromThisNode(command, client, config, ownership);
  const bool is_forwarded = IsBoundToTerm(client.source);
  const bool is_remote =
      std::holds_alternative<Redirect>(route) || std::holds_alternative<Relay>(route);
  // A forwarded command waits at its client's node, because only that node outlives this leader.
  if (client.must_return || (is_remote && (is_forwarded || client.is_fenced)) ||
      (is_forwarded && std::holds_alternative<Wait>(route)))
    route = ReturnToSender();
  return route;
}

bool MaySplit(const Command& command, const Client& client, const Config& config) {
  return command.splittable && client.IsStandalone() &&
         (command.InTransaction() ? config.proxy_split_transactions : config.proxy_split_commands);
}

std::string CrossSlotError(bool in_transaction) {
  return std::string(store::kCrossSlot) + ": use a hash tag, or set proxy-split-" +
         (in_transaction ? "transactions" : "commands") + " yes";
}

}  // namespace kvorum::server::route
