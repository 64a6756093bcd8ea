// SPDX-License-Identifier: Apache-2.0
#include "server/node/session/profiler.h"

#include <algorithm>
#include <limits>
#include <utility>

#include "server/node/session/session.h"
#include "store/command/description.h"
#include "store/command/keys.h"
#include "store/entry/as_user.h"
#include "store/entry/exec.h"
#include "store/search/shards.h"

namespace kvorum::server {
namespace {

struct LogRule {
  int64_t threshold;  // -1: off
  uint64_t most_entries;
};

// By Profiler::LogKind.
std::array<LogRule, 3> LogRulesOf(const Config& config) {
  return {{{config.slowlog_slower_than_us, config.slowlog_max_len},
           {config.large_request_bytes, config.large_request_max_len},
           {config.large_reply_bytes, config.large_reply_max_len}}};
}

// As a client sends it: an array of bulk strings.
size_t BytesInResp(store::Argv argv) {
  const auto line = [](size_t number) {
    size_t bytes = 4;
    for (; number >= 10; number /= 10) ++bytes;
    return bytes;
  };
  size_t bytes = line(argv.size());
  for (const std::string_view argument : argv) bytes += line(argument.size()) + argument.size() + 2;
  return bytes;
}

}  // namespace

void Profiler::FollowConfig() {
  const Config& config = around_.config();
  const auto rules = LogRulesOf(config);
  for (size_t kind = 0; kind < rules.size(); ++kind) logs_[kind].Trim(rules[kind].most_entries);
  slot_loads_.resize(config.slot_stats ? store::kSlots : 0);
  // Without a sign, -1 is the highest threshold.
  least_bytes_ = std::min<size_t>(config.large_request_bytes, config.large_reply_bytes);
  slow_us_ = config.slowlog_slower_than_us < 0 ? std::numeric_limits<Micros>::max()
                                               : config.slowlog_slower_than_us;
  least_us_ = slow_us_;
  if (config.latency_threshold_ms != 0)
    least_us_ = std::min(least_us_, 1000 * static_cast<Micros>(config.latency_threshold_ms));
  if (config.slot_stats || tracks_hot_keys()) least_us_ = 0;
}

void Profiler::Note(const Session& session, const store::CommandRow& row, store::Argv argv,
                    Micros took, size_t reply_bytes, bool is_logged) {
  const Config& config = around_.config();
  const int64_t at_s = around_.now().wall_ms / 1000;
  const auto threshold_ms = static_cast<int64_t>(config.latency_threshold_ms);
  if (threshold_ms != 0 && took / 1000 >= threshold_ms) {
    latency_.Add(row.Has(store::kFlagFast) ? "fast-command" : "command", at_s, took / 1000);
  }
  const SlotLoad load{static_cast<uint64_t>(took), BytesInResp(argv), reply_bytes};
  // The load of keys is summed over nodes, so a write counts only at the leader.
  const bool counts = !is_logged || around_.member().core().IsLeader();
  if (counts && (config.slot_stats || tracks_hot_keys())) NoteKeys(row, argv, load);
  const bool is_exec = &row == &store::ExecRow();
  const bool has_slow_inner =
      (is_exec || row.script != store::ScriptBy::kNone) && LogInner(session);
  if (row.Has(store::kFlagSkipSlowlog)) return;
  const auto rules = LogRulesOf(config);
  const uint64_t amounts[] = {load.us, load.bytes_in, load.bytes_out};
  for (size_t kind = 0; kind < rules.size(); ++kind) {
    if (amounts[kind] < static_cast<uint64_t>(rules[kind].threshold)) continue;
    // EXEC appears only if it is slow as the sum of quick commands.
    if (is_exec && has_slow_inner && kind == static_cast<size_t>(LogKind::kSlow)) continue;
    // The steps of a transaction are encoded, and may hold passwords.
    const store::Argv shown = is_exec ? argv.first(1) : store::search::ClientWordsOf(row, argv);
    logs_[kind].Add({.at_s = at_s,
                     .amount = static_cast<int64_t>(amounts[kind]),
                     .argv = SlowLog::Cut(store::WithoutSecrets(row, shown)),
                     .client = session.caller().address,
                     .client_name = session.caller().name},
                    rules[kind].most_entries);
  }
}

void Profiler::NoteLogged(const Session& session, const store::CommandRow& row,
                          store::EnvelopeCommand command, Micros took, size_t reply_bytes) {
  store::LookThroughAs(command);
  command.args[0] = row.name.substr(0, row.name.find('|'));
  Note(session, row, command.args, took, reply_bytes, /*is_logged=*/true);
}

void Profiler::NoteInner(const store::CommandRow& row, store::Argv argv, Micros took) {
  if (row.Has(store::kFlagSkipSlowlog)) return;
  SlowLog::Entry& entry = slow_inner_.emplace_back();
  entry.amount = took;
  entry.argv = SlowLog::Cut(store::WithoutSecrets(row, argv));
  if (slow_inner_.size() > around_.config().slowlog_max_len) slow_inner_.pop_front();
}

bool Profiler::LogInner(const Session& session) {
  if (slow_inner_.empty()) return false;
  const Caller caller = session.caller();
  for (SlowLog::Entry& entry : slow_inner_) {
    entry.at_s = around_.now().wall_ms / 1000;
    entry.client = caller.address;
    entry.client_name = caller.name;
    log(LogKind::kSlow).Add(std::move(entry), around_.config().slowlog_max_len);
  }
  slow_inner_.clear();
  return true;
}

void Profiler::NoteKeys(const store::CommandRow& row, store::Argv argv, const SlotLoad& load) {
  store::KeyList keys;
  store::ForEachCommandIn(row, argv, [&](const store::CommandRow& one, store::Argv its_argv) {
    store::KeyList its_keys;
    store::KeysOf(one, its_argv, its_keys);
    keys.insert(keys.end(), its_keys.begin(), its_keys.end());
  });
  if (tracks_hot_keys()) hot_keys_->Note(keys, {load.us, load.bytes_in + load.bytes_out});
  if (keys.empty() || slot_loads_.empty()) return;
  SlotLoad& sum = slot_loads_[store::SlotOf(keys.front())];
  sum = {sum.us + load.us, sum.bytes_in + load.bytes_in, sum.bytes_out + load.bytes_out};
}

void Profiler::StartHotKeys(const HotKeys::Settings& settings) {
  hot_keys_ = std::make_unique<HotKeys>(HotKeys{settings, HotKeys::Reading::At(around_.now())});
  FollowConfig();
}

void Profiler::StopHotKeys() {
  hot_keys_->ended = HotKeys::Reading::At(around_.now());
  FollowConfig();
}

void Profiler::StopHotKeysIfDue() {
  if (!tracks_hot_keys() || hot_keys_->settings.duration_us == 0) return;
  if (around_.now().boot_us - hot_keys_->began.time.boot_us >= hot_keys_->settings.duration_us)
    StopHotKeys();
}

}  // namespace kvorum::server
