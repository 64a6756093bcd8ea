// SPDX-License-Identifier: Apache-2.0
//
// The source's leader in a slot migration (docs/decisions/0037-slot-migration.md).
//
//   source   job ... writes go on ............ | CUT | .......... | GIVE or KEEP |
//                 \ BEGIN  \ keys, commands          \ LAST / READY        \ shard map
//   target         | piece | piece | piece | ...      | piece |              | ADOPT or DROP |
//
// Jobs are replicated state. A run lives only in this leader's memory: its successor keeps a range
// that is closed, and begins another run.
#pragma once

#include <cstdint>
#include <limits>
#include <optional>
#include <string>

#include "base/rng.h"
#include "base/stats.h"
#include "server/node/context/surroundings.h"
#include "server/node/migration/piece_window.h"
#include "store/keyspace/migration_state.h"

namespace kvorum::server {

class Batches;
class Room;
class ShardMapCache;

// The node's thread.
class SlotSender {
 public:
  SlotSender(Surroundings& around, const ShardMapCache& map, Batches& batches, const Room& room,
             uint64_t seed)
      : around_(around), map_(map), batches_(batches), room_(room), rng_(seed) {}

  // Call it once a turn, when no batch is open: the writes that have passed the slot gate go first.
  void Tend();
  void OnAck(const SlotAck& ack);
  [[nodiscard]] bool WantsTurn() const;
  [[nodiscard]] Micros NextWakeup() const { return wake_at_; }

  // Of this node's run; all 0 without one.
  struct Progress {
    uint64_t percent = 0;  // of the range's keys
    uint64_t sent_bytes = 0;
    uint64_t backlog_bytes = 0;
    UnixMs acked_at = 0;
  };
  [[nodiscard]] Progress progress() const;
  [[nodiscard]] const Counter& sent_bytes() const { return sent_bytes_; }

 private:
  using Job = store::MigrationJob;
  enum class Stage : uint8_t { kMeasuring, kAsking, kCopying, kClosing, kClosed, kSent, kReady };
  struct Run {
    Job job;
    PieceWindow window;
    Stage stage = Stage::kMeasuring;
    Micros stage_since = 0;
    Micros heard_at = 0;
    uint32_t measured_to = 0;  // a slot
    uint64_t job_bytes = 0;
    uint64_t range_keys = 0;
    uint64_t sent_bytes = 0;
    Term target_term{};
    UnixMs acked_at = 0;
    Micros probe_at = 0;
    uint64_t rate = 0;   // snapshot-rate
    Micros copy_at = 0;  // at that rate
    std::optional<Micros> busy_since{};
    std::optional<Micros> walked_at{};
    UnixMs closed_at = 0;  // in the log's time
  };
  struct Note {
    uint64_t job;
    Job::State state;
    std::string message;
  };
  static constexpr Micros kNever = std::numeric_limits<Micros>::max();

  [[nodiscard]] Micros now() const { return around_.now().boot_us; }
  [[nodiscard]] const store::GroupRecord& Target() const;
  [[nodiscard]] bool IsSettled() const;
  [[nodiscard]] bool HasKeysExpiredAt(UnixMs time) const;
  [[nodiscard]] bool MayClose() const;
  void Enter(Stage stage);
  void BeginRun(const Job& job);
  void Measure();
  void OnRefusal(const SlotAck& ack);
  void NoteWaiting(const std::string& why);
  void Copy();
  void Close();
  void Decide(const Job* job);
  void Transmit();
  void EndRun();
  // `state` is kFailed, or kWaiting for another run.
  void GiveUp(Job::State state, std::string why);
  void ProposeNote();
  void Report();

  Surroundings& around_;
  const ShardMapCache& map_;
  Batches& batches_;
  const Room& room_;
  Rng rng_;
  Term term_;
  std::optional<Run> run_;
  std::optional<Note> note_;  // not proposed yet
  Index noted_at_;
  Index tended_at_;
  Micros begin_at_ = 0;
  Micros wake_at_ = kNever;
  bool has_more_ = false;
  std::optional<Job> reported_;
  Counter sent_bytes_;
};

}  // namespace kvorum::server
