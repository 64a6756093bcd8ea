// SPDX-License-Identifier: Apache-2.0
#include "server/node/session/statistics.h"

#include <algorithm>

#include "server/config/limits.h"
#include "server/node/session/session.h"
#include "store/command/description.h"

namespace kvorum::server {

namespace {

CommandTotals TotalsOf(const CommandStats& stats) {
  CommandTotals totals{.calls = stats.calls.Get(),
                       .us = stats.us.SumUs() + stats.inner_us.SumUs(),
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
}

void Statistics::Reset() {
  base_ = {.connections_total = count_.connections_total.Get(),
           .connections_rejected = count_.connections_rejected.Get(),
           .evicted_clients = count_.evicted_clients.Get(),
           .commands = count_.commands.Get(),
           .bytes_in = count_.bytes_in.Get(),
           .bytes_out = count_.bytes_out.Get(),
           .error_replies = count_.error_replies.Get(),
           .expired_keys = count_.store.expired_keys.Get(),
           .expired_fields = count_.store.expired_fields.Get(),
           .evicted_keys = count_.store.evicted_keys.Get(),
           .keyspace_hits = count_.keyspace_hits.Get(),
           .keyspace_misses = count_.keyspace_misses.Get()};
  errors_.clear();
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
  if (row.route == store::Route::kLocal || store::IsScript(row)) return;
  (row.route == store::Route::kRead ? count_.reads : count_.writes).Add(calls);
}

void Statistics::CountInner(const store::CommandRow& row, uint64_t calls, Micros us,
                            uint64_t failed) {
  CountCalls(row, calls);
  CommandStats& stats = Of(row);
  stats.failed.Add(failed);
  for (auto left = static_cast<Micros>(calls); left > 0; --left) {
    stats.inner_us.Observe(us / left);
    us -= us / left;
  }
}

void Statistics::FollowStore(bool counts) {
  const store::MachineStats& from = around_.machine().stats();
  StoreCounters& to = count_.store;
  size_t i = 0;
  const auto follow = [&](const Counter& source, Counter& target) {
    const uint64_t before = std::exchange(store_seen_[i++], source.Get());
    if (counts) target.Add(source.Get() - before);
  };
  follow(from.expired_keys, to.expired_keys);
  follow(from.expired_fields, to.expired_fields);
  follow(from.evicted_keys, to.evicted_keys);
  follow(from.refused_for_memory, to.refused_for_memory);
  follow(from.replies_too_large, to.replies_too_large);
  follow(from.scripts_stopped, to.scripts_stopped);
}

Rates::PerSecond Statistics::PerSecond() const {
  return rates_.At(around_.now().boot_us, Totals());
}

void Statistics::Sample() {
  const Micros now = around_.now().boot_us;
  if (!rates_.Due(now)) return;
  rates_.Sample(now, Totals());
  memory_peak_ = std::max(memory_peak_, around_.machine().MemoryBytes());
}

void Statistics::CountReply(const OpenCall& call, std::string_view reply, Position position) {
  if (call.fate == OpenCall::Fate::kAbandoned) return count_.abandoned.Add();
  count_.replies.Add();
  const bool error = reply.starts_with('-');
  const std::string_view code = error ? reply.substr(1, reply.find_first_of(" \r") - 1) : "";
  if (error) CountError(code);
  if (error && reply.substr(1).starts_with(kInDoubt)) count_.indoubt.Add();
  // A script's error has a position.
  if (code == "CLUSTERDOWN" && position.index == Index()) count_.park_timeouts.Add();
  if (call.row == nullptr) return;
  CommandStats& stats = Of(*call.row);
  const bool rejected = call.fate == OpenCall::Fate::kRejected ||
                        (error && position.index == Index() && IsRefusal(code));
  if (rejected) {
    stats.rejected.Add();
  } else {
    CountCalls(*call.row, 1);
    if (error) stats.failed.Add();
  }
  // Quick refusals would make the latency look better than it is.
  if (call.since != OpenCall::kUntimed && (!rejected || code == "CLUSTERDOWN")) {
    answered_.push_back({&stats.us, call.since});
  }
}

void Statistics::EndTurn(Micros now) {
  for (const Answered& one : answered_) one.us->Observe(now - one.since);
  answered_.clear();
}

void Statistics::CountError(std::string_view code) {
  count_.error_replies.Add();
  const auto* const other = std::prev(std::end(kErrorCodes));
  const auto* const known = std::find(std::begin(kErrorCodes), other, code);
  count_.errors[static_cast<size_t>(known - std::begin(kErrorCodes))].Add();
  if (code == "OOM" || code == "MISCONF") no_room_at_ = around_.now().boot_us;
  // A script chooses its own code, which becomes the name of a field in INFO.
  std::string kind(code);
  std::ranges::replace_if(
      kind, [](unsigned char c) { return c == ':' || c == '#' || c < ' ' || c == 0x7F; }, '_');
  const bool fits = known != other || errors_.size() < kErrorKinds || errors_.contains(kind);
  ++errors_[fits ? kind : "OTHER"];
}

bool Statistics::IsSlow(Micros took) const {
  const Config& config = around_.config();
  const Micros latency = Micros{1000} * static_cast<Micros>(config.latency_threshold_ms);
  return (config.slowlog_slower_than_us >= 0 && took >= config.slowlog_slower_than_us) ||
         (latency != 0 && took >= latency);
}

void Statistics::NoteDuration(const Session& session, const store::CommandRow& row,
                              store::Argv argv, Micros took) {
  if (!IsSlow(took)) return;
  const Config& config = around_.config();
  const int64_t at_s = around_.now().wall_ms / 1000;
  const auto threshold_ms = static_cast<int64_t>(config.latency_threshold_ms);
  if (threshold_ms != 0 && took / 1000 >= threshold_ms) {
    latency_.Add(row.Has(store::kFlagFast) ? "fast-command" : "command", at_s, took / 1000);
  }
  const bool logged = config.slowlog_slower_than_us >= 0 && took >= config.slowlog_slower_than_us &&
                      !row.Has(store::kFlagSkipSlowlog);
  if (!logged) return;
  slow_log_.Add({.at_s = at_s,
                 .took = took,
                 .argv = SlowLog::Cut(store::WithoutSecrets(row, argv)),
                 .client = session.peer_address,
                 .client_name = session.name},
                config.slowlog_max_len);
}

}  // namespace kvorum::server
