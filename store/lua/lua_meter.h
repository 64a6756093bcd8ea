// SPDX-License-Identifier: Apache-2.0
//
// The limits on the work of a script. They are no clocks: all replicas stop a script at the same
// instruction. There are two meters, and their prices are replicated behaviour.
//
// The first counts instructions, a few nanoseconds each, against a fixed budget. Library functions
// pay for the size of their arguments, because the hook that counts instructions does not see them.
//
// The second estimates CPU time in nominal nanoseconds, against the limit in the entry. It also
// sees the work of commands (Call::Charge) and inside of Lua (store/lua/lua_work.cc). Entries of
// older releases have no such limit, so the first meter must keep its prices.
#pragma once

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

  static void Begin() { used = 0; }
  static void Charge(uint64_t units) {
    used += units;
    if (used > kBudget) throw ScriptExhausted();
  }
  [[nodiscard]] static bool WouldExhaust(uint64_t units) { return used + units > kBudget; }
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
  }
  [[nodiscard]] static uint64_t worked() { return work; }
  [[nodiscard]] static bool limits_work() { return work_limit != kNoLimit; }
  [[nodiscard]] static bool WorkExhausted() { return work > work_limit; }

  [[nodiscard]] static bool Exhausted() { return used > kBudget || WorkExhausted(); }

 private:
  static inline uint64_t used = 0;
  static inline uint64_t work = 0;
  static inline uint64_t work_limit = kNoLimit;
};

}  // namespace kvorum::store
