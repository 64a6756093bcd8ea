// SPDX-License-Identifier: Apache-2.0
//
// The scripts that EVALSHA can run. They are replicated state, so a script that was loaded once is
// still there after a change of leader. Scripts from SCRIPT LOAD are kept apart from those
// of EVAL, so that generated EVALs cannot push them out.
#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <string>
#include <string_view>

#include "absl/container/flat_hash_map.h"
#include "base/time.h"

namespace kvorum::store {

// The SHA-1 of a script in 40 lower-case hexadecimal digits: its name.
std::string ScriptName(std::string_view body);

// Scripts up to a size limit. It forgets the oldest first.
class ScriptQueue {
 public:
  static constexpr size_t kMaxBytes = size_t{16} << 20;

  // `name` is ScriptName(body). Null: there is no such script.
  [[nodiscard]] const std::string* Find(const std::string& name) const;
  void Add(const std::string& name, std::string_view body);
  void Remove(const std::string& name);

  // The oldest first.
  [[nodiscard]] const std::deque<std::string>& names() const { return order_; }
  [[nodiscard]] size_t size() const { return order_.size(); }
  [[nodiscard]] size_t bytes() const { return bytes_; }
  // For its size limit. No part of the state.
  [[nodiscard]] uint64_t evicted() const { return evicted_; }
  [[nodiscard]] uint64_t Fingerprint() const { return sum_; }
  void Save(std::string& out) const;
  // False: malformed.
  bool Load(std::string_view bytes);

 private:
  void Forget(const std::string& name);

  absl::flat_hash_map<std::string, std::string> bodies_;  // by name
  std::deque<std::string> order_;
  size_t bytes_ = 0;
  uint64_t evicted_ = 0;
  uint64_t sum_ = 0;  // of the names' hashes
};

class ScriptCache {
 public:
  static constexpr size_t kMaxScriptBytes = size_t{1} << 20;

  // `name` may be in any case. Null: there is no such script.
  [[nodiscard]] const std::string* Find(std::string_view name) const;
  // `name` is ScriptName(body).
  void Add(const std::string& name, std::string_view body) { evaluated_.Add(name, body); }
  // For SCRIPT LOAD, from kNewCommandsLevel on.
  void AddLoaded(const std::string& name, std::string_view body);
  void Clear();
  [[nodiscard]] std::deque<std::string> Names() const {
    std::deque<std::string> names = loaded_.names();
    names.insert(names.end(), evaluated_.names().begin(), evaluated_.names().end());
    return names;
  }
  // Snapshots have these in a record of their own. Save and Load cover the rest.
  [[nodiscard]] ScriptQueue& loaded() { return loaded_; }

  // Microseconds since 1970, later than in every earlier call, because rate limiters use the time
  // as a unique member. Only when the log's time was set back by a second or more, this goes back,
  // too.
  int64_t NextTime(UnixMs now, int64_t us_within = 0);
  // For keys that move to another shard.
  [[nodiscard]] int64_t last_time() const { return last_time_; }
  void RaiseLastTime(int64_t time) { last_time_ = std::max(last_time_, time); }

  [[nodiscard]] size_t size() const { return evaluated_.size() + loaded_.size(); }
  [[nodiscard]] size_t bytes() const { return evaluated_.bytes() + loaded_.bytes(); }
  [[nodiscard]] uint64_t evicted() const { return evaluated_.evicted() + loaded_.evicted(); }
  [[nodiscard]] uint64_t Fingerprint() const;
  void Save(std::string& out) const;
  // False: malformed.
  bool Load(std::string_view bytes);

 private:
  ScriptQueue evaluated_;
  ScriptQueue loaded_;
  int64_t last_time_ = 0;
};

}  // namespace kvorum::store
