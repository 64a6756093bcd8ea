// SPDX-License-Identifier: Apache-2.0
#include "disk/snapshot_store.h"

#include <algorithm>
#include <array>
#include <utility>

#include "disk/limits.h"
#include "disk/snapshot_format.h"

namespace kvorum::disk {
namespace {

constexpr std::string_view kTemporarySuffix = ".tmp";

bool Newer(const raft::SnapshotMeta& a, const raft::SnapshotMeta& b) {
  return a.index != b.index ? a.index > b.index : a.term > b.term;
}

// Consecutive chunks, checked and decompressed.
struct ChunkBatch {
  void Fill(SnapshotReader& reader) {
    for (count = 0; count < chunks.size(); ++count) {
      const Result<bool> more = reader.Next(chunks[count]);
      status = more.status();
      if (!more.ok() || !more.value()) break;
    }
    share = reader.share_read();
  }
  [[nodiscard]] bool is_last() const { return count < chunks.size(); }

  std::array<std::string, 8> chunks{};
  size_t count = 0;
  double share = 0;
  Status status{};  // of the read behind the chunks
};

Status GiveTo(const SnapshotSink& sink, const ChunkBatch& batch) {
  for (size_t i = 0; sink.chunk && i < batch.count; ++i) {
    if (Status s = sink.chunk(batch.chunks[i]); !s.ok()) return s;
  }
  if (sink.progress && batch.count > 0) sink.progress(batch.share);
  return Status::Ok();
}

// Reads the next batch while the sink takes this one. Returns the reader's error or the sink's;
// `refused` says whether it is the sink's.
Status ReadInto(Files& files, SnapshotReader& reader, const SnapshotSink& sink, bool* refused) {
  if (sink.begin) sink.begin();
  ChunkBatch batch;
  ChunkBatch next;
  Status taken;
  for (batch.Fill(reader); taken.ok() && !batch.is_last(); std::swap(batch, next))
    files.RunBoth([&] { next.Fill(reader); }, [&] { taken = GiveTo(sink, batch); });
  if (taken.ok()) taken = GiveTo(sink, batch);
  *refused = !taken.ok();
  return *refused ? taken : batch.status;
}

}  // namespace

Result<std::unique_ptr<SnapshotStore>> SnapshotStore::Open(Files& files, std::string dir,
                                                           uint64_t cluster_id) {
  std::unique_ptr<SnapshotStore> store(new SnapshotStore(files, std::move(dir), cluster_id));
  if (Status s = files.MakeDir(store->dir_); !s.ok()) return s;
  if (Status s = store->Scan(); !s.ok()) return s;
  // A power loss must not take back a snapshot that was found here, because the log is cut behind
  // it.
  if (Status s = files.SyncDir(store->dir_); !s.ok()) return s;
  return store;
}

Status SnapshotStore::Scan() {
  Result<std::vector<std::string>> names = files_.List(dir_);
  if (!names.ok()) return names.status();
  bool removed = false;
  for (const std::string& name : names.value()) {
    const std::string path = JoinPath(dir_, name);
    if (name.starts_with("snapshot-") && name.ends_with(kTemporarySuffix)) {
      if (Status s = files_.Remove(path); !s.ok()) return s;
      removed = true;
      continue;
    }
    raft::SnapshotMeta named;
    if (!ParseSnapshotName(name, &named)) continue;
    Result<std::unique_ptr<SnapshotReader>> reader = SnapshotReader::OpenFile(files_, path);
    if (!reader.ok() && reader.status().code() != StatusCode::kCorrupt) return reader.status();
    if (!reader.ok()) {
      note_ += (note_.empty() ? "" : "; ") + reader.status().message();
      continue;
    }
    const raft::SnapshotMeta& meta = reader.value()->meta();
    if (meta.index != named.index || meta.term != named.term) {
      note_ += (note_.empty() ? "" : "; ") + path + " at offset 0: the header of another snapshot";
      continue;
    }
    if (reader.value()->cluster_id() != cluster_id_) {
      return {StatusCode::kInvalid,
              path + " belongs to cluster " + Hex16(reader.value()->cluster_id())};
    }
    // Names sort by index and term: the newest comes last.
    snapshots_.insert(snapshots_.begin(), meta);
    sizes_.insert(sizes_.begin(), reader.value()->file_bytes());
  }
  return removed ? files_.SyncDir(dir_) : Status::Ok();
}

std::string SnapshotStore::PathOf(const raft::SnapshotMeta& meta) const {
  return JoinPath(dir_, SnapshotName(meta));
}

std::optional<raft::SnapshotMeta> SnapshotStore::Latest() const {
  if (snapshots_.empty()) return std::nullopt;
  return snapshots_.front();
}

Result<std::optional<raft::SnapshotMeta>> SnapshotStore::ChooseForRecovery(
    std::string* note, const SnapshotSink& sink) {
  *note = note_;
  for (const raft::SnapshotMeta& meta : snapshots_) {
    Result<std::unique_ptr<SnapshotReader>> reader = Read(meta);
    bool refused = false;
    const Status s =
        reader.ok() ? ReadInto(files_, *reader.value(), sink, &refused) : reader.status();
    if (s.ok()) return std::optional<raft::SnapshotMeta>(meta);
    if (refused || s.code() != StatusCode::kCorrupt) return s;
    *note += (note->empty() ? "" : "; ") + s.message();
  }
  return std::optional<raft::SnapshotMeta>();
}

Status SnapshotStore::CheckChoice(const std::optional<raft::SnapshotMeta>& chosen, Index log_base,
                                  const std::string& note) const {
  if ((chosen ? chosen->index : Index()) >= log_base) return Status::Ok();
  return {StatusCode::kCorrupt,
          dir_ + ": the log starts after index " + std::to_string(log_base.value()) +
              " and no intact snapshot reaches it" + (note.empty() ? "" : ": " + note)};
}

Status SnapshotStore::Verify(const raft::SnapshotMeta& meta) {
  Result<std::unique_ptr<SnapshotReader>> reader = Read(meta);
  if (!reader.ok()) return reader.status();
  return reader.value()->CheckRest();
}

Result<std::unique_ptr<SnapshotWriter>> SnapshotStore::Create(const raft::SnapshotMeta& meta) {
  const std::string temporary = PathOf(meta) + std::string(kTemporarySuffix);
  Result<std::unique_ptr<File>> file = files_.Open(temporary, OpenMode::kCreate);
  if (!file.ok()) return file.status();
  std::unique_ptr<SnapshotWriter> writer(
      new SnapshotWriter(*this, meta, temporary, std::move(file).value()));
  const std::string header = EncodeSnapshotHeader({cluster_id_, meta});
  if (Status s = writer->file_->Write(0, header); !s.ok()) return s;
  writer->offset_ = header.size();
  return writer;
}

Result<std::unique_ptr<SnapshotReceiver>> SnapshotStore::Receive(const raft::SnapshotMeta& meta) {
  // A writer uses another name: this node may be writing the same snapshot now.
  const std::string temporary = PathOf(meta) + ".received" + std::string(kTemporarySuffix);
  Result<std::unique_ptr<File>> file = files_.Open(temporary, OpenMode::kCreate);
  if (!file.ok()) return file.status();
  return std::unique_ptr<SnapshotReceiver>(
      new SnapshotReceiver(*this, meta, temporary, std::move(file).value()));
}

Status SnapshotStore::Publish(const std::string& temporary, const raft::SnapshotMeta& meta,
                              uint64_t bytes) {
  // TendRoom has not verified this one.
  checked_.reset();
  makes_room_ = false;
  if (Status s = files_.Rename(temporary, PathOf(meta)); !s.ok()) return s;
  if (Status s = files_.SyncDir(dir_); !s.ok()) return s;
  const auto same = std::find_if(snapshots_.begin(), snapshots_.end(), [&](const auto& other) {
    return other.index == meta.index && other.term == meta.term;
  });
  if (same != snapshots_.end()) {
    sizes_[static_cast<size_t>(same - snapshots_.begin())] = bytes;
    *same = meta;
    return Status::Ok();
  }
  const auto older = std::find_if(snapshots_.begin(), snapshots_.end(),
                                  [&](const auto& other) { return Newer(meta, other); });
  sizes_.insert(sizes_.begin() + (older - snapshots_.begin()), bytes);
  snapshots_.insert(older, meta);
  return Status::Ok();
}

Result<std::unique_ptr<SnapshotReader>> SnapshotStore::Read(const raft::SnapshotMeta& meta) {
  Result<std::unique_ptr<SnapshotReader>> reader = SnapshotReader::OpenFile(files_, PathOf(meta));
  if (!reader.ok()) return reader.status();
  if (!(reader.value()->meta() == meta)) {
    return Status(StatusCode::kCorrupt, PathOf(meta) + " at offset 0: the header has changed");
  }
  return reader;
}

Result<std::unique_ptr<File>> SnapshotStore::OpenRaw(const raft::SnapshotMeta& meta) {
  return files_.Open(PathOf(meta), OpenMode::kRead);
}

Result<uint64_t> SnapshotStore::FileBytes(const raft::SnapshotMeta& meta) {
  Result<std::unique_ptr<File>> file = OpenRaw(meta);
  if (!file.ok()) return file.status();
  return file.value()->Size();
}

Status SnapshotStore::ReadRaw(const raft::SnapshotMeta& meta, uint64_t offset, uint64_t n,
                              std::string& out) {
  Result<std::unique_ptr<File>> file = OpenRaw(meta);
  if (!file.ok()) return file.status();
  Result<uint64_t> size = file.value()->Size();
  if (!size.ok()) return size.status();
  if (offset >= size.value()) return Status::Ok();
  return ReadExactly(*file.value(), offset, std::min(n, size.value() - offset), out);
}

Result<bool> SnapshotStore::PruneSome() {
  if (outgoing_ != nullptr) return ShortenOutgoing();
  for (size_t position = snapshots_.size(); position-- > kept_;) {
    if (kept_ == kSnapshotsKept && std::ranges::count(spared_, snapshots_[position].index) != 0)
      continue;
    if (Status s = RemoveAt(position); !s.ok()) return s;
    return true;
  }
  if (snapshots_.size() < kSnapshotsKept) return false;
  if (Status s = RemoveDamaged(); !s.ok()) return s;
  return false;
}

// The file stays open, so that its blocks can be freed a few at a time. But a hard link or a
// running copy must stay whole: then the last of them frees the blocks.
Status SnapshotStore::RemoveAt(size_t position) {
  const std::string path = PathOf(snapshots_[position]);
  Result<std::unique_ptr<File>> file = files_.Open(path, OpenMode::kReadWrite);
  Status removed = files_.Remove(path);
  // An operator may have removed it.
  if (!removed.ok() && removed.code() != StatusCode::kNotFound) return removed;
  snapshots_.erase(snapshots_.begin() + static_cast<std::ptrdiff_t>(position));
  sizes_.erase(sizes_.begin() + static_cast<std::ptrdiff_t>(position));
  if (Status s = files_.SyncDir(dir_); !s.ok()) return s;
  if (file.ok() && file.value()->IsUnshared()) outgoing_ = std::move(file).value();
  return Status::Ok();
}

Result<bool> SnapshotStore::ShortenOutgoing() {
  std::unique_ptr<File> file = std::move(outgoing_);
  const Result<uint64_t> size = file->Size();
  if (!size.ok()) return size.status();
  if (size.value() <= kSnapshotRemoveBytes) return true;
  if (Status s = file->Truncate(size.value() - kSnapshotRemoveBytes); !s.ok()) return s;
  outgoing_ = std::move(file);
  return true;
}

// Damaged files were kept for people to look at. Behind two good ones they are not needed.
Status SnapshotStore::RemoveDamaged() {
  Result<std::vector<std::string>> names = files_.List(dir_);
  if (!names.ok()) return names.status();
  bool removed = false;
  for (const std::string& name : names.value()) {
    raft::SnapshotMeta named;
    if (!ParseSnapshotName(name, &named) || !Newer(snapshots_.back(), named)) continue;
    if (Status s = files_.Remove(JoinPath(dir_, name)); !s.ok()) return s;
    removed = true;
  }
  return removed ? files_.SyncDir(dir_) : Status::Ok();
}

Status SnapshotStore::Prune() {
  for (;;) {
    const Result<bool> more = PruneSome();
    if (!more.ok()) return more.status();
    if (!more.value()) return Status::Ok();
  }
}

// False: a part of it is left for the next call.
Result<bool> SnapshotStore::VerifyNewestSome() {
  constexpr uint64_t kStepBytes = uint64_t{64} << 20;
  std::unique_ptr<SnapshotReader> reader = std::move(checked_);
  if (reader == nullptr) {
    Result<std::unique_ptr<SnapshotReader>> opened = Read(snapshots_.front());
    if (!opened.ok()) return opened.status();
    reader = std::move(opened).value();
  }
  std::string chunk;
  for (const uint64_t end = reader->content_bytes() + kStepBytes; reader->content_bytes() < end;) {
    const Result<bool> more = reader->Next(chunk);
    if (!more.ok()) return more.status();
    if (!more.value()) return true;
  }
  checked_ = std::move(reader);
  return false;
}

Status SnapshotStore::MakeSomeRoom() {
  constexpr int kSteps = 16;
  Result<bool> more = true;
  kept_ = 1;
  for (int step = 0; step < kSteps && makes_room_; ++step) {
    more = PruneSome();
    makes_room_ = more.ok() && more.value();
  }
  kept_ = kSnapshotsKept;
  return more.status();
}

Result<SnapshotStore::Room> SnapshotStore::TendRoom(uint64_t needed, uint64_t wanted) {
  Result<uint64_t> free = files_.FreeBytes(dir_);
  if (!free.ok()) return free.status();
  const bool superfluous = snapshots_.size() > 1 && snapshots_.front().index != doubtful_;
  const bool in_use = superfluous && std::ranges::any_of(spared_, [this](Index index) {
                        return index < snapshots_.front().index;
                      });
  if (free.value() >= std::max(needed, in_use ? 0 : wanted) || !superfluous) {
    checked_.reset();
  } else if (!makes_room_) {
    const Result<bool> is_intact = VerifyNewestSome();
    if (!is_intact.ok()) doubtful_ = snapshots_.front().index;
    makes_room_ = is_intact.ok() && is_intact.value();
  }
  if (makes_room_) {
    if (Status status = MakeSomeRoom(); !status.ok()) return status;
    free = files_.FreeBytes(dir_);
    if (!free.ok()) return free.status();
  }
  const uint64_t newest = sizes_.empty() ? 0 : sizes_.front();
  return Room{.free = free.value(),
              .newest = newest,
              .older = bytes() - newest,
              .is_growing = checked_ != nullptr || makes_room_,
              .unfinished = unfinished_bytes_,
              .received = received_bytes_};
}

Status SnapshotStore::CheckRoom(uint64_t bytes, uint64_t leave_free) {
  // With a quota, each question visits all files of a large node.
  constexpr uint64_t kChecksPerSnapshot = 1024;
  unchecked_bytes_ += bytes;
  if (leave_free == 0 ||
      unchecked_bytes_ < std::min(this->bytes() / kChecksPerSnapshot, leave_free / 4))
    return Status::Ok();
  unchecked_bytes_ = 0;
  const Result<uint64_t> free = files_.FreeBytes(dir_);
  if (!free.ok()) return free.status();
  const uint64_t needed = leave_free + bytes;
  if (free.value() >= needed) return Status::Ok();
  // Nobody may have called TendRoom since the previous snapshot has ended.
  const Result<Room> room = TendRoom(needed);
  if (!room.ok()) return room.status();
  if (room.value().free >= needed) return Status::Ok();
  return {StatusCode::kNoSpace, dir_ + ": a snapshot needs more room than there is"};
}

uint64_t SnapshotStore::bytes() const {
  uint64_t sum = 0;
  for (const uint64_t size : sizes_) sum += size;
  return sum;
}

std::optional<raft::SnapshotMeta> NewestIntactSnapshot(Files& files, const std::string& dir,
                                                       uint64_t cluster_id) {
  Result<std::vector<std::string>> names = files.List(dir);
  if (!names.ok()) return std::nullopt;
  std::ranges::reverse(names.value());  // the index comes first in a name
  for (const std::string& name : names.value()) {
    raft::SnapshotMeta named;
    if (!ParseSnapshotName(name, &named)) continue;
    const auto reader = SnapshotReader::OpenFile(files, JoinPath(dir, name));
    if (reader.ok() && reader.value()->cluster_id() == cluster_id &&
        SnapshotName(reader.value()->meta()) == name && reader.value()->CheckRest().ok())
      return reader.value()->meta();
  }
  return std::nullopt;
}

}  // namespace kvorum::disk
