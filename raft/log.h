// SPDX-License-Identifier: Apache-2.0
//
// The log as the core sees it: everything after `base` in memory, and how much of it is durable.
//
//        base                    commit        durable       last
//   ......|--------------------------|-------------|------------|
//   gone    entries_[0] ...                        not yet acknowledged by the disk
//
// The disk may have older entries, too (docs/decisions/0002). The core never waits for a disk read:
// a slow peer is served from here or gets a snapshot.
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

class Log {
 public:
  // `entries` are contiguous from base_index + 1 and durable already.
  Log(Index base_index, Term base_term, std::vector<Entry> entries);

  [[nodiscard]] Index base_index() const { return base_index_; }
  [[nodiscard]] Term base_term() const { return base_term_; }
  [[nodiscard]] Index last_index() const { return base_index_ + entries_.size(); }
  [[nodiscard]] Term last_term() const {
    return entries_.empty() ? base_term_ : entries_.back().term;
  }
  [[nodiscard]] Index durable_index() const { return durable_; }
  [[nodiscard]] size_t bytes() const { return bytes_; }

  // The term at `index`; base_index() <= index <= last_index().
  [[nodiscard]] Term TermAt(Index index) const;
  [[nodiscard]] const Entry& At(Index index) const;
  [[nodiscard]] bool Matches(Index index, Term term) const;
  // Also compares the marks, if `mark` is known.
  [[nodiscard]] bool Has(Index index, Term term, uint32_t mark) const;
  // 3.6.1: is a log ending at (index, term) at least as complete as this one?
  [[nodiscard]] bool IsUpToDate(Index index, Term term) const;
  // The last index at or below `index` whose term is at most `term`: there the two logs may agree.
  [[nodiscard]] Index LastPossibleMatch(Index index, Term term) const;
  // Payload bytes of the entries after `from`.
  [[nodiscard]] size_t BytesAfter(Index from) const;
  // Entries from `first` on, at least one, until a limit is passed.
  void Slice(Index first, size_t max_entries, size_t max_bytes, std::vector<Entry>& out) const;

  void Append(Entry entry);
  // Drops every entry at and after `index`.
  void TruncateFrom(Index index);
  // Forgets the prefix up to `index`, which is on the disk or in a durable snapshot.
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
  std::deque<Entry> entries_;
  size_t bytes_ = 0;                // payload bytes of entries_
  Index durable_;                   // base_index_ <= durable_ <= last_index()
  Index unsaved_;                   // first index not handed to the disk
  std::deque<InFlight> in_flight_;  // numbers ascend; every last <= last_index()
};

}  // namespace kvorum::raft
