// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <optional>
#include <string>

#include "store/machine.h"
#include "tests/store/fixture.h"

namespace kvorum::store {

// One replica with a fixed headroom. It is so large that the heap's slabs hide no excess.
class MeasuredMachine {
 public:
  static constexpr int64_t kHeadroom = 8 << 20;
  static constexpr UnixMs kNow = 1'700'000'000'000;

  struct Outcome {
    std::string reply;
    int64_t peak_bytes = 0;  // above what was allocated before, with the request
  };

  MeasuredMachine();

  // These two have no limits, and must succeed.
  void Write(const Words& words);
  void Log(Opcode opcode, const Words& words);
  // A write in an entry with limits, or a read.
  Outcome Run(const Words& words);
  // Builds the indexes and frees the garbage, which would hide what the next call allocates.
  void Settle();

  [[nodiscard]] Machine& machine() { return machine_; }

 private:
  Outcome Apply(Opcode opcode, const Words& words, const std::optional<EntryLimits>& limits);

  Machine machine_{{.least_allowance = kHeadroom}};
};

}  // namespace kvorum::store
