// SPDX-License-Identifier: Apache-2.0
//
// Turns a slot range into a sequence of steps while writes go on, at the source's leader only.
//
// A walk queues the keys in the order of (slot, database, hash). A key is *copied* when the walk
// has passed it: after all queued steps, the target has it exactly as it is here. Then:
//
// - A command whose keys are all copied is queued with its time and seed, for the target to replay.
// - Any other change makes a copied key *stale*. It is queued again as a whole, when the walk has
//   left its slot. So the keys of one LMOVE become copied together.
//
// A large collection is shared (Collection::Share), and serialized only when its turn has come.
#pragma once

#include <cstdint>
#include <deque>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <tuple>

#include "store/keyspace/key_observer.h"
#include "store/migration/steps.h"

namespace kvorum::store {

class SlotExport final : private KeyObserver {
 public:
  // A piece ends with the step that reaches this weight.
  static constexpr size_t kPieceWeight = size_t{128} << 10;
  struct Steps {
    std::string bytes{};
    // The time to apply them, in bytes of a long string. Tiny keys and elements cost far more than
    // their size, and the target's own writes wait behind them.
    size_t weight = 0;
  };

  // `keyspace` must outlive it.
  SlotExport(Keyspace& keyspace, SlotRange range, size_t most_backlog_bytes);
  SlotExport(const SlotExport&) = delete;
  SlotExport& operator=(const SlotExport&) = delete;
  ~SlotExport() override;

  // --- Call these between entries.
  // Queues about `slice_bytes` of keys, unless those of the last call still wait.
  void Walk(size_t slice_bytes);
  void QueueStaleKeys();
  // The steps of the next piece. The queue must not be empty.
  Steps Take();
  // The body of the last piece, when the range is closed and IsDrained.
  [[nodiscard]] std::string Last() const;

  [[nodiscard]] bool walked() const { return slot_ > range_.last; }
  [[nodiscard]] bool IsDrained() const { return walked() && queue_.empty() && stale_.empty(); }
  enum class Next : uint8_t { kNothing, kFewChanges, kManyChanges, kCopy };
  [[nodiscard]] Next next() const;
  // The queued changes. Once they have exceeded the limit, the export is incomplete.
  [[nodiscard]] size_t backlog_bytes() const { return backlog_bytes_; }
  [[nodiscard]] bool overflowed() const { return overflowed_; }
  // The part of all taken bytes that is not changes.
  [[nodiscard]] uint64_t copied_bytes() const { return copied_bytes_; }
  [[nodiscard]] uint64_t walked_keys() const { return walked_keys_; }

 private:
  // The rest of a collection.
  struct Parts {
    uint8_t database;
    std::string key;
    std::string record;  // its frame
    OwnedCollection content;
    uint64_t next = 0;
  };
  struct Chunk {
    Steps steps{};
    std::optional<Parts> parts{};  // of a large collection, behind the steps
    size_t walked_bytes = 0;
    size_t backlog_bytes = 0;
  };
  using StaleKey = std::tuple<uint16_t, uint8_t, std::string>;  // slot, database, key
  // The running command, if all its keys were copied when it began.
  struct Candidate {
    uint8_t database = 0;
    uint64_t refusals = 0;
    bool has_changed = false;
    bool has_strayed = false;  // to a key that the target cannot change alike
  };

  void KeyChanges(uint8_t database, std::string_view key) override;
  void FieldsExpire(uint8_t database, std::string_view key, size_t limit) override;
  void DatabaseDropped(uint8_t database) override;
  void BeforeWrite(const Call& call) override;
  void AfterWrite(const Call& call, uint64_t seed) override;

  [[nodiscard]] bool IsPassed(uint16_t slot, uint8_t database, std::string_view key) const;
  [[nodiscard]] bool IsCopied(uint8_t database, std::string_view key) const;
  void MarkStale(uint8_t database, std::string_view key);
  // True: it was the last page of this slot.
  bool WalkPage(const Database& database);
  void QueueRecord(uint8_t database, const Record& record);
  void QueueLargeString(uint8_t database, const Record& record);
  // Appends the step with a part of about `weight`, and returns where the next part begins. For the
  // first part, body_ must hold the collection's record.
  uint64_t AppendPart(uint8_t database, std::string_view key, const Collection& content,
                      uint64_t from, size_t weight, Steps& steps);
  void QueueSettings();
  // Begins body_ for QueueStep.
  void BeginStep(uint8_t database, std::string_view key);
  void QueueStep(MigrationStep kind);
  void AppendStep(MigrationStep kind, Steps& steps, size_t weight_per_byte = 1);
  Chunk& Tail();
  void Count(Chunk& chunk, size_t bytes);

  Keyspace& keyspace_;
  SlotRange range_;
  size_t most_backlog_bytes_;
  size_t slice_bytes_ = kPieceWeight;
  // The walk has passed all keys before this position.
  uint16_t slot_;
  uint8_t database_ = 0;
  uint64_t hash_ = 0;
  bool walks_ = false;
  std::set<StaleKey> stale_;
  std::deque<Chunk> queue_;
  std::optional<Candidate> candidate_;
  KeyList keys_;  // of the candidate
  std::string body_;
  // As the target knows them.
  FeatureLevel level_ = 0;
  Settings settings_;
  size_t walked_bytes_ = 0;  // in the queue
  size_t backlog_bytes_ = 0;
  bool overflowed_ = false;
  uint64_t copied_bytes_ = 0;
  uint64_t walked_keys_ = 0;
};

}  // namespace kvorum::store
