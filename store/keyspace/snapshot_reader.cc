// SPDX-License-Identifier: Apache-2.0
#include "store/keyspace/snapshot_reader.h"

#include <algorithm>
#include <utility>

#include "base/check.h"
#include "base/coding.h"
#include "store/keyspace/sections.h"

namespace kvorum::store {

namespace {
// The kind, and the longest varint.
constexpr size_t kFrameHeaderBytes = 1 + 10;
// So much of a string must have arrived before its announced length is trusted. It also keeps the
// spare capacity that Record::Resize adds small in proportion.
constexpr size_t kBufferedStringBytes = size_t{16} << 20;
}  // namespace

Status SnapshotReader::Corrupt(std::string_view what) {
  failed_ = Status(StatusCode::kCorrupt,
                   "snapshot records, byte " + std::to_string(offset_) + ": " + std::string(what));
  std::string().swap(pending_);
  return failed_;
}

Status SnapshotReader::Chunk(std::string_view bytes) {
  if (!failed_.ok()) return failed_;
  if (large_ != nullptr) {
    if (Status status = FillLargeString(bytes); !status.ok()) return status;
    if (large_ != nullptr) return Status::Ok();
  }
  while (!pending_.empty()) {
    // Take only the bytes that complete the frame, so that a long chunk is not copied for its sake.
    const size_t goal = frame_bytes_ != 0 ? frame_bytes_ : pending_.size() + 1;
    const size_t take = std::min(bytes.size(), goal - pending_.size());
    pending_.append(bytes.substr(0, take));
    bytes.remove_prefix(take);
    if (pending_.size() < goal) {
      return pending_.size() < kBufferedStringBytes ? Status::Ok() : BeginLargeString();
    }
    std::string_view rest = pending_;
    if (Status status = TakeFrames(rest); !status.ok()) return status;
    if (rest.empty()) pending_.clear();
    if (bytes.empty() && !pending_.empty()) return Status::Ok();
  }
  if (Status status = TakeFrames(bytes); !status.ok()) return status;
  pending_.assign(bytes);
  return Status::Ok();
}

Status SnapshotReader::TakeFrames(std::string_view& bytes) {
  frame_bytes_ = 0;
  while (!bytes.empty()) {
    if (state_ == State::kEnded) return Corrupt("bytes after the end");
    Reader reader(bytes);
    const uint8_t kind = reader.U8();
    const uint64_t size = reader.Varint();
    if (!reader.ok()) {
      if (bytes.size() >= kFrameHeaderBytes) return Corrupt("bad length");
      return Status::Ok();
    }
    if (size > kMaxSnapshotRecordBytes) return Corrupt("record too large");
    const size_t frame = bytes.size() - reader.remaining() + static_cast<size_t>(size);
    if (size > reader.remaining()) {
      frame_bytes_ = frame;
      return Status::Ok();
    }
    if (Status status = TakeFrame(kind, reader.Take(size)); !status.ok()) return status;
    offset_ += frame;
    bytes.remove_prefix(frame);
  }
  return Status::Ok();
}

Status SnapshotReader::TakeFrame(uint8_t kind, std::string_view body) {
  switch (static_cast<SnapshotKind>(kind)) {
    case SnapshotKind::kHeader:
      if (state_ != State::kHeader) return Corrupt("second header");
      if (failed_ = DemandOf(body, level_known_); !failed_.ok()) return failed_;
      if (!ReadSnapshotHeader(body, header_)) return Corrupt("bad header");
      keyspace_->AdvanceTime(header_.log_time);
      keyspace_->RaiseFeatureLevel(header_.level);
      state_ = State::kRecords;
      return Status::Ok();
    case SnapshotKind::kSetting:
      if (state_ != State::kRecords) return Corrupt("setting before the header");
      if (!ReadSnapshotSetting(body, keyspace_->settings())) return Corrupt("bad setting");
      return Status::Ok();
    case SnapshotKind::kRecord:
      if (state_ != State::kRecords) return Corrupt("record before the header");
      return TakeRecord(body);
    case SnapshotKind::kRecent:
      return TakeState(keyspace_->recent(), body, "bad recent changes");
    case SnapshotKind::kScripts:
      return TakeState(keyspace_->scripts(), body, "bad scripts");
    case SnapshotKind::kFunctions:
      return TakeState(keyspace_->functions(), body, "bad functions");
    case SnapshotKind::kPart:
    case SnapshotKind::kLastPart:
      return TakePart(body, static_cast<SnapshotKind>(kind) == SnapshotKind::kLastPart);
    case SnapshotKind::kEnd: {
      uint64_t expected = 0;
      if (state_ != State::kRecords) return Corrupt("end before the header");
      if (!ReadSnapshotEnd(body, expected)) return Corrupt("bad end");
      if (open_ != nullptr) return Corrupt("a collection without its last part");
      if (expected != records_) return Corrupt("wrong number of records");
      state_ = State::kEnded;
      return Status::Ok();
    }
    default:
      break;
  }
  const Section* const section = FindSection(static_cast<SnapshotKind>(kind));
  if (section == nullptr) return Corrupt("unknown kind");
  if (state_ == State::kRecords && section->load(*keyspace_, body)) return Status::Ok();
  return Corrupt("bad " + std::string(section->name));
}

Status SnapshotReader::TakeRecord(std::string_view body) {
  SnapshotRecord record;
  if (!ReadSnapshotRecord(body, max_string_bytes_, record)) return Corrupt("bad record");
  if (record.database >= header_.databases) return Corrupt("bad database number");
  Database& database = keyspace_->Open(record.database);
  RecordHeap& heap = database.heap();
  if (record.type == Type::kString) {
    return Add(database,
               Record::Create(heap, record.key, record.value, record.deadline, database.epoch()));
  }
  if (open_ != nullptr) return Corrupt("a collection without its last part");
  Collection* const content = NewCollection(record.type, heap);
  if (content == nullptr) return Corrupt("unknown type");
  open_ = Record::Create(heap, record.key, record.type, content, record.deadline, database.epoch());
  open_in_ = &database;
  return Status::Ok();
}

Status SnapshotReader::BeginLargeString() {
  Reader reader(pending_);
  const auto kind = static_cast<SnapshotKind>(reader.U8());
  (void)reader.Varint();
  SnapshotRecord record;
  // Other frames, and a key that is still incomplete, stay in the buffer.
  if (kind != SnapshotKind::kRecord || state_ != State::kRecords ||
      !ReadSnapshotRecord(reader.Take(reader.remaining()), SIZE_MAX, record) ||
      record.value.encoding != Encoding::kRaw) {
    return Status::Ok();
  }
  const size_t arrived = record.value.text.size();
  const size_t size = arrived + frame_bytes_ - pending_.size();
  if (size > max_string_bytes_) return Corrupt("bad record");
  if (record.database >= header_.databases) return Corrupt("bad database number");
  large_in_ = &keyspace_->Open(record.database);
  RecordHeap& heap = large_in_->heap();
  large_ = Record::Resize(
      heap, Record::Create(heap, record.key, {}, record.deadline, large_in_->epoch()), size);
  record.value.text.copy(large_->MutableBytes(), arrived);
  unfilled_ = {large_->MutableBytes() + arrived, size - arrived};
  std::string().swap(pending_);
  return Status::Ok();
}

Status SnapshotReader::FillLargeString(std::string_view& bytes) {
  const size_t copied = bytes.copy(unfilled_.data(), unfilled_.size());
  bytes.remove_prefix(copied);
  unfilled_ = unfilled_.subspan(copied);
  if (!unfilled_.empty()) return Status::Ok();
  Status status = Add(*large_in_, std::exchange(large_, nullptr));
  offset_ += frame_bytes_;
  return status;
}

Status SnapshotReader::TakePart(std::string_view body, bool last) {
  if (open_ == nullptr) return Corrupt("a part without its collection");
  Collection& content = *open_->collection();
  if (!content.Load(body) || (last && !content.FinishLoad())) return Corrupt("bad collection");
  return last ? Add(*open_in_, std::exchange(open_, nullptr)) : Status::Ok();
}

Status SnapshotReader::Add(Database& database, Record* record) {
  const bool is_hidden = database.number() >= kFirstStagedDatabase;
  // A restore removes the arrival from a backup, and leaves its keys to be dropped here.
  if (divert_ || (is_hidden && !keyspace_->migration().arrival)) {
    if (!is_hidden) divert_(database.number(), *record);
    Record::Free(database.heap(), record);
    keyspace_->FreeSome(SIZE_MAX);
  } else if (!database.Load(record)) {
    Record::Free(database.heap(), record);
    return Corrupt("key appears twice");
  }
  ++records_;
  return Status::Ok();
}

SnapshotReader::~SnapshotReader() {
  if (open_ != nullptr) Record::Free(open_in_->heap(), open_);
  if (large_ != nullptr) Record::Free(large_in_->heap(), large_);
}

Result<std::unique_ptr<Keyspace>> SnapshotReader::Finish() {
  if (!failed_.ok()) return failed_;
  if (state_ != State::kEnded) return Corrupt("the stream ends early");
  keyspace_->WantHugePages();
  return std::move(keyspace_);
}

}  // namespace kvorum::store
