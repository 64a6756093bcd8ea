// SPDX-License-Identifier: Apache-2.0
//
// The memory that all queries and cursors of a node share, and who must wait for it.
//
// A query that needs more than one slice holds a grant, which grows with it. If there is no room
// for a grant, or for its growth, the query drops all that it has and waits in line. It then starts
// again with twice as much. So a waiting query holds nothing, and only one that does not fit by
// itself fails. Nobody waits for a cursor, because it may stay for minutes.
#pragma once

#include <absl/container/btree_set.h>

#include <cstddef>
#include <cstdint>
#include <memory>
#include <utility>

namespace kvorum::store::search {

// The queries and cursors share these totals, which may outlive the engine.
struct QueryMemory {
  size_t limit = SIZE_MAX / 4;
  size_t used = 0;
  size_t granted = 0;  // at least as much
  size_t running = 0;  // queries with a grant
  uint64_t tickets = 0;
  absl::btree_set<uint64_t> waiting;  // by ticket
};

class MemoryShare {
 public:
  explicit MemoryShare(std::shared_ptr<QueryMemory> all) : all_(std::move(all)) {}
  MemoryShare(const MemoryShare&) = delete;
  MemoryShare& operator=(const MemoryShare&) = delete;
  ~MemoryShare() { Set(0); }

  void Set(size_t used, size_t least_granted = 0);
  [[nodiscard]] QueryMemory& all() const { return *all_; }
  [[nodiscard]] size_t granted() const { return granted_; }

 private:
  std::shared_ptr<QueryMemory> all_;
  size_t used_ = 0;
  size_t granted_ = 0;
};

// One query's place in that scheme.
class Admission {
 public:
  explicit Admission(std::shared_ptr<QueryMemory> all);
  Admission(const Admission&) = delete;
  Admission& operator=(const Admission&) = delete;
  ~Admission() { Become(State::kNew); }

  // Before each slice. False: the query goes on waiting. The first slice never waits.
  [[nodiscard]] bool MayRun();
  // For the whole query, in this slice.
  [[nodiscard]] size_t most_bytes() const;
  // After a slice. False: the query may not keep so much until the next one, and must call Wait.
  [[nodiscard]] bool Keep(size_t bytes);
  // For a query that has its reply, or that cannot wait.
  void Hold(size_t bytes) { share_.Set(bytes, share_.granted()); }
  // Whether the end of other queries could make room for so many bytes.
  [[nodiscard]] bool MayHopeFor(size_t bytes) const;
  // The query has dropped everything, after it had needed so many bytes.
  void Wait(size_t bytes);

 private:
  enum class State : uint8_t { kNew, kWaiting, kRunning };

  [[nodiscard]] bool HasRoomFor(size_t grant) const;
  void Become(State state);

  MemoryShare share_;
  uint64_t ticket_;
  size_t wanted_;  // as a grant
  State state_ = State::kNew;
};

}  // namespace kvorum::store::search
