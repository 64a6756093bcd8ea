// SPDX-License-Identifier: Apache-2.0
#include "raft/log.h"

#include <algorithm>
#include <utility>

#include "base/check.h"
#include "base/crc32c.h"

namespace kvorum::raft {

// A batch begins with its time and a random number (docs/formats/entry.md). So its first bytes tell
// it apart.
uint32_t MarkOf(const Entry& entry) {
  constexpr size_t kMarkedBytes = 64;
  return Crc32c(0, entry.payload.view().substr(0, kMarkedBytes)) | 1;
}

Log::Log(Index base_index, Term base_term, const EvictedEntries& evicted,
         std::vector<Entry> entries)
    : base_index_(base_index),
      base_term_(base_term),
      evicted_(std::max(base_index, evicted.last)),
      terms_(evicted.terms) {
  for (Entry& entry : entries) Append(std::move(entry));
  durable_ = last_index();
  unsaved_ = last_index() + 1;
}

Term Log::TermAt(Index index) const {
  if (index > evicted_) return At(index).term;
  return index == base_index_ ? base_term_ : terms_.At(index);
}

const Entry& Log::At(Index index) const {
  KV_CHECK(index > evicted_ && index <= last_index());
  return entries_[index - evicted_ - 1];
}

uint32_t Log::MarkAt(Index index) const {
  if (index > evicted_) return MarkOf(At(index));
  return index == evicted_ ? evicted_mark_ : 0;
}

bool Log::Matches(Index index, Term term) const {
  return index >= base_index_ && index <= last_index() && TermAt(index) == term;
}

bool Log::Has(Index index, Term term, uint32_t mark) const {
  if (!Matches(index, term)) return false;
  const uint32_t own = MarkAt(index);
  return mark == 0 || own == 0 || own == mark;
}

bool Log::IsUpToDate(Index index, Term term) const {
  if (term != last_term()) return term > last_term();
  return index >= last_index();
}

Index Log::LastPossibleMatch(Index index, Term term) const {
  return std::max(std::min({index, last_index(), terms_.FirstAbove(term) - 1}), base_index_);
}

size_t Log::BytesAfter(Index from) const {
  size_t bytes = 0;
  for (Index i = std::max(from, evicted_) + 1; i <= last_index(); ++i) {
    bytes += At(i).payload.size();
  }
  return bytes;
}

void Log::Slice(Index first, size_t max_entries, size_t max_bytes, std::vector<Entry>& out) const {
  size_t bytes = 0;
  for (Index i = first; i <= last_index() && out.size() < max_entries; ++i) {
    const Entry& entry = At(i);
    if (!out.empty() && bytes + entry.payload.size() > max_bytes) break;
    bytes += entry.payload.size();
    out.push_back(entry);
  }
}

void Log::Append(Entry entry) {
  KV_CHECK(entry.index == last_index() + 1);
  KV_CHECK(entry.term >= last_term());
  terms_.Put(entry.index, entry.term);
  bytes_ += entry.payload.size();
  entries_.push_back(std::move(entry));
}

void Log::TruncateFrom(Index index) {
  KV_CHECK(index > evicted_);
  terms_.TruncateFrom(index);
  while (last_index() >= index) {
    bytes_ -= entries_.back().payload.size();
    entries_.pop_back();
  }
  const Index last = index - 1;
  durable_ = std::min(durable_, last);
  unsaved_ = std::min(unsaved_, index);
  for (InFlight& save : in_flight_) save.last = std::min(save.last, last);
}

void Log::Evict(Index index) {
  if (index <= evicted_) return;
  evicted_mark_ = MarkAt(index);
  for (; evicted_ < index; ++evicted_) {
    bytes_ -= entries_.front().payload.size();
    entries_.pop_front();
  }
}

void Log::CompactTo(Index index) {
  KV_CHECK(index >= base_index_ && index <= last_index());
  // Entries that the disk has not got yet must still reach it.
  if (index >= unsaved_) index = unsaved_ - 1;
  base_term_ = TermAt(index);
  Evict(index);
  terms_.DropUpTo(index);
  base_index_ = index;
  durable_ = std::max(durable_, base_index_);
}

void Log::Reset(Index index, Term term) {
  entries_.clear();
  bytes_ = 0;
  terms_ = {};
  evicted_ = index;
  evicted_mark_ = 0;
  base_index_ = index;
  base_term_ = term;
  durable_ = index;
  unsaved_ = index + 1;
  in_flight_.clear();
}

void Log::TakeUnsaved(BatchNumber number, std::vector<Entry>& out) {
  if (!HasUnsaved()) return;
  for (Index i = unsaved_; i <= last_index(); ++i) out.push_back(At(i));
  unsaved_ = last_index() + 1;
  in_flight_.push_back({number, last_index()});
}

void Log::Persisted(BatchNumber number) {
  while (!in_flight_.empty() && in_flight_.front().number <= number) {
    durable_ = std::max(durable_, in_flight_.front().last);
    in_flight_.pop_front();
  }
}

}  // namespace kvorum::raft
