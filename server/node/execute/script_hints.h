// SPDX-License-Identifier: Apache-2.0
//
// Which scripts have only read lately. Such a script is tried as a read, which needs no entry of
// the log. If it then wants to write, it is stopped before anything has happened, and goes through
// the log. So a wrong hint only costs time. A script that keeps writing is tried ever more rarely,
// and the poll of a worker that seldom finds a job is tried again soon.
#pragma once

#include <xxhash.h>
#include <algorithm>
#include <cstdint>
#include <string_view>

#include "absl/container/flat_hash_map.h"

namespace kvorum::server {

class ScriptHints {
 public:
  using Key = uint64_t;
  // `script`: its text, its SHA-1, or the name of a function. `version` tells apart the functions
  // that have had this name.
  static Key KeyOf(std::string_view script, uint64_t version) {
    return XXH3_64bits_withSeed(script.data(), script.size(), version);
  }

  // Counts the call. The first one goes through the log, because EVAL must leave its script in the
  // cache.
  bool TryAsRead(Key script) {
    if (hints_.size() >= kMostScripts) hints_.clear();
    Hint& hint = hints_[script];
    if (hint.logged_calls > 0) {
      --hint.logged_calls;
      return false;
    }
    hint.pause /= 2;
    return true;
  }
  [[nodiscard]] bool IsNew(Key script) const { return !hints_.contains(script); }
  // Its first call is tried as a read, too, because only a read can be killed.
  void NoteLongRead(Key script) { hints_[script] = {.logged_calls = 0, .reads_long = true}; }
  [[nodiscard]] bool IsLongRead(Key script) const {
    const auto hint = hints_.find(script);
    return hint != hints_.end() && hint->second.reads_long && hint->second.logged_calls == 0;
  }
  void NeededLog(Key script) {
    Hint& hint = hints_[script];
    hint.pause = std::clamp<uint32_t>(4 * hint.pause, kLeastPause, kMostPause);
    hint.logged_calls = hint.pause;
  }

 private:
  struct Hint {
    uint32_t logged_calls = 1;  // so many calls still go through the log
    uint32_t pause = 0;         // it doubles with each try that fails, and halves with each other
    bool reads_long = false;
  };
  static constexpr size_t kMostScripts = 4096;
  static constexpr uint32_t kLeastPause = 2;
  static constexpr uint32_t kMostPause = 256;

  absl::flat_hash_map<Key, Hint> hints_;
};

}  // namespace kvorum::server
