// SPDX-License-Identifier: Apache-2.0
//
// The log as the core sees it: the terms of all entries, the newest entries themselves, and how
// much is durable.
//
//        base          evicted       commit        durable       last
//   ......|---------------|-------------|-------------|------------|
//   gone    only on disk    in memory ...               not yet acknowledged by the disk
//
// Only entries that are committed and durable are evicted, so they never change. The core never
// waits for them: it asks its owner to read them (docs/decisions/0033).
//
// An index can be written, truncated and written again with another entry while the first write is
// still in flight. The acknowledgement of the first write must not count for the new entry. So each
// save in flight remembers the last index that it covers, and a truncation lowers that index.
#pragma once

#include <deque>
#include <vector>

#include "base/ids.h"
#include "raft/types.h"

namespace kvorum::raft {

// A mark that tells two entries with the same term and index apart; never 0. Raft has no such two
// entries. But a disk that was put back to an old image forgets a vote, and then a term can get a
// second leader.
uint32_t MarkOf(const Entry& entry);

// The start of a recovered log, which stays on disk.
struct EvictedEntries {
  Index last;  // 0: there are none
  Terms terms;
  std::vector<Entry> configurations;
};

class Log {
 public:
  // `entries` follow the base and the evicted entries without a gap, and are durable already.
  Log(Index base_index, Term base_term, const EvictedEntries& evicted, std::vector<Entry> entries);

  [[nodiscard]] Index base_index() const { return base_index_; }
  [[nodiscard]] Term base_term() const { return base_term_; }
  // The entries after this index are in memory.
  [[nodiscard]] Index evicted_index() const { return evicted_; }
  [[nodiscard]] Index last_index() const { return evicted_ + entries_.size(); }
  [[nodiscard]] Term last_term() const { return TermAt(last_index()); }
  [[nodiscard]] Index durable_index() const { return durable_; }
  [[nodiscard]] size_t bytes() const { return bytes_; }  // of the payloads in memory

  // The term at `index`; base_index() <= index <= last_index().
  [[nodiscard]] Term TermAt(Index index) const;
  // evicted_index() < index <= last_index().
  [[nodiscard]] const Entry& At(Index index) const;
  // 0: not known without a read.
  [[nodiscard]] uint32_t MarkAt(Index index) const;
  [[nodiscard]] bool Matches(Index index, Term term) const;
  // Also compares the marks, if both are known.
  [[nodiscard]] bool Has(Index index, Term term, uint32_t mark) const;
  // 3.6.1: is a log ending at (index, term) at least as complete as this one?
  [[nodiscard]] bool IsUpToDate(Index index, Term term) const;
  // The last index at or below `index` whose term is at most `term`: there the two logs may agree.
  [[nodiscard]] Index LastPossibleMatch(Index index, Term term) const;
  // Payload bytes of the entries in memory after `from`.
  [[nodiscard]] size_t BytesAfter(Index from) const;
  // Entries from `first` on, at least one, until a limit is passed.
  void Slice(Index first, size_t max_entries, size_t max_bytes, std::vector<Entry>& out) const;

  void Append(Entry entry);
  // Drops every entry at and after `index`.
  void TruncateFrom(Index index);
  // The entries up to `index` stay only on disk.
  void Evict(Index index);
  // Forgets the prefix up to `index`, which is in a durable snapshot.
  void CompactTo(Index index);
  // A snapshot replaces the whole log. The reset itself is saved, so all of it counts as durable.
  void Reset(Index index, Term term);

  // Adds the entries that the disk has not got yet to `out`, as part of save `number`.
  void TakeUnsaved(BatchNumber number, std::vector<Entry>& out);
  [[nodiscard]] bool HasUnsaved() const { return unsaved_ <= last_index(); }
  // Saves up to `number` are on disk.
  void Persisted(BatchNumber number);

 private:
  struct InFlight {
    BatchNumber number;
    Index last;
  };

  Index base_index_;
  Term base_term_;
  Index evicted_;
  uint32_t evicted_mark_ = 0;
  Terms terms_;
  std::deque<Entry> entries_;
  size_t bytes_ = 0;                // payload bytes of entries_
  Index durable_;                   // evicted_ <= durable_ <= last_index()
  Index unsaved_;                   // first index not handed to the disk
  std::deque<InFlight> in_flight_;  // numbers ascend; every last <= last_index()
};

}  // namespace kvorum::raft
