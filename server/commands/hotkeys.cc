// SPDX-License-Identifier: Apache-2.0
//
// HOTKEYS (server/node/session/hot_keys.h).
#include <string>
#include <utility>
#include <vector>

#include "server/commands/families.h"
#include "server/commands/local_call.h"
#include "server/node/session/statistics.h"
#include "store/command/options.h"

namespace kvorum::server {
namespace {

int64_t TakeBetween(store::Options& options, int64_t least, int64_t most, std::string_view error) {
  const int64_t value = options.Integer(error);
  if (value < least || value > most) options.Fail(error);
  return std::clamp(value, least, most);
}

void TakeMetrics(store::Options& options, HotKeys::Settings& settings) {
  if (!options.Next() || !options.Is("metrics") || !options.HasMore())
    return options.Fail("ERR METRICS parameter is required");
  const int64_t count = TakeBetween(options, 1, 2, "ERR METRICS count must be > 0 and <= 2");
  if (!options.HasMore(static_cast<size_t>(count)))
    options.Fail("ERR METRICS count does not match number of metric types provided");
  for (int64_t i = 0; i < count && options.Next(); ++i) {
    if (options.Is("cpu")) {
      if (std::exchange(settings.by_cpu, true))
        options.Fail("ERR METRICS CPU defined more than once!");
    } else if (options.Is("net")) {
      if (std::exchange(settings.by_net, true))
        options.Fail("ERR METRICS NET defined more than once!");
    } else {
      options.Fail("ERR METRICS no valid metrics passed. Supported: CPU|NET");
    }
  }
}

void TakeSlots(store::Options& options, HotKeys::Settings& settings) {
  const int64_t count =
      TakeBetween(options, 1, store::kSlots, "ERR SLOTS count must be between 1 and 16384");
  if (!options.HasMore(static_cast<size_t>(count)))
    options.Fail("ERR not enough slot numbers provided");
  for (int64_t i = 0; i < count && options.ok(); ++i) {
    const auto slot =
        static_cast<size_t>(TakeBetween(options, 0, store::kSlots - 1, kErrSlotRange));
    if (settings.slots[slot]) options.Fail("ERR duplicate slot number");
    settings.slots[slot] = true;
  }
}

void StartHotKeys(LocalCall& call) {
  Profiler& profiler = call.node.stats().profiler();
  if (profiler.tracks_hot_keys())
    return call.reply.Error("ERR hotkey tracking session already in progress");
  HotKeys::Settings settings;
  store::Options options(call.argv, 2);
  TakeMetrics(options, settings);
  while (options.Next()) {
    if (options.Is("count") && options.HasMore()) {
      settings.count =
          static_cast<size_t>(TakeBetween(options, 1, 64, "ERR COUNT must be between 1 and 64"));
    } else if (options.Is("duration") && options.HasMore()) {
      settings.duration_us = 1'000'000 * TakeBetween(options, 1, 1'000'000,
                                                     "ERR DURATION must be between 1 and 1000000");
    } else if (options.Is("sample") && options.HasMore()) {
      settings.sample_ratio =
          TakeBetween(options, 1, INT32_MAX, "ERR SAMPLE ratio must be positive");
    } else if (options.Is("slots") && options.HasMore()) {
      TakeSlots(options, settings);
    } else {
      options.Syntax();
    }
  }
  if (!options.Finish(call.reply)) return;
  for (uint16_t slot = 0; slot < store::kSlots; ++slot) {
    if (settings.slots[slot] && !call.node.machine().group().own.slots.Has(slot))
      return call.reply.Error("ERR slot " + std::to_string(slot) + " not handled by this node");
  }
  profiler.StartHotKeys(settings);
  call.reply.Ok();
}

void StopHotKeys(LocalCall& call) {
  Profiler& profiler = call.node.stats().profiler();
  if (!profiler.tracks_hot_keys()) return call.reply.Null();
  profiler.StopHotKeys();
  call.reply.Ok();
}

void ResetHotKeys(LocalCall& call) {
  Profiler& profiler = call.node.stats().profiler();
  if (profiler.tracks_hot_keys())
    return call.reply.Error("ERR hotkey tracking session in progress, stop tracking first");
  profiler.ResetHotKeys();
  call.reply.Ok();
}

void ReplySelectedSlots(resp::Reply& reply, const std::bitset<store::kSlots>& slots,
                        const SlotSet& own) {
  const bool all = slots.none();
  std::vector<SlotRange> ranges;
  for (uint16_t slot = 0; slot < store::kSlots; ++slot) {
    if (all ? !own.Has(slot) : !slots[slot]) continue;
    if (ranges.empty() || ranges.back().last + 1 != slot) ranges.push_back({slot, slot});
    ranges.back().last = slot;
  }
  reply.Bulk("selected-slots");
  reply.Array(ranges.size());
  for (const SlotRange range : ranges) {
    reply.Array(range.first == range.last ? 1 : 2);
    reply.Integer(range.first);
    if (range.first != range.last) reply.Integer(range.last);
  }
}

void ReplyHeaviest(resp::Reply& reply, std::string_view name, const HeaviestKeys& keys,
                   size_t count) {
  const auto top = keys.Top(count);
  reply.Bulk(name);
  reply.Array(2 * top.size());
  for (const auto& [key, weight] : top) {
    reply.Bulk(key);
    reply.Integer(static_cast<int64_t>(weight));
  }
}

std::vector<std::pair<std::string_view, uint64_t>> SumsOf(const HotKeys& hot, Now now) {
  const HotKeys::Reading end = hot.ended ? *hot.ended : HotKeys::Reading::At(now);
  const bool slots = hot.settings.slots.any();
  const bool samples = slots && hot.settings.sample_ratio > 1;
  std::vector<std::pair<std::string_view, uint64_t>> sums;
  const auto add = [&](bool shown, std::string_view name, uint64_t value) {
    if (shown) sums.emplace_back(name, value);
  };
  add(samples, "sampled-commands-selected-slots-us", hot.sampled.us);
  add(slots, "all-commands-selected-slots-us", hot.in_slots.us);
  add(true, "all-commands-all-slots-us", hot.all.us);
  add(samples, "net-bytes-sampled-commands-selected-slots", hot.sampled.bytes);
  add(slots, "net-bytes-all-commands-selected-slots", hot.in_slots.bytes);
  add(true, "net-bytes-all-commands-all-slots", hot.all.bytes);
  add(true, "collection-start-time-unix-ms", hot.began.time.wall_ms);
  add(true, "collection-duration-ms", (end.time.boot_us - hot.began.time.boot_us) / 1000);
  add(hot.settings.by_cpu, "total-cpu-time-user-ms", end.user_ms - hot.began.user_ms);
  add(hot.settings.by_cpu, "total-cpu-time-sys-ms", end.system_ms - hot.began.system_ms);
  add(hot.settings.by_net, "total-net-bytes", hot.sampled.bytes);
  return sums;
}

void GetHotKeys(LocalCall& call) {
  const HotKeys* const hot = call.node.stats().profiler().hot_keys();
  resp::Reply& reply = call.reply;
  if (hot == nullptr) return reply.Null();
  const HotKeys::Settings& settings = hot->settings;
  const auto sums = SumsOf(*hot, call.node.now());
  reply.Array(1);
  reply.Map(3 + sums.size() + (settings.by_cpu ? 1 : 0) + (settings.by_net ? 1 : 0));
  reply.Bulk("tracking-active");
  reply.Integer(hot->ended ? 0 : 1);
  reply.Bulk("sample-ratio");
  reply.Integer(static_cast<int64_t>(settings.sample_ratio));
  ReplySelectedSlots(reply, settings.slots, call.node.machine().group().own.slots);
  for (const auto& [name, value] : sums) {
    reply.Bulk(name);
    reply.Integer(static_cast<int64_t>(value));
  }
  if (settings.by_cpu) ReplyHeaviest(reply, "by-cpu-time-us", hot->by_cpu, settings.count);
  if (settings.by_net) ReplyHeaviest(reply, "by-net-bytes", hot->by_net, settings.count);
}

constexpr uint32_t kFlags = store::kFlagAdmin | store::kFlagNoScript;

constexpr CommandRow kSubcommands[] = {
    {.name = "hotkeys|start",
     .arity = -2,
     .flags = kFlags,
     .scope = Scope::kNode,
     .docs = {"Starts to track the keys that cost this node most CPU time or network bytes.",
              "8.6.0", "server", "O(1)"},
     .syntax = "METRICS count [CPU] [NET] [COUNT k:integer] [DURATION seconds] [SAMPLE "
               "ratio:integer] [SLOTS count slot [slot ...]]",
     .tips = "request_policy:special",
     .local = StartHotKeys},
    {.name = "hotkeys|stop",
     .arity = 2,
     .flags = kFlags,
     .scope = Scope::kNode,
     .docs = {"Stops the tracking, and keeps its results.", "8.6.0", "server", "O(1)"},
     .tips = "request_policy:special",
     .local = StopHotKeys},
    {.name = "hotkeys|get",
     .arity = 2,
     .flags = kFlags,
     .scope = Scope::kNode,
     .docs = {"Shows the hottest keys of the running or the last tracking.", "8.6.0", "server",
              "O(1)"},
     .tips = "nondeterministic_output request_policy:special response_policy:special",
     .local = GetHotKeys},
    {.name = "hotkeys|reset",
     .arity = 2,
     .flags = kFlags,
     .scope = Scope::kNode,
     .docs = {"Frees the results of a stopped tracking.", "8.6.0", "server", "O(1)"},
     .tips = "request_policy:special",
     .local = ResetHotKeys},
    {.name = "hotkeys|help",
     .arity = 2,
     .flags = store::kFlagLoading | store::kFlagStale,
     .scope = Scope::kConnection,
     .docs = {"Lists the subcommands.", "8.6.1", "server", "O(1)"},
     .local = LocalHelp},
};
static_assert(store::ValidRows(kSubcommands));

constexpr CommandRow kRows[] = {
    {.name = "hotkeys",
     .arity = -2,
     .docs = {"Finds the keys that cause most of a node's load.", "8.6.0", "server",
              "That of the subcommand."},
     .subcommand_rows = kSubcommands,
     .subcommand_count = std::size(kSubcommands)},
};
static_assert(store::ValidRows(kRows));

}  // namespace

std::span<const CommandRow> HotKeyCommands() { return kRows; }

}  // namespace kvorum::server
