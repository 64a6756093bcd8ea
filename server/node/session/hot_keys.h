// SPDX-License-Identifier: Apache-2.0
//
// A session of HOTKEYS: the keys on which this node spends most CPU time and network bytes.
#pragma once

#include <bitset>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "absl/container/flat_hash_map.h"
#include "base/rng.h"
#include "base/time.h"
#include "store/keyspace/slot.h"

namespace kvorum::server {

// The heaviest keys of an endless sequence, in bounded memory (Metwally et al., "Space-Saving",
// 2005). A key that was dropped meanwhile shows too small a weight.
class HeaviestKeys {
 public:
  static constexpr size_t kKept = 1024;
  static constexpr size_t kKeyBytes = 1024;  // longer keys are cut

  void Add(std::string_view key, uint64_t weight);
  // Heaviest first.
  [[nodiscard]] std::vector<std::pair<std::string_view, uint64_t>> Top(size_t count) const;

 private:
  struct Weight {
    uint64_t seen = 0;
    uint64_t most = 0;  // with what the key may have had before it was dropped
  };

  absl::flat_hash_map<std::string, Weight> weights_;
  uint64_t most_dropped_ = 0;
};

struct CommandLoad {
  uint64_t us = 0;
  uint64_t bytes = 0;
};

struct HotKeys {
  struct Settings {
    bool by_cpu = false;
    bool by_net = false;
    size_t count = 10;
    Micros duration_us = 0;  // 0: until it is stopped
    uint64_t sample_ratio = 1;
    std::bitset<store::kSlots> slots;  // none: all
  };
  // The process's CPU time in milliseconds, and the clock.
  struct Reading {
    int64_t user_ms = 0;
    int64_t system_ms = 0;
    Now time;

    static Reading At(Now time);
  };

  // The keys of a command share its load.
  void Note(std::span<const std::string_view> keys, CommandLoad load);

  Settings settings;
  Reading began;
  std::optional<Reading> ended{};
  CommandLoad all{};
  CommandLoad in_slots{};
  CommandLoad sampled{};
  HeaviestKeys by_cpu{};
  HeaviestKeys by_net{};
  Rng rng{1};
};

}  // namespace kvorum::server
