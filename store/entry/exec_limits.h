// SPDX-License-Identifier: Apache-2.0
//
// Keeps a transaction from destroying what it could not read. After a limit of the entry has
// refused a step, later steps that would remove or overwrite its keys are refused too. All other
// steps run (docs/decisions/0056-owed-replies.md).
//
// Most replicas write no reply, and the others use their client's protocol. So a read whose keys a
// later step destroys is rehearsed on all replicas, and the size of that reply decides. A write
// cannot be rehearsed, so it asks Call::OwesReply.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string_view>
#include <utility>

#include "absl/container/flat_hash_map.h"
#include "store/command/call.h"

namespace kvorum::store {

class StepLimits {
 public:
  StepLimits(Call& exec, Argv steps) : exec_(exec), steps_(steps) {}
  StepLimits(const StepLimits&) = delete;
  StepLimits& operator=(const StepLimits&) = delete;
  ~StepLimits() { exec_.bounds().spared = nullptr; }

  // Runs or refuses steps[number].
  void Run(const InnerCalls::Inner& step, size_t number);

 private:
  // The number of the last step that may destroy each key, and any key.
  struct Destroyers {
    absl::flat_hash_map<std::pair<uint8_t, std::string_view>, size_t> by_key;
    size_t of_any = 0;
    size_t last = 0;  // of those in by_key
  };

  [[nodiscard]] Destroyers FindDestroyers(size_t first) const;
  [[nodiscard]] bool LosesItsKeys(const InnerCalls::Inner& read, size_t number);
  // False: the error was written.
  [[nodiscard]] bool ReserveReplyOf(const InnerCalls::Inner& read, size_t number);

  Call& exec_;
  Argv steps_;
  SparedKeys spared_;
  std::optional<Destroyers> destroyers_;
  uint64_t most_rehearsed_ = kNoLimit;  // bytes
};

}  // namespace kvorum::store
