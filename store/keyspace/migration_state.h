// SPDX-License-Identifier: Apache-2.0
//
// The replicated state of slot migrations (docs/decisions/0037-slot-migration.md): this shard's
// jobs as a source, and the run that it receives as a target. It is never both at once.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "base/time.h"
#include "store/keyspace/feature.h"
#include "store/keyspace/group_state.h"
#include "store/keyspace/settings.h"

namespace kvorum::store {

// So many jobs may be open, and so many finished ones are kept.
inline constexpr size_t kMaxMigrationJobs = 32;

//   kWaiting -> kCopying -> kHandingOver -> kSuccess
//      ^-----------'-------------'          another run, or the next range
struct MigrationJob {
  // Append-only.
  enum class State : uint8_t { kWaiting, kCopying, kHandingOver, kSuccess, kFailed, kCancelled };

  uint64_t id = 0;
  Branch target{};
  NodeId source_node{};
  NodeId target_node{};
  SlotSet slots{};
  State state = State::kWaiting;
  uint8_t moved = 0;         // ranges that the target has adopted
  uint8_t runs = 0;          // for the next range
  bool must_cancel = false;  // when the handover has ended
  uint64_t given_epoch = 0;  // of that range's GIVE; 0: none yet
  UnixMs created_at = 0;
  UnixMs updated_at = 0;
  std::string message{};

  [[nodiscard]] bool IsOpen() const { return state <= State::kHandingOver; }
  // These two: of an open job.
  [[nodiscard]] SlotRange range() const { return slots.ranges[moved]; }
  [[nodiscard]] SlotSet Remaining() const;
  [[nodiscard]] std::string_view StateName() const;
  void Enter(State next, UnixMs now, std::string_view why = {});

  void Save(std::string& out) const;
  // Fails the reader if the bytes are malformed.
  static MigrationJob Load(Reader& in);
};

// A run is one attempt to copy a job's next range. This is its first piece.
struct RunHeader {
  MigrationJob job;
  Branch source;
  uint64_t target_epoch = 0;
  uint64_t bytes = 0;  // an estimate for all remaining ranges of the job

  void Save(std::string& out) const;
  static RunHeader Load(Reader& in);
};

struct Arrival {
  uint64_t run = 0;
  RunHeader header{};
  uint64_t pieces = 0;
  // The source's, for its commands.
  FeatureLevel level = kMigrationLevel;
  Settings settings{};
  // The source's record at its cut, from the last piece on.
  uint64_t cut_epoch = 0;
  Index cut_version{};

  [[nodiscard]] SlotRange range() const { return header.job.range(); }
  // The source may have given the range away, so only its decision ends the run.
  [[nodiscard]] bool IsReady() const { return cut_epoch != 0; }
  // Whether the record shows that decision: its shard has the range after the cut.
  [[nodiscard]] bool IsDecidedBy(const GroupRecord& record) const;
};

struct MigrationState {
  std::vector<MigrationJob> jobs;  // the oldest first; they run one after the other
  std::optional<Arrival> arrival;
  uint64_t failed_run = 0;  // the last one that this shard could not take
  std::string failure;

  [[nodiscard]] bool exists() const { return !jobs.empty() || arrival || failed_run != 0; }
  [[nodiscard]] bool active() const { return arrival || Current() != nullptr; }
  // The oldest open job, or nullptr.
  [[nodiscard]] const MigrationJob* Current() const;
  [[nodiscard]] MigrationJob* Current();
  // Call it when `group` has changed. Takes the current job through its handover.
  void Follow(const GroupState& group, UnixMs now);

  void Save(std::string& out) const;
  [[nodiscard]] bool Load(std::string_view bytes);
};

}  // namespace kvorum::store
