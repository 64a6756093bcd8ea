// SPDX-License-Identifier: Apache-2.0
#include "store/keyspace/snapshot_writer.h"

#include <algorithm>
#include <utility>

#include "base/check.h"
#include "store/keyspace/snapshot_format.h"

namespace kvorum::store {

namespace {
constexpr uint32_t kMaxAbortedInARow = 500;
// The cost of looking at a page. Without it, a long range that writes have saved already would make
// one long step.
constexpr size_t kPageCostBytes = 64;
// So many pages are fetched together: waiting for a record costs several times its serialization.
constexpr size_t kPagesAhead = 8;
static_assert(kMaxAbortedInARow < Record::kEpochs - 1);
// The walk writes a smaller collection at once.
constexpr size_t kWholeCollectionBytes = size_t{16} << 10;
// A smaller string is written at once.
constexpr size_t kWholeStringBytes = size_t{64} << 10;
static_assert(kWholeStringBytes > RecordHeap::kMostSlabBytes, "a borrowed string must not move");
// With its terminator, a piece is just large enough for jemalloc's arena of huge blocks. So it can
// use the address space that was reserved with the string, which matters under RLIMIT_DATA.
constexpr size_t kStringPieceBytes = (size_t{8} << 20) - 1;

// The last piece comes first.
std::vector<std::string> CopyInPieces(std::string_view bytes) {
  std::vector<std::string> pieces;
  for (size_t at = 0; at < bytes.size(); at += kStringPieceBytes) {
    pieces.emplace_back(bytes.substr(at, kStringPieceBytes));
  }
  std::ranges::reverse(pieces);
  return pieces;
}

bool IsLargeString(const Record& record) {
  return record.encoding() == Encoding::kRaw && record.AllocatedBytes() > kWholeStringBytes;
}
}  // namespace

void SnapshotWriter::Begin(std::span<const std::unique_ptr<Database>> databases, UnixMs log_time,
                           FeatureLevel level, const Settings& settings,
                           const RecentChanges& recent, const ScriptCache& scripts,
                           const FunctionLibraries& functions) {
  KV_CHECK(!running_);
  if (aborted_in_a_row_ >= kMaxAbortedInARow) ForgetEpochs(databases);
  running_ = true;
  epoch_ = static_cast<uint16_t>((epoch_ + 1) % Record::kEpochs);
  absorbed_.reset();
  parts_.clear();
  for (size_t i = 0; i < databases.size(); ++i) {
    if (databases[i] == nullptr) continue;
    parts_.push_back({databases[i].get(), static_cast<uint8_t>(i)});
  }
  part_ = 0;
  position_ = {};
  records_ = 0;
  side_.clear();
  AppendSnapshotHeader(side_, {log_time, static_cast<uint32_t>(databases.size()), level});
  AppendSnapshotSettings(side_, settings);
  AppendSnapshotState(side_, SnapshotKind::kRecent, recent);
  AppendSnapshotState(side_, SnapshotKind::kScripts, scripts);
  if (!functions.all().empty()) AppendSnapshotState(side_, SnapshotKind::kFunctions, functions);
}

void SnapshotWriter::ForgetEpochs(std::span<const std::unique_ptr<Database>> databases) {
  for (const auto& database : databases) {
    if (database == nullptr) continue;
    database->ForEach([this](Record* record) { record->set_epoch(epoch_); });
  }
  aborted_in_a_row_ = 0;
}

void SnapshotWriter::BeforeAbsorb(const Database& staged, const Database& to, SlotRange range) {
  for (Part& part : std::span(parts_).subspan(running_ ? part_ : 0)) {
    if (part.database != &staged) continue;
    part.database = &to;
    absorbed_ = range;
  }
}

uint8_t SnapshotWriter::NumberOf(const Part& part, const Record& record) const {
  const bool was_staged =
      absorbed_ && part.number < kFirstStagedDatabase && absorbed_->Has(SlotOf(record.key()));
  return static_cast<uint8_t>(part.number + (was_staged ? kFirstStagedDatabase : 0));
}

void SnapshotWriter::Serialize(uint8_t number, Record* record, std::string& out) {
  record->set_epoch(epoch_);
  ++records_;
  Collection* const content = record->collection();
  // Not into the side buffer: there it could get between the parts of another collection.
  const bool whole = content == nullptr
                         ? !IsLargeString(*record)
                         : &out != &side_ && content->MemoryBytes() <= kWholeCollectionBytes;
  if (whole) {
    AppendSnapshotRecord(out, number, *record);
    for (uint64_t from = 0; content != nullptr && from != Collection::kSaved;) {
      from = AppendSnapshotPart(out, *content, from, kMaxSnapshotRecordBytes);
    }
    return;
  }
  held_.push_back({{}, content == nullptr ? nullptr : content->Share()});
  Held& held = held_.back();
  Digits unused;  // a large string is no integer
  held.pieces = CopyInPieces(AppendSnapshotRecordHead(held.record, number, *record, unused));
}

void SnapshotWriter::Borrow(uint8_t number, Record* record) {
  ++records_;
  held_.push_back({{}, nullptr});
  Digits unused;  // a large string is no integer
  unwritten_ = AppendSnapshotRecordHead(held_.back().record, number, *record, unused);
  borrowed_ = record;
}

void SnapshotWriter::ReturnBorrowed() {
  std::exchange(borrowed_, nullptr)->set_epoch(epoch_);
  unwritten_ = {};
}

bool SnapshotWriter::WriteHeldString(size_t end, std::string& out) {
  const auto write = [&](std::string_view bytes) {
    const size_t size = std::min(bytes.size(), end - std::min(end, out.size()));
    out.append(bytes.substr(0, size));
    return size;
  };
  Held& first = held_.front();
  const std::string_view head = first.record;
  if (held_from_ < head.size()) held_from_ += write(head.substr(held_from_));
  unwritten_.remove_prefix(write(unwritten_));
  if (held_from_ < head.size() || !unwritten_.empty()) return false;
  for (; !first.pieces.empty(); first.pieces.pop_back()) {
    // The position counts the head and this piece.
    const std::string_view piece = first.pieces.back();
    held_from_ += write(piece.substr(held_from_ - head.size()));
    if (held_from_ < head.size() + piece.size()) return false;
    held_from_ = head.size();
  }
  if (borrowed_ != nullptr) ReturnBorrowed();
  held_from_ = 0;
  held_.pop_front();
  return true;
}

bool SnapshotWriter::WriteHeld(size_t end, std::string& out) {
  while (!held_.empty()) {
    if (out.size() >= end) return false;
    Held& first = held_.front();
    if (first.content == nullptr) {
      if (!WriteHeldString(end, out)) return false;
      continue;
    }
    if (held_from_ == 0) out.append(first.record);
    // The record alone may have used the budget, but each part must have an element.
    const size_t budget = std::max(end, out.size() + 1) - out.size();
    held_from_ = AppendSnapshotPart(out, *first.content, held_from_, budget);
    if (held_from_ != Collection::kSaved) continue;
    held_from_ = 0;
    first.content->Free();
    held_.pop_front();
  }
  return true;
}

bool SnapshotWriter::WriteRemoved(size_t end, std::string& out) {
  while (WriteHeld(end, out)) {
    if (removed_.empty()) return true;
    const auto [record, heap, number] = removed_.front();
    if (record->epoch() == epoch_) {
      Record::Free(*heap, record);
      removed_.pop_front();
    } else if (out.size() >= end) {
      return false;
    } else if (IsLargeString(*record)) {
      Borrow(number, record);
    } else {
      Serialize(number, record, out);
    }
  }
  return false;
}

const SnapshotWriter::Part& SnapshotWriter::PartOf(const Database& database) const {
  // A finished part may name a freed database, whose address another one has now.
  for (const Part& part : std::span(parts_).subspan(part_)) {
    if (part.database == &database) return part;
  }
  // A database that was made after the cut has no old records.
  CheckFailed(__FILE__, __LINE__, "database is part of the cut", {});
}

void SnapshotWriter::Save(const Database& database, Record* record) {
  ++saved_by_writes_;
  if (record != borrowed_) return Serialize(NumberOf(PartOf(database), *record), record, side_);
  held_.front().pieces = CopyInPieces(unwritten_);
  ReturnBorrowed();
}

void SnapshotWriter::Dispose(Database& database, Record* record) {
  if (record == borrowed_) Save(database, record);
  if (!running_ || record->epoch() == epoch_) return Record::Free(database.heap(), record);
  ++saved_by_writes_;
  removed_.push_back({record, &database.heap(), NumberOf(PartOf(database), *record)});
}

bool SnapshotWriter::Step(size_t budget_bytes, std::string& out) {
  KV_CHECK(running_);
  const size_t end = out.size() + budget_bytes;
  size_t looked_at = 0;
  const bool inside_string = held_from_ != 0 && held_.front().content == nullptr;
  if (inside_string && !WriteHeldString(end, out)) return true;
  out.append(side_);
  side_.clear();
  if (side_.capacity() > 4 * budget_bytes) side_.shrink_to_fit();
  if (!WriteRemoved(end, out)) return true;
  while (part_ < parts_.size()) {
    const Part& part = parts_[part_];
    for (size_t page = 0; !position_.AtEnd(); ++page) {
      if (out.size() + looked_at >= end) return true;
      looked_at += kPageCostBytes;
      if (page % kPagesAhead == 0) part.database->PrefetchPages(position_, kPagesAhead);
      // Writes may have saved some records of a page already. Each record's epoch tells.
      bool whole_page = true;
      Database::Position next = position_;
      part.database->VisitPage(next, [&](Record* record) {
        if (record->epoch() == epoch_) return;
        const bool large = IsLargeString(*record);
        if (out.size() >= end || (large && !held_.empty())) {
          whole_page = false;
        } else if (large) {
          Borrow(NumberOf(part, *record), record);
        } else {
          Serialize(NumberOf(part, *record), record, out);
        }
      });
      if (!WriteHeld(end, out) || !whole_page) return true;
      position_ = next;
    }
    ++part_;
    position_ = {};
  }
  AppendSnapshotEnd(out, records_);
  running_ = false;
  parts_.clear();
  aborted_in_a_row_ = 0;
  ++completed_;
  return false;
}

void SnapshotWriter::Abort() {
  if (!running_) return;
  running_ = false;
  parts_.clear();
  std::string().swap(side_);
  for (const Held& held : held_) {
    if (held.content != nullptr) held.content->Free();
  }
  held_.clear();
  constexpr size_t kFreedAtOnce = 10'000;
  FreeAborted(SIZE_MAX);
  aborted_.swap(removed_);
  FreeAborted(kFreedAtOnce);
  borrowed_ = nullptr;
  unwritten_ = {};
  held_from_ = 0;
  ++aborted_in_a_row_;
}

bool SnapshotWriter::FreeAborted(size_t most) {
  const bool had_some = !aborted_.empty();
  for (; most > 0 && !aborted_.empty(); --most) {
    Record::Free(*aborted_.front().heap, aborted_.front().record);
    aborted_.pop_front();
  }
  return had_some;
}

bool SnapshotWriter::Holds(const Database& database) const {
  return std::any_of(parts_.begin() + static_cast<ptrdiff_t>(running_ ? part_ : parts_.size()),
                     parts_.end(), [&](const Part& part) { return part.database == &database; });
}

}  // namespace kvorum::store
