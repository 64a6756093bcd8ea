// SPDX-License-Identifier: Apache-2.0
//
// The limits on the work of a script. They are no clocks: all replicas stop a script at the same
// instruction. There are two meters, and their prices are replicated behaviour.
//
// Work estimates CPU time in nominal nanoseconds, against the limit in the entry. It sees Lua's
// instructions, commands (Call::Charge) and the inside of Lua (store/lua/lua_work.cc).
//
// The budget counts instructions, and the steps of library functions. It stops the scripts of
// entries before kLargeScriptsLevel, and the code of libraries. For other scripts it is only a
// minimum, so that they get at least as far. Beyond it they run until their effort, which is their
// work and those steps, reaches a ceiling or has grown too much since their last command.
#pragma once

#include <algorithm>
#include <cstdint>
#include <utility>

#include "store/command/bounds.h"

namespace kvorum::store {

// Thrown through Lua when a limit is reached. A script's pcall may catch it, but the next
// instruction throws it again: see LuaMeter::Exhausted.
struct ScriptExhausted {};

class LuaMeter {
 public:
  static constexpr uint64_t kBudget = 300'000'000;

  static constexpr uint64_t kEffortWithoutCommand = 3'000'000'000;
  static constexpr uint64_t kEffortWithoutLimit = 600'000'000'000;

  // Without a ceiling, the budget stops the script.
  static void Begin(uint64_t most_effort = 0) {
    used = steps = 0;
    ceiling = most_effort;
    effort_limit = std::min(ceiling, kEffortWithoutCommand);
  }
  static void SetCeiling(uint64_t most_effort) {
    ceiling = most_effort;
    CommandRan();
  }
  // Calls this function every few milliseconds of a script, at a point where it may throw. Null:
  // none.
  static void SetCheckpoint(void (*function)()) {
    checkpoint = function;
    next_checkpoint = function == nullptr ? kNoLimit : used + work + kCheckpointUnits;
  }
  static void CommandRan() {
    effort_limit = std::min(ceiling, work + steps + kEffortWithoutCommand);
  }
  // For the steps of a library function.
  static void Charge(uint64_t units) {
    steps += units;
    ChargeBudget(units);
  }
  static void AddSteps(uint64_t units) { steps += units; }
  // For what is also counted as work.
  static void ChargeBudget(uint64_t units) {
    used += units;
    if (WouldExhaust(0)) throw ScriptExhausted();
    RunCheckpointIfDue();
  }
  static void LimitToBudget() { ceiling = effort_limit = 0; }
  static void Stop() {
    LimitToBudget();
    ChargeBudget(kBudget + 1);
  }
  [[nodiscard]] static bool WouldExhaust(uint64_t units) {
    return used + units > kBudget && work + steps >= effort_limit;
  }
  [[nodiscard]] static uint64_t spent() { return used; }

  // Counts work from zero while it lives. Then the count and the limit from before are back. So one
  // with kNoLimit hides work that only some replicas do.
  class WorkLimit {
   public:
    explicit WorkLimit(uint64_t limit)
        : outer_work_(std::exchange(work, 0)), outer_limit_(std::exchange(work_limit, limit)) {}
    WorkLimit(const WorkLimit&) = delete;
    WorkLimit& operator=(const WorkLimit&) = delete;
    ~WorkLimit() {
      work = outer_work_;
      work_limit = outer_limit_;
    }

   private:
    uint64_t outer_work_;
    uint64_t outer_limit_;
  };
  // For places that must not throw. The script stops at the next ChargeWork.
  static void AddWork(uint64_t ns) { work += ns; }
  static void ChargeWork(uint64_t ns) {
    work += ns;
    if (WorkExhausted()) throw ScriptExhausted();
    RunCheckpointIfDue();
  }
  [[nodiscard]] static uint64_t worked() { return work; }
  [[nodiscard]] static bool limits_work() { return work_limit != kNoLimit; }
  [[nodiscard]] static bool WorkExhausted() { return work > work_limit; }

  [[nodiscard]] static bool Exhausted() { return WouldExhaust(0) || WorkExhausted(); }

 private:
  static constexpr uint64_t kCheckpointUnits = 2'000'000;

  static void RunCheckpointIfDue() {
    if (used + work < next_checkpoint) [[likely]]
      return;
    SetCheckpoint(checkpoint);
    checkpoint();
  }

  static inline void (*checkpoint)() = nullptr;
  static inline uint64_t next_checkpoint = kNoLimit;
  static inline uint64_t used = 0;
  static inline uint64_t steps = 0;
  static inline uint64_t ceiling = 0;
  static inline uint64_t effort_limit = 0;
  static inline uint64_t work = 0;
  static inline uint64_t work_limit = kNoLimit;
};

}  // namespace kvorum::store
