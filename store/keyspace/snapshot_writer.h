// SPDX-License-Identifier: Apache-2.0
//
// A snapshot of the keyspace while writes go on, without fork and without copying tables.
//
// Begin raises the epoch. That is the cut: a record with an older epoch belongs to the snapshot and
// is not serialized yet. A record with the current epoch was serialized, or was made after the cut.
// A walk visits the databases of the cut in hash order and serializes old records. A write that
// will change an old record serializes it first, into a side buffer for the next step.
// So:
//
// - Every record of the cut appears exactly once, in its state at the cut.
// - A write pays for the one record that it changes, never for its neighbours. Marking whole pages
//   would be cheaper, but then one write could have to serialize 27 values of 64 MiB.
// - A removed record is not serialized at once, but waits for a step, which frees it. Expiry and
//   the removal of another shard's slots are much faster than the disk. They would fill the side
//   buffer with gigabytes.
// - Splits and merges of pages need no care. A record keeps its epoch wherever it moves, and the
//   position of the walk is a hash.
// - A collection is shared (store/tree/collection.h) when the walk or a write meets it, and written
// from
//   that share, in parts. Later writes copy only the little that they change.
// - The walk writes a large string in pieces, straight from its record. The record keeps its old
//   epoch until the last piece, so a write to it still calls Save, which copies the unwritten rest.
//   A string is one frame, so the side buffer waits until the string is complete.
// - FLUSHALL and SWAPDB need little care. The walk keeps the databases and their numbers at the
//   cut, and a dropped database is not freed before the walk has finished with it.
//
// The epoch has 9 bits. After a completed snapshot all records have the current epoch. So an old
// epoch is at most as many behind as there were aborted snapshots in a row. Before that number can
// wrap, all records are marked anew (ForgetEpochs).
#pragma once

#include <cstddef>
#include <cstdint>
#include <deque>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "base/stats.h"
#include "base/time.h"
#include "store/keyspace/database.h"
#include "store/keyspace/feature.h"
#include "store/keyspace/function_libraries.h"
#include "store/keyspace/recent_changes.h"
#include "store/keyspace/script_cache.h"
#include "store/keyspace/settings.h"
#include "store/keyspace/snapshot_format.h"

namespace kvorum::store {

class SnapshotWriter {
 public:
  [[nodiscard]] uint16_t epoch() const { return epoch_; }
  [[nodiscard]] bool running() const { return running_; }

  // `databases[i]` is database i at the cut, or null if it never had a key.
  void Begin(std::span<const std::unique_ptr<Database>> databases, UnixMs log_time,
             FeatureLevel level, const Settings& settings, const RecentChanges& recent,
             const ScriptCache& scripts, const FunctionLibraries& functions);
  // Appends the next part. False: the stream ends with it.
  bool Step(size_t budget_bytes, std::string& out);
  void Abort();
  // Frees removed records that an aborted snapshot has kept. False: there were none.
  bool FreeAborted(size_t most);

  // A database calls this before it changes one of its records.
  void BeforeChange(const Database& database, Record* record) {
    if (running_ && record->epoch() != epoch_) Save(database, record);
  }
  // Takes over a record that has left its database, and frees it now or when it is written.
  void Dispose(Database& database, Record* record);
  // The walk goes on in `to`, and still writes the old records of `range` as staged ones.
  void BeforeAbsorb(const Database& staged, const Database& to, SlotRange range);
  // Whether the walk still needs a database that was dropped from the keyspace.
  [[nodiscard]] bool Holds(const Database& database) const;

  // Whether the next steps will free records or old content of collections.
  [[nodiscard]] bool holds_removed_data() const { return !removed_.empty() || !held_.empty(); }

  // Call it right after Begin.
  void Add(SnapshotKind kind, std::string_view body) {
    PutU8(side_, static_cast<uint8_t>(kind));
    PutString(side_, body);
  }

  // Counted over all snapshots.
  [[nodiscard]] uint64_t saved_by_writes() const { return saved_by_writes_; }
  [[nodiscard]] uint64_t completed() const { return completed_; }

 private:
  struct Part {
    const Database* database;
    uint8_t number;  // at the cut
  };
  // A collection that is not written yet: its record, and a share of its content at the cut.
  // Or a large string: its record up to the value, and no content.
  struct Held {
    std::string record;
    Collection* content;
    // The unwritten part of a string that a write has saved, the last piece first. Pieces need no
    // contiguous memory, and each is freed as soon as it is written.
    std::vector<std::string> pieces{};
  };

  struct Removed {
    Record* record;
    RecordHeap* heap;
    uint8_t number;  // of its database at the cut
  };

  [[nodiscard]] const Part& PartOf(const Database& database) const;
  [[nodiscard]] uint8_t NumberOf(const Part& part, const Record& record) const;
  void Save(const Database& database, Record* record);
  void Serialize(uint8_t number, Record* record, std::string& out);
  // Holds a large string without copying its value. Nothing else may be held.
  void Borrow(uint8_t number, Record* record);
  // Ends the use of the borrowed record.
  void ReturnBorrowed();
  // Writes what is held until `out` has `end` bytes. True: nothing is left.
  bool WriteHeld(size_t end, std::string& out);
  // The same for the first held value alone, which is a string.
  bool WriteHeldString(size_t end, std::string& out);
  // Like WriteHeld, and then the same for the removed records.
  bool WriteRemoved(size_t end, std::string& out);
  void ForgetEpochs(std::span<const std::unique_ptr<Database>> databases);

  bool running_ = false;
  uint16_t epoch_ = 0;
  uint32_t aborted_in_a_row_ = 0;
  std::vector<Part> parts_;
  std::optional<SlotRange> absorbed_;  // it was staged at the cut
  size_t part_ = 0;                    // of the walk
  Database::Position position_;
  std::string side_;  // the header, and small strings that writes saved
  std::deque<Removed> removed_;
  std::deque<Removed> aborted_;  // nobody needs them any more
  std::deque<Held> held_;
  uint64_t held_from_ = 0;  // the position in the first one
  // If not null, the first held string is written from this record, and has `unwritten_` left.
  Record* borrowed_ = nullptr;
  std::string_view unwritten_;
  uint64_t records_ = 0;
  uint64_t saved_by_writes_ = 0;
  uint64_t completed_ = 0;
};

}  // namespace kvorum::store
