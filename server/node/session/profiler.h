// SPDX-License-Identifier: Apache-2.0
//
// Looks at single commands where they are executed, for SLOWLOG, COMMANDLOG, LATENCY, HOTKEYS and
// CLUSTER SLOT-STATS. That is the leader for a write, and the client's node for a read. While none
// of these wants a command, it costs a few comparisons.
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <memory>
#include <vector>

#include "server/node/context/surroundings.h"
#include "server/node/session/hot_keys.h"
#include "server/node/session/slow_log.h"
#include "store/command/command.h"
#include "store/entry/envelope.h"

namespace kvorum::server {

struct Session;

// The node's thread.
class Profiler {
 public:
  enum class LogKind : uint8_t { kSlow, kLargeRequest, kLargeReply };
  struct SlotLoad {
    uint64_t us = 0;
    uint64_t bytes_in = 0;
    uint64_t bytes_out = 0;
  };

  // A fast command with a short request and a short reply takes less than this.
  static constexpr Micros kQuickUs = 100;

  explicit Profiler(const Surroundings& around) : around_(around) { FollowConfig(); }
  // Call it after a directive has changed.
  void FollowConfig();

  // Whether a command that takes so long is of interest.
  [[nodiscard]] bool WantsTime(Micros took) const { return took >= least_us_; }
  // Whether to call Note. `bytes`: at least those of the arguments, and those of the reply.
  [[nodiscard]] bool Wants(Micros took, size_t bytes) const {
    return WantsTime(took) || bytes >= least_bytes_;
  }
  void Note(const Session& session, const store::CommandRow& row, store::Argv argv, Micros took,
            size_t reply_bytes, bool is_logged = false);
  // The same for a command of the entry that is being applied.
  void NoteLogged(const Session& session, const store::CommandRow& row,
                  store::EnvelopeCommand command, Micros took, size_t reply_bytes);

  // Whether a command that takes so long belongs in SLOWLOG.
  [[nodiscard]] bool IsSlow(Micros took) const { return took >= slow_us_; }
  // Keeps a slow command of the running transaction or script, until that is noted itself. So a try
  // that is dropped leaves no entry.
  void NoteInner(const store::CommandRow& row, store::Argv argv, Micros took);
  void ForgetInner() {
    if (!slow_inner_.empty()) slow_inner_.clear();
  }

  [[nodiscard]] SlowLog& log(LogKind kind) { return logs_[static_cast<size_t>(kind)]; }
  [[nodiscard]] LatencyMonitor& latency() { return latency_; }
  // By slot. Empty without cluster-slot-stats-enabled.
  [[nodiscard]] const std::vector<SlotLoad>& slot_loads() const { return slot_loads_; }
  void ResetSlotLoads() { slot_loads_.assign(slot_loads_.size(), {}); }

  // nullptr: there is no session, not even a stopped one.
  [[nodiscard]] const HotKeys* hot_keys() const { return hot_keys_.get(); }
  [[nodiscard]] bool tracks_hot_keys() const { return hot_keys_ != nullptr && !hot_keys_->ended; }
  void StartHotKeys(const HotKeys::Settings& settings);
  void StopHotKeys();
  void ResetHotKeys() { hot_keys_.reset(); }
  // Once a turn.
  void StopHotKeysIfDue();

 private:
  // False: no inner command was slow.
  bool LogInner(const Session& session);
  void NoteKeys(const store::CommandRow& row, store::Argv argv, const SlotLoad& load);

  const Surroundings& around_;
  Micros least_us_ = 0;
  Micros slow_us_ = 0;
  size_t least_bytes_ = 0;
  std::array<SlowLog, 3> logs_;
  std::deque<SlowLog::Entry> slow_inner_;
  LatencyMonitor latency_;
  std::vector<SlotLoad> slot_loads_;
  std::unique_ptr<HotKeys> hot_keys_;
};

}  // namespace kvorum::server
