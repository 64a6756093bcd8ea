// SPDX-License-Identifier: Apache-2.0
//
// The reads of commands on this node. Clients that keep copies of values (CLIENT TRACKING) and
// subscribers of `keymiss` events need it. Commands of clients, steps of transactions and calls by
// scripts are noted alike, because all of them pass RunCommand.
//
// Unlike the feed of changes, this is no part of the log: each node knows only the reads that it
// has served itself.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "store/command/command.h"
#include "store/command/keys.h"

namespace kvorum::store {

class ReadFeed {
 public:
  struct Miss {
    uint8_t database = 0;
    std::string key;
  };

  // From now on, keeps the keys that commands read, or does not. Forgets those that it has.
  void WantKeys(bool wanted) {
    wants_keys_ = wanted;
    keys_.clear();
    key_bytes_ = 0;
  }
  // Beyond so many bytes, further keys and misses of a command are dropped.
  void Limit(size_t bytes) { most_bytes_ = bytes; }
  [[nodiscard]] bool dropped_keys() const { return key_bytes_ > most_bytes_; }
  // Call it when the last command will be executed again.
  void Forget() {
    WantKeys(false);
    ForgetMisses();
  }
  // Another node reports them.
  void ForgetMisses() { misses_.clear(); }
  [[nodiscard]] bool wants_keys() const { return wants_keys_; }

  // A command is about to run. A script that only reads names the keys that it *may* read, so it is
  // skipped: its own commands name those that it does read.
  void Running(const CommandRow& row, Argv argv) {
    if (!wants_keys_ || !row.Has(kFlagReadonly) || row.Has(kFlagNoScript)) return;
    KeyList keys;
    KeysOf(row, argv, keys);
    for (const std::string_view key : keys) {
      key_bytes_ += sizeof(std::string) + key.size();
      if (!dropped_keys()) keys_.emplace_back(key);
    }
  }
  void Missed(uint8_t database, std::string_view key) {
    if (misses_.empty()) miss_bytes_ = 0;
    if (miss_bytes_ > most_bytes_) return;
    miss_bytes_ += sizeof(Miss) + key.size();
    misses_.push_back({database, std::string(key)});
  }

  [[nodiscard]] std::vector<std::string> TakeKeys() { return std::exchange(keys_, {}); }
  [[nodiscard]] bool has_misses() const { return !misses_.empty(); }
  [[nodiscard]] std::vector<Miss> TakeMisses() { return std::exchange(misses_, {}); }

 private:
  bool wants_keys_ = false;
  std::vector<std::string> keys_;
  std::vector<Miss> misses_;  // only while `keymiss` events are on
  size_t key_bytes_ = 0;
  size_t miss_bytes_ = 0;
  size_t most_bytes_ = SIZE_MAX;
};

}  // namespace kvorum::store
