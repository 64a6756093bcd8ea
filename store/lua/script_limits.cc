// SPDX-License-Identifier: Apache-2.0
#include "store/lua/script_limits.h"

#include <atomic>

#include "store/lua/lua_meter.h"
#include "store/lua/lua_redis.h"
#include "store/lua/script_intent.h"

namespace kvorum::store {
namespace {

// A shorter script gains nothing from being killable.
constexpr uint64_t kCheckpointsOfProbe = 8;

std::atomic<bool> in_untimed_script = false;
std::atomic<bool> read_is_overdue = false;

uint64_t MostEffort(const EntryLimits& limits) {
  if (limits.lua_bytes == 0) return 0;
  return limits.work == kNoLimit ? LuaMeter::kEffortWithoutLimit : limits.work;
}

void DecideOnLongRead(ScriptRun& run) {
  const uint64_t most_effort = MostEffort(run.call.bounds().limits);
  run.is_long_read = most_effort != 0 && (!run.may_write || !NamesWrite(run));
  if (!run.is_long_read) return;
  LuaMeter::SetCeiling(most_effort);
  in_untimed_script.store(true, std::memory_order_relaxed);
}

void EndRun() {
  LuaMeter::SetCheckpoint(nullptr);
  LuaMeter::Stop();
}

void AtCheckpoint() {
  ScriptRun& run = *ScriptRun::current;
  if (LuaMeter::Exhausted()) return;
  const bool is_first = ++run.checkpoints == 1;
  const bool is_tried = run.call.is_tried_as_read();
  if (is_tried && is_first) DecideOnLongRead(run);
  if (is_tried && run.call.has_met_overdue() && !run.call.accepts_stale()) {
    run.needs_log = run.call.GivesUpAsRead();
    return EndRun();
  }
  if (bool* const reads_long = run.call.bounds().reads_long) {
    if (run.is_long_read && run.checkpoints < kCheckpointsOfProbe) return;
    *reads_long |= run.is_long_read;
    return EndRun();
  }
  if (!is_tried && read_is_overdue.load(std::memory_order_relaxed)) LuaMeter::LimitToBudget();
  run.is_killed = run.call.IsKilled(is_first);
  if (run.is_killed) EndRun();
}

}  // namespace

void BeginLimits(ScriptRun& run) {
  const Call& call = run.call;
  LuaMeter::Begin(call.is_tried_as_read() ? 0 : MostEffort(run.call.bounds().limits));
  LuaMeter::SetCheckpoint(call.is_in_log() ? nullptr : AtCheckpoint);
  in_untimed_script.store(call.is_in_log(), std::memory_order_relaxed);
  read_is_overdue.store(false, std::memory_order_relaxed);
}

void EndLimits() {
  LuaMeter::SetCheckpoint(nullptr);
  in_untimed_script.store(false, std::memory_order_relaxed);
}

bool HasEffortLimit(const ScriptRun& run) {
  return LuaMeter::limits_work() || MostEffort(run.call.bounds().limits) != 0;
}

bool IsInUntimedScript() { return in_untimed_script.load(std::memory_order_relaxed); }

void HurryReadScript() { read_is_overdue.store(true, std::memory_order_relaxed); }

}  // namespace kvorum::store
