// SPDX-License-Identifier: Apache-2.0
#include "disk/stored_log.h"

#include <memory>
#include <optional>

#include "disk/log_reader.h"
#include "disk/segment.h"

namespace kvorum::disk {

Result<std::vector<raft::Entry>> StoredLog::Read(Index first, Index last,
                                                 uint64_t disk_bytes) const {
  std::vector<raft::Entry> entries;
  Status status;
  for (uint64_t bytes = 0; status.ok() && first + entries.size() <= last;) {
    const Index next = first + entries.size();
    std::unique_lock lock(mutex_);
    const std::optional<Extent> extent = index_.Find(next);
    const uint64_t uncached = uncached_;
    lock.unlock();
    if (!extent) {
      status = {StatusCode::kNotFound,
                dir_ + ": the log has no entry " + std::to_string(next.value())};
      break;
    }
    bytes += extent->end - extent->offset;
    if (bytes > disk_bytes && !entries.empty()) break;
    status = ReadExtent(*extent, extent->segment == uncached, next, std::min(last, extent->last),
                        entries);
  }
  if (status.ok() || !entries.empty()) return entries;
  const std::lock_guard lock(mutex_);
  if (index_.Find(first)) errors_.Add();
  return status;
}

Status StoredLog::ReadExtent(const Extent& extent, bool uncached, Index first, Index last,
                             std::vector<raft::Entry>& out) const {
  const std::string path = JoinPath(dir_, SegmentName(extent.segment));
  const auto corrupt = [&](uint64_t offset, const std::string& what) {
    return Status(StatusCode::kCorrupt,
                  path + " at offset " + std::to_string(offset) + ": " + what);
  };
  const Result<std::unique_ptr<File>> file = files_.Open(path, OpenMode::kRead);
  if (!file.ok()) return file.status();
  if (uncached) file.value()->UseDirectIo();
  const Result<uint64_t> size = file.value()->Size();
  if (!size.ok()) return size.status();
  // Recovery cuts off the records that it has copied.
  const uint64_t end = std::clamp(size.value(), extent.offset, extent.end);
  const auto bytes = std::make_shared<std::string>();
  if (Status s = ReadExactly(*file.value(), extent.offset, end - extent.offset, *bytes); !s.ok())
    return s;

  EntryReader reader(*bytes, extent.offset, extent.chain, group_);
  Record record;
  for (Index index = extent.first; index <= last; ++index) {
    if (const char* wrong = reader.Next(&record)) return corrupt(reader.offset(), wrong);
    if (record.index != index) return corrupt(record.offset, "an entry out of order");
    if (index < first) continue;
    // A small entry must not keep the whole buffer alive.
    const bool shares = record.payload.size() > bytes->size() / 2;
    out.push_back(
        {record.term, index, record.entry_type,
         shares ? Payload({bytes, bytes->data()}, record.payload) : Payload(record.payload)});
  }
  return Status::Ok();
}

Status StoredLog::Visit(Index first, Index last,
                        const std::function<Status(const raft::Entry&)>& visit) const {
  while (first <= last) {
    const Result<std::vector<raft::Entry>> entries = Read(first, last, 0);
    if (!entries.ok()) return entries.status();
    for (const raft::Entry& entry : entries.value()) {
      if (Status s = visit(entry); !s.ok()) return s;
    }
    first = first + entries.value().size();
  }
  return Status::Ok();
}

LogSize StoredLog::Size(Index after, Index last) const {
  const std::lock_guard lock(mutex_);
  return index_.Size(after, last);
}

Index StoredLog::Back(Index last, uint64_t bytes, uint64_t LogSize::* measure) const {
  const std::lock_guard lock(mutex_);
  return index_.Back(last, bytes, measure);
}

Index StoredLog::SegmentEnd(Index index) const {
  const std::lock_guard lock(mutex_);
  return index_.SegmentEnd(index);
}

uint64_t StoredLog::OldestSegment() const {
  const std::lock_guard lock(mutex_);
  return index_.OldestSegment();
}

void StoredLog::Add(const Extent& record, uint64_t payload_bytes) {
  const std::lock_guard lock(mutex_);
  index_.Add(record, payload_bytes);
}

void StoredLog::SetBase(Index base, bool reset) {
  const std::lock_guard lock(mutex_);
  index_.SetBase(base, reset);
}

void StoredLog::SetUncached(uint64_t segment) {
  const std::lock_guard lock(mutex_);
  uncached_ = segment;
}

}  // namespace kvorum::disk
