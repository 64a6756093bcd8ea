// SPDX-License-Identifier: Apache-2.0
//
// Which scripts have only read lately. Such a script is tried as a read, which needs no entry of
// the log. If it then wants to write, it is stopped before anything has happened, and goes through
// the log. So a wrong hint only costs time.
#pragma once

#include <xxhash.h>
#include <cstdint>
#include <string_view>

#include "absl/container/flat_hash_map.h"

namespace kvorum::server {

class ScriptHints {
 public:
  // `script`: its text, its SHA-1, or the name of a function. Counts the call. The first one goes
  // through the log, because EVAL must leave its script in the cache.
  bool TryAsRead(std::string_view script) {
    if (hints_.size() >= kMostScripts) hints_.clear();
    uint32_t& left = hints_.try_emplace(KeyOf(script), 1).first->second;
    if (left == 0) return true;
    --left;
    return false;
  }
  void NeededLog(std::string_view script) { hints_[KeyOf(script)] = kCallsAfterWrite; }

 private:
  static constexpr size_t kMostScripts = 4096;
  static constexpr uint32_t kCallsAfterWrite = 256;
  static uint64_t KeyOf(std::string_view script) {
    return XXH3_64bits(script.data(), script.size());
  }

  absl::flat_hash_map<uint64_t, uint32_t> hints_;  // so many calls still go through the log
};

}  // namespace kvorum::server
