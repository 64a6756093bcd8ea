// SPDX-License-Identifier: Apache-2.0
#include "server/node/session/statistics.h"

#include <algorithm>

#include "server/config/limits.h"
#include "store/entry/exec.h"

namespace kvorum::server {

namespace {

CommandTotals TotalsOf(const CommandStats& stats) {
  CommandTotals totals{.calls = stats.calls.Get(),
                       .us = *stats.executed_us,
                       .rejected = stats.rejected.Get(),
                       .failed = stats.failed.Get()};
  for (size_t i = 0; i < totals.histogram.size(); ++i) {
    totals.histogram[i] = stats.us.CountIn(i) + stats.inner_us.CountIn(i);
  }
  return totals;
}

// Another node gives these errors without a position when it refuses a command.
bool IsRefusal(std::string_view code) {
  constexpr std::string_view kCodes[] = {"CLUSTERDOWN", "CROSSSLOT", "LOADING", "MASTERDOWN",
                                         "MISCONF",     "NOPERM",    "OOM",     "READONLY"};
  return std::ranges::count(kCodes, code) > 0;
}

}  // namespace

void Statistics::AddCommand(const store::CommandRow& row) {
  commands_.emplace(&row, std::make_unique<CommandStats>());
  Of(row).executed_us = &executed_us_[row.name];
}

void Statistics::Reset() {
  base_ = {.connections_total = count_.connections_total.Get(),
           .connections_rejected = count_.connections_rejected.Get(),
           .evicted_clients = count_.evicted_clients.Get(),
           .input_disconnections = count_.input_disconnections.Get(),
           .output_disconnections = count_.output_disconnections.Get(),
           .commands = count_.commands.Get(),
           .bytes_in = count_.bytes_in.Get(),
           .bytes_out = count_.bytes_out.Get(),
           .error_replies = count_.error_replies.Get(),
           .expired_keys = count_.applied_expired_keys.Get(),
           .expired_fields = count_.applied_expired_fields.Get(),
           .evicted_keys = count_.store.evicted_keys.Get(),
           .keyspace_hits = count_.keyspace_hits.Get(),
           .keyspace_misses = count_.keyspace_misses.Get()};
  errors_.clear();
  profiler_.ResetSlotLoads();
  memory_peak_ = around_.machine().MemoryBytes();
  for (const auto& [row, command] : commands_) base_.by_command[row] = TotalsOf(*command);
}

CommandTotals Statistics::SinceReset(const store::CommandRow& row) const {
  CommandTotals totals = TotalsOf(Of(row));
  const auto found = base_.by_command.find(&row);
  if (found == base_.by_command.end()) return totals;
  const CommandTotals& base = found->second;
  totals.calls -= base.calls;
  totals.us -= base.us;
  totals.rejected -= base.rejected;
  totals.failed -= base.failed;
  for (size_t i = 0; i < totals.histogram.size(); ++i) totals.histogram[i] -= base.histogram[i];
  return totals;
}

void Statistics::CountCalls(const store::CommandRow& row, uint64_t calls) {
  Of(row).calls.Add(calls);
  count_.commands.Add(calls);
  // Scripts and transactions count by the commands inside.
  if (row.route == store::Route::kRead) count_.reads.Add(calls);
  if (row.route == store::Route::kWrite && !store::IsScript(row)) count_.writes.Add(calls);
}

void Statistics::CountInner(const store::CommandRow& row, uint64_t calls, Micros us,
                            uint64_t failed) {
  CountCalls(row, calls);
  CountExecution(row, us);
  CommandStats& stats = Of(row);
  stats.failed.Add(failed);
  for (auto left = static_cast<Micros>(calls); left > 0; --left) {
    stats.inner_us.Observe(us / left);
    us -= us / left;
  }
}

void Statistics::FollowStore(bool counts, bool is_live) {
  const store::MachineStats& from = around_.machine().stats();
  StoreCounters& to = count_.store;
  size_t i = 0;
  const auto follow = [&](const Counter& source, Counter& target) {
    const uint64_t before = std::exchange(store_seen_[i++], source.Get());
    if (counts) target.Add(source.Get() - before);
    return counts || is_live ? source.Get() - before : 0;
  };
  count_.applied_expired_keys.Add(follow(from.expired_keys, to.expired_keys));
  count_.applied_expired_fields.Add(follow(from.expired_fields, to.expired_fields));
  follow(from.evicted_keys, to.evicted_keys);
  follow(from.capture_events, to.capture_events);
  follow(from.capture_lost, to.capture_lost);
  follow(from.refused_for_memory, to.refused_for_memory);
  follow(from.replies_too_large, to.replies_too_large);
  follow(from.scripts_stopped, to.scripts_stopped);
  const uint64_t half_done = to.scripts_half_done.Get();
  follow(from.scripts_half_done, to.scripts_half_done);
  if (to.scripts_half_done.Get() == half_done) return;
  around_.host().LogRarely(Host::Nuisance::kHalfDoneScript,
                           "a limit has stopped script " + from.last_half_done +
                               " after it had written. Its writes stay: see docs/limits.md");
}

Rates::PerSecond Statistics::PerSecond() const {
  return rates_.At(around_.now().boot_us, Totals());
}

void Statistics::Sample() {
  profiler_.StopHotKeysIfDue();
  const Micros now = around_.now().boot_us;
  if (!rates_.Due(now)) return;
  rates_.Sample(now, Totals());
  count_.input_peak.Age(now);
  count_.output_peak.Age(now);
  memory_peak_ = std::max(memory_peak_, around_.machine().MemoryBytes());
}

void Statistics::CountReply(const OpenCall& call, std::string_view reply, Position position) {
  if (call.fate == OpenCall::Fate::kAbandoned) return count_.abandoned.Add();
  count_.replies.Add();
  if (reply.starts_with('-')) return CountErrorReply(call, reply.substr(1), position);
  if (call.row == nullptr) return;
  CommandStats& stats = Of(*call.row);
  if (call.fate == OpenCall::Fate::kRejected) return stats.rejected.Add();
  CountCalls(*call.row, 1);
  NoteLatency(stats, call.since);
}

void Statistics::CountErrorReply(const OpenCall& call, std::string_view error, Position position) {
  const std::string_view code = error.substr(0, error.find_first_of(" \r"));
  CountError(code);
  // A script may use these codes for errors of its own.
  for (const std::string_view start : {"OOM command ", "OOM allow-oom ", "MISCONF Errors "}) {
    if (error.starts_with(start)) no_room_at_ = around_.now().boot_us;
  }
  if (error.starts_with(kInDoubt)) count_.indoubt.Add();
  // A script's error has a position.
  if (code == "CLUSTERDOWN" && position.index == Index()) count_.park_timeouts.Add();
  if (call.row == nullptr) return;
  CommandStats& stats = Of(*call.row);
  const bool rejected =
      call.fate == OpenCall::Fate::kRejected || (position.index == Index() && IsRefusal(code));
  (rejected ? stats.rejected : stats.failed).Add();
  if (!rejected) CountCalls(*call.row, 1);
  // Quick refusals would make the latency look better than it is.
  if (!rejected || code == "CLUSTERDOWN") NoteLatency(stats, call.since);
}

void Statistics::NoteLatency(CommandStats& stats, Micros since) {
  if (since == OpenCall::kUntimed) return;
  if (answered_.empty() || answered_.back().us != &stats.us || answered_.back().since != since) {
    answered_.push_back({&stats.us, since, 0});
  }
  ++answered_.back().count;
}

void Statistics::EndTurn(Micros now) {
  for (const Answered& one : answered_) one.us->Observe(now - one.since, one.count);
  answered_.clear();
}

void Statistics::CountError(std::string_view code) {
  count_.error_replies.Add();
  const auto* const other = std::prev(std::end(kErrorCodes));
  const auto* const known = std::find(std::begin(kErrorCodes), other, code);
  count_.errors[static_cast<size_t>(known - std::begin(kErrorCodes))].Add();
  // A script chooses its own code, which becomes the name of a field in INFO.
  std::string kind(code);
  std::ranges::replace_if(
      kind, [](unsigned char c) { return c == ':' || c == '#' || c < ' ' || c == 0x7F; }, '_');
  const bool fits = known != other || errors_.size() < kErrorKinds || errors_.contains(kind);
  ++errors_[fits ? kind : "OTHER"];
}

}  // namespace kvorum::server
