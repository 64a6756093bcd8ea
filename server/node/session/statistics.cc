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
                       .failed = stats.failed.Get() + stats.inner_failed.Get()};
  for (size_t i = 0; i < totals.histogram.size(); ++i) {
    totals.calls += stats.inner_us.CountIn(i);
    totals.histogram[i] = stats.us.CountIn(i) + stats.inner_us.CountIn(i);
  }
  return totals;
}

}  // namespace

void Statistics::AddCommand(const store::CommandRow& row) {
  commands_.emplace(&row, std::make_unique<CommandStats>());
}

void Statistics::Reset() {
  const store::MachineStats& machine = around_.machine().stats();
  base_ = {.connections_total = count_.connections_total.Get(),
           .connections_rejected = count_.connections_rejected.Get(),
           .evicted_clients = count_.evicted_clients.Get(),
           .commands = count_.commands.Get(),
           .bytes_in = count_.bytes_in.Get(),
           .bytes_out = count_.bytes_out.Get(),
           .error_replies = count_.error_replies.Get(),
           .expired_keys = machine.expired_keys.Get(),
           .expired_fields = machine.expired_fields.Get(),
           .evicted_keys = machine.evicted_keys.Get(),
           .keyspace_hits = machine.keyspace_hits.Get(),
           .keyspace_misses = machine.keyspace_misses.Get()};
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

void Statistics::CountInner(const store::CommandRow& row, Micros took, bool failed) {
  CommandStats& stats = Of(row);
  stats.inner_us.Observe(took);
  if (failed) stats.inner_failed.Add();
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

// Errors of forwarded and relayed commands are counted at the client's node.
void Statistics::CountError(const Session& session, std::string_view reply) {
  if (!IsOwnClient(session.source)) return;
  count_.error_replies.Add();
  std::string kind(reply.substr(1, reply.find_first_of(" \r") - 1));
  // A script chooses its own code, which becomes the name of a field in INFO.
  std::ranges::replace_if(
      kind, [](unsigned char c) { return c == ':' || c == '#' || c < ' ' || c == 0x7F; }, '_');
  const auto found = errors_.find(kind);
  if (found != errors_.end()) {
    ++found->second;
  } else {
    ++errors_[errors_.size() < kErrorKinds ? kind : "OTHER"];
  }
}

void Statistics::CountReply(Session& session, const store::CommandRow& row,
                            std::string_view reply) {
  session.NoteReply(reply.size());
  if (!reply.starts_with('-')) return;
  Of(row).failed.Add();
  CountError(session, reply);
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
