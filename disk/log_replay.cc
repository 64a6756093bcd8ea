// SPDX-License-Identifier: Apache-2.0
#include <algorithm>

#include "disk/log_reader.h"

namespace kvorum::disk {

std::optional<Term> LogSummary::TermAt(Index index) const {
  if (index == last_index) return last_term;
  if (index == base.index) return base.term;
  if (index < terms.first() || index > last_index) return std::nullopt;
  return terms.At(index);
}

bool LogSummary::IsReplacedBy(const raft::SnapshotMeta& snapshot) const {
  return snapshot.index > base.index && TermAt(snapshot.index) != snapshot.term;
}

void LogSummary::SetBase(const raft::SnapshotMeta& to, bool reset) {
  if (reset) {
    *this = {to, to.index, to.term, {}, {}};
    return;
  }
  base = to;
  terms.DropUpTo(to.index);
  std::erase_if(configurations, [&](const raft::Entry& entry) { return entry.index <= to.index; });
}

void LogReplay::Start(const SegmentHeader& oldest) {
  log_ = {oldest.base, oldest.last_index, oldest.last_term, {}, {}};
}

const char* LogReplay::Apply(const Record& record) {
  switch (record.type) {
    case RecordType::kEntry:
      return ApplyEntry(record);
    case RecordType::kBase:
      return ApplyBase(record);
    case RecordType::kCommit:
      return nullptr;
  }
  return "a record of an unknown type";
}

const char* LogReplay::ApplyEntry(const Record& record) {
  if (record.index <= log_.base.index) return "an entry below the start of the log";
  if (record.index > log_.last_index + 1) return "entries are missing before this one";
  // The previous entry may be in a segment that is gone. Its term is at least that of the base.
  if (log_.TermAt(record.index - 1).value_or(log_.base.term) > record.term) {
    return "an entry whose term is below the one before it";
  }
  std::vector<raft::Entry>& configurations = log_.configurations;
  while (!configurations.empty() && configurations.back().index >= record.index)
    configurations.pop_back();
  if (record.entry_type == raft::EntryType::kConfig)
    configurations.push_back(
        {record.term, record.index, record.entry_type, Payload(record.payload)});
  log_.terms.Put(record.index, record.term);
  log_.last_index = record.index;
  log_.last_term = record.term;
  return nullptr;
}

const char* LogReplay::ApplyBase(const Record& record) {
  if (record.base.index < log_.base.index) return "the start of the log moves back";
  if (record.reset) {
    log_.SetBase(record.base, /*reset=*/true);
    return nullptr;
  }
  if (record.base.index > log_.last_index) return "the start of the log is after its end";
  if (const std::optional<Term> term = log_.TermAt(record.base.index); term.has_value()) {
    if (*term != record.base.term) return "a base of another term";
  } else {
    // The base's entry was in a segment that is gone. Its term must lie between those of its
    // neighbors.
    const Term after = log_.TermAt(log_.terms.first()).value_or(log_.last_term);
    if (record.base.term < log_.base.term || record.base.term > after) {
      return "a base whose term does not fit between its neighbors";
    }
  }
  log_.SetBase(record.base, /*reset=*/false);
  return nullptr;
}

const char* LogReplay::Finish() const {
  if (log_.last_index < log_.base.index) return "the log ends before it starts";
  if (log_.last_index == log_.base.index) return nullptr;
  if (log_.terms.first() != log_.base.index + 1)
    return "segments with the first entries are missing";
  return nullptr;
}

bool LogReplay::Continues(const SegmentHeader& next, uint64_t last_batch) const {
  return next.last_batch == last_batch && next.last_index == log_.last_index &&
         next.last_term == log_.last_term && next.base == log_.base;
}

}  // namespace kvorum::disk
