// SPDX-License-Identifier: Apache-2.0
//
// CLUSTER SLOT-STATS: this node's figures for the slots of its shard.
#include <algorithm>
#include <array>
#include <string>
#include <vector>

#include "server/commands/subcommands.h"
#include "server/node/session/statistics.h"
#include "store/command/options.h"

namespace kvorum::server {
namespace {

// All but the first need cluster-slot-stats-enabled.
constexpr std::array<std::string_view, 4> kSlotMetrics = {"key-count", "cpu-usec",
                                                          "network-bytes-in", "network-bytes-out"};

struct SlotQuery {
  SlotRange range{0, store::kSlots - 1};
  std::optional<size_t> metric;
  std::optional<size_t> limit;
  std::optional<bool> ascending;
};

void TakeSlotOrder(store::Options& options, size_t metrics, SlotQuery& query) {
  constexpr std::string_view kErrTwice = "ERR Multiple filters of the same type are disallowed.";
  constexpr std::string_view kErrLimit =
      "ERR Limit has to lie in between 1 and 16384 (maximum number of slots).";
  options.Next();
  for (size_t i = 0; i < metrics; ++i) {
    if (options.Is(kSlotMetrics[i])) query.metric = i;
  }
  if (!query.metric) options.Fail("ERR Unrecognized sort metric for ORDERBY.");
  while (options.Next()) {
    if (options.Is("limit") && options.HasMore()) {
      const int64_t limit = options.Integer(kErrLimit);
      if (limit < 1 || limit > store::kSlots) options.Fail(kErrLimit);
      if (std::exchange(query.limit, limit)) options.Fail(kErrTwice);
    } else if (options.Is("asc") || options.Is("desc")) {
      if (std::exchange(query.ascending, options.Is("asc")).has_value()) options.Fail(kErrTwice);
    } else {
      options.Syntax();
    }
  }
}

// False: the error was written.
bool ParseSlotQuery(LocalCall& call, size_t metrics, SlotQuery& query) {
  store::Options options(call.argv, 2);
  options.Next();
  if (options.Is("orderby")) {
    TakeSlotOrder(options, metrics, query);
    return options.Finish(call.reply);
  }
  if (!options.Is("slotsrange") || call.argv.size() != 5) {
    store::ReplyWrongSubcommand(call.argv, call.reply);
    return false;
  }
  for (uint16_t* const border : {&query.range.first, &query.range.last}) {
    const int64_t slot = options.Integer(kErrSlotRange);
    if (slot < 0 || slot >= store::kSlots) options.Fail(kErrSlotRange);
    *border = static_cast<uint16_t>(slot);
  }
  const std::string reversed = "ERR Start slot number " + std::to_string(query.range.first) +
                               " is greater than end slot number " +
                               std::to_string(query.range.last);
  if (query.range.first > query.range.last) options.Fail(reversed);
  return options.Finish(call.reply);
}

}  // namespace

void ClusterSlotStats(LocalCall& call) {
  const std::vector<Profiler::SlotLoad>& loads = call.node.stats().profiler().slot_loads();
  const size_t metrics = loads.empty() ? 1 : kSlotMetrics.size();
  SlotQuery query;
  if (!ParseSlotQuery(call, metrics, query) || !HasItsKeys(call)) return;
  const store::Machine& machine = call.node.machine();
  struct Figures {
    uint16_t slot;
    std::array<uint64_t, kSlotMetrics.size()> values;
  };
  std::vector<Figures> all;
  for (uint16_t slot = query.range.first; slot <= query.range.last; ++slot) {
    if (!machine.group().own.slots.Has(slot)) continue;
    const Profiler::SlotLoad load = loads.empty() ? Profiler::SlotLoad() : loads[slot];
    all.push_back({slot, {machine.CountKeysInSlot(slot), load.us, load.bytes_in, load.bytes_out}});
  }
  if (const std::optional<size_t> metric = query.metric) {
    constexpr size_t kShownByDefault = 16;
    const auto value = [&](const Figures& one) { return one.values[*metric]; };
    query.ascending.value_or(false) ? std::ranges::stable_sort(all, std::less(), value)
                                    : std::ranges::stable_sort(all, std::greater(), value);
    all.resize(std::min(all.size(), query.limit.value_or(kShownByDefault)));
  }
  call.reply.Array(all.size());
  for (const Figures& one : all) {
    call.reply.Array(2);
    call.reply.Integer(one.slot);
    call.reply.Map(metrics);
    for (size_t i = 0; i < metrics; ++i) {
      call.reply.Bulk(kSlotMetrics[i]);
      call.reply.Integer(static_cast<int64_t>(one.values[i]));
    }
  }
}

}  // namespace kvorum::server
