// SPDX-License-Identifier: Apache-2.0
#include "server/archive/archive_writer.h"

#include <algorithm>
#include <utility>

namespace kvorum::server {
namespace {

constexpr size_t kArchiveLogBytes = size_t{16} << 20;
// A smaller log is written again with the next entries. So a quiet cluster makes few files.
constexpr uint64_t kSmallLogBytes = uint64_t{256} << 10;

// Until then, the disk may be full for a reason that passes.
constexpr UnixMs kFullForLongMs = 60'000;

// Another node may have been faster.
Status UnlessGone(Status status) {
  return status.code() == StatusCode::kNotFound ? Status::Ok() : std::move(status);
}

}  // namespace

Status ArchiveWriter::Work(std::vector<raft::Entry>& entries) {
  if (Status status = files_.MakeDir(dir_); !status.ok()) return status;
  if (rules_.timeline.id == 0 && rules_.level_may_rise) return Status::Ok();
  const auto chosen = name_.Choose(rules_.timeline);
  if (!chosen.ok() || !chosen.value()) return chosen.status();
  if (*chosen.value() != history_) {
    copy_.reset();
    (void)files_.Remove(DraftOf("snap"));
    sizes_.clear();
    history_ = *chosen.value();
  }
  // A replay from the first entry would need the cluster id, which this name does not have.
  if (history_ != name_.usual() && !entries.empty() && entries.front().index == Index(1))
    entries.erase(entries.begin());
  Status status = Look();
  if (const auto marked = files_.Exists(ConflictPath()); marked.ok() && marked.value())
    status = Conflict();
  if (status.ok() && !entries.empty()) {
    std::vector<raft::Entry> missing = MissingBefore(entries.front().index);
    const bool fills = !missing.empty();
    status = AddAll(fills ? missing : entries);
    outcome_.goes_on = fills && status.ok();
  }
  if (status.ok()) status = copy_ ? ContinueCopy() : BeginCopy(WantedSnapshot());
  if (!status.ok()) copy_.reset();
  if (!copy_) (void)files_.Remove(DraftOf("snap"));
  if (status.code() != StatusCode::kNoSpace) {
    full_since_.reset();
    begins_anew_ = begins_anew_ && WantedSnapshot() != Index();
    return status.ok() ? Prune() : status;
  }
  full_since_ = full_since_.value_or(rules_.now);
  (void)Prune();
  if (begins_anew_ || rules_.now - *full_since_ >= kFullForLongMs ||
      BytesFrom(Index()) > rules_.max_bytes)
    (void)BeginAnew(entries);
  return status;
}

Status ArchiveWriter::AddAll(std::vector<raft::Entry>& entries) {
  Status status;
  std::span<const raft::Entry> rest = entries;
  while (status.ok() && !rest.empty()) status = AddSome(rest);
  entries.erase(entries.begin(), entries.end() - std::ssize(rest));
  return status;
}

// A part of the entries between the archive's end and `next`. It begins with the archive's last
// entry if the log has that, so that another cluster's archive is recognized.
std::vector<raft::Entry> ArchiveWriter::MissingBefore(Index next) const {
  const Index last = listing_.Last();
  if (!log_ || begins_anew_ || last == Index() || last + 1 >= next) return {};
  std::vector<raft::Entry> missing = log_(last + 1, next - 1);
  if (missing.empty() || listing_.LogWith(last) == nullptr) return missing;
  const std::vector<raft::Entry> known = log_(last, last);
  missing.insert(missing.begin(), known.begin(), known.end());
  return missing;
}

const ArchiveWriter::Outcome& ArchiveWriter::Round(std::vector<raft::Entry>& entries,
                                                   const Rules& rules) {
  rules_ = rules;
  outcome_.wanted_snapshot = Index();
  outcome_.goes_on = false;
  Status status = Work(entries);
  if (status.code() == StatusCode::kBusy) status = Work(entries);  // under its timeline's name
  outcome_.status = std::move(status);
  outcome_.goes_on |= copy_.has_value();
  outcome_.last = listing_.Last();
  outcome_.bytes = BytesFrom(Index());
  outcome_.gaps = listing_.Gaps();
  const ArchiveFile* const start = listing_.LogWith(Index(1));
  outcome_.oldest = listing_.snapshots.empty() ? 0 : listing_.snapshots.front().time;
  if (start != nullptr && (outcome_.oldest == 0 || start->time < outcome_.oldest))
    outcome_.oldest = start->time;
  return outcome_;
}

Status ArchiveWriter::Look() {
  auto all = ListArchive(files_, dir_);
  if (!all.ok()) return all.status();
  ArchiveListing& listing = all.value()[history_];
  decltype(sizes_) sizes;
  for (const auto* kind : {&listing.snapshots, &listing.logs}) {
    for (const ArchiveFile& file : *kind) {
      uint64_t& size = sizes[{file.first, file.last}];
      size = sizes_[{file.first, file.last}];
      if (size != 0) continue;
      const auto opened = files_.Open(PathOf(file), disk::OpenMode::kRead);
      const Result<uint64_t> found = opened.ok() ? opened.value()->Size() : opened.status();
      if (Status status = UnlessGone(found.status()); !status.ok()) return status;
      size = found.ok() ? found.value() : 0;
    }
  }
  listing_ = std::move(listing);
  sizes_ = std::move(sizes);
  return Status::Ok();
}

uint64_t ArchiveWriter::BytesFrom(Index index) const {
  uint64_t bytes = 0;
  for (const ArchiveFile& file : listing_.snapshots) bytes += file.last >= index ? SizeOf(file) : 0;
  for (const ArchiveFile& file : listing_.logs) bytes += file.last > index ? SizeOf(file) : 0;
  return bytes;
}

Status ArchiveWriter::Prune() {
  Index keep;  // the oldest snapshot that stays
  for (const ArchiveFile& snapshot : listing_.snapshots) {
    if (rules_.now - snapshot.time >= rules_.max_age_ms || BytesFrom(keep) > rules_.max_bytes)
      keep = snapshot.last;
  }
  Status status = RemoveBefore(keep);
  if (!status.ok() || listing_.snapshots.empty() ||
      SizeOf(listing_.snapshots.back()) <= rules_.max_bytes / 3)
    return status;
  return {StatusCode::kInvalid,
          "archive-max-size is less than three snapshots, so the archive hardly reaches back"};
}

Status ArchiveWriter::RemoveBefore(Index keep) {
  std::vector<ArchiveFile> old;
  for (const ArchiveFile& file : listing_.snapshots) {
    if (file.last < keep) old.push_back(file);
  }
  Index reached = keep;
  const std::vector<ArchiveFile>& logs = listing_.logs;
  for (size_t i = 0; i < logs.size(); ++i) {
    const bool longer_follows = i + 1 < logs.size() && logs[i + 1].first == logs[i].first;
    if (longer_follows || logs[i].last <= reached) old.push_back(logs[i]);
    reached = std::max(reached, logs[i].last);
  }
  // Another node may not have synced the name of the file that replaces these.
  Status status = old.empty() ? Status::Ok() : files_.SyncDir(dir_);
  for (const ArchiveFile& file : old) {
    if (status.ok()) status = UnlessGone(files_.Remove(PathOf(file)));
  }
  return status.ok() && !old.empty() ? Look() : status;
}

uint64_t ArchiveWriter::Capacity() const {
  const Result<uint64_t> free = files_.FreeBytes(dir_);
  if (!free.ok() || free.value() >= rules_.max_bytes + rules_.leave_free) return rules_.max_bytes;
  const uint64_t room = free.value() + BytesFrom(Index());
  return std::min(rules_.max_bytes, room - std::min(room, rules_.leave_free));
}

// The newest snapshot stays until the new one is there.
Status ArchiveWriter::BeginAnew(std::vector<raft::Entry>& entries) {
  const uint64_t kept = listing_.snapshots.empty() ? 0 : SizeOf(listing_.snapshots.back());
  const uint64_t needed = NewestOwnSnapshotBytes();
  if (Capacity() < std::min(rules_.max_bytes, kept + needed + needed / 4 + kSmallLogBytes))
    return Status::Ok();
  if (entries.size() > 1) entries.erase(entries.begin(), entries.end() - 1);
  if (!listing_.snapshots.empty()) (void)RemoveBefore(listing_.snapshots.back().last);
  // The newest log shows that a snapshot is missing.
  for (size_t left = listing_.logs.size(); left > (entries.empty() ? 1 : 0); --left)
    (void)files_.Remove(PathOf(listing_.logs[listing_.logs.size() - left]));
  begins_anew_ = true;
  return Look();
}

raft::SnapshotMeta ArchiveWriter::NewestOwnSnapshot() const {
  raft::SnapshotMeta newest;
  if (const auto names = files_.List(snapshots_); names.ok()) {
    for (const std::string& name : names.value()) (void)disk::ParseSnapshotName(name, &newest);
  }
  return newest;
}

uint64_t ArchiveWriter::NewestOwnSnapshotBytes() const {
  const auto file = disk::SnapshotReader::OpenFile(
      files_, disk::JoinPath(snapshots_, disk::SnapshotName(NewestOwnSnapshot())));
  return file.ok() ? file.value()->file_bytes() : 0;
}

Status ArchiveWriter::AddSome(std::span<const raft::Entry>& entries) {
  if (const ArchiveFile* file = listing_.LogWith(entries.front().index))
    return Compare(*file, entries);
  Index pruned = listing_.snapshots.empty() ? Index() : listing_.snapshots.front().last;
  if (!listing_.logs.empty()) pruned = std::min(pruned, listing_.logs.front().first - 1);
  if (entries.front().index > pruned) return WriteLog(entries);
  for (; !entries.empty() && entries.front().index <= pruned; entries = entries.subspan(1)) {
    if (TimeOfEntry(entries.front()) > listing_.snapshots.back().time) return Conflict();
  }
  return Status::Ok();
}

// Two clusters with the same node ids have the same cluster id. Their entries must not mix.
Status ArchiveWriter::Compare(const ArchiveFile& file, std::span<const raft::Entry>& entries) {
  const auto there = ReadArchiveLog(files_, dir_, file);
  if (there.status().code() == StatusCode::kNotFound) {
    const ArchiveFile gone = file;
    const Status status = Look();
    const ArchiveFile* const next = listing_.LogWith(entries.front().index);
    return next != nullptr && next->Name() == gone.Name() ? there.status() : status;
  }
  // Under another name a damaged file is a gap, and a new snapshot follows a gap.
  if (there.status().code() == StatusCode::kCorrupt)
    (void)files_.Rename(PathOf(file), PathOf(file) + ".damaged");
  if (!there.ok()) return there.status();
  for (; !entries.empty() && entries.front().index <= file.last; entries = entries.subspan(1)) {
    if (entries.front() != there.value()[entries.front().index - file.first]) return Conflict();
  }
  return Status::Ok();
}

// The mark outlives this process. Later entries lie behind the other history's end, and would fit.
Status ArchiveWriter::Conflict() {
  if (rules_.timeline.id != 0 && history_ == name_.usual()) {
    name_.Leave(rules_.timeline);
    return {StatusCode::kBusy, dir_ + " has entries of another cluster with the same id"};
  }
  if (files_.Open(ConflictPath(), disk::OpenMode::kCreate).ok()) (void)files_.SyncDir(dir_);
  return {StatusCode::kInvalid, dir_ +
                                    " has entries of another cluster with the same id: move all "
                                    "its files away, or choose another archive-dir"};
}

Status ArchiveWriter::WriteLog(std::span<const raft::Entry>& entries) {
  const Index first = entries.front().index;
  std::vector<raft::Entry> content;
  const ArchiveFile* const before = listing_.LogWith(first - 1);
  // A log does not grow past a snapshot, so that it can go with its generation.
  const bool has_cut =
      before != nullptr &&
      std::ranges::any_of(listing_.snapshots, [before](const ArchiveFile& snapshot) {
        return snapshot.last >= before->first && snapshot.last <= before->last;
      });
  if (before != nullptr && SizeOf(*before) < kSmallLogBytes && !has_cut) {
    auto read = ReadArchiveLog(files_, dir_, *before);
    if (read.status().code() == StatusCode::kCorrupt) return Compare(*before, entries);
    if (read.ok()) content = std::move(read).value();
  }
  const auto behind = std::ranges::upper_bound(listing_.logs, first, {}, &ArchiveFile::first);
  const size_t most = behind == listing_.logs.end()
                          ? entries.size()
                          : std::min<size_t>(entries.size(), behind->first - first);
  size_t count = 0;
  for (size_t bytes = 0;
       count < most && bytes < kArchiveLogBytes && entries[count].index == first + count; ++count) {
    content.push_back(entries[count]);
    bytes += entries[count].payload.size();
  }
  const ArchiveFile file = ArchiveLogOf(history_, content);
  const std::string bytes = EncodeArchiveLog(file, content);
  if (Status status = CheckRoom(bytes.size()); !status.ok()) return status;
  const auto draft = files_.Open(DraftOf("log"), disk::OpenMode::kCreate);
  Status status = draft.ok() ? draft.value()->Write(0, bytes) : draft.status();
  if (status.ok()) status = draft.value()->SyncData();
  if (status.ok()) status = Publish(DraftOf("log"), file);
  if (status.ok()) entries = entries.subspan(count);
  if (!status.ok()) (void)files_.Remove(DraftOf("log"));
  return status;
}

// The least index of the next snapshot. 0: none is due.
Index ArchiveWriter::WantedSnapshot() const {
  if (listing_.logs.empty()) return {};
  const ArchiveFile* const newest =
      listing_.snapshots.empty() ? nullptr : &listing_.snapshots.back();
  const std::vector<ArchiveListing::Gap> gaps = listing_.Gaps();
  const Index missing = gaps.empty() ? listing_.logs.front().first - 1 : gaps.back().last;
  if (newest == nullptr || newest->last < missing) return std::max(missing, Index(1));
  if (newest->last == listing_.Last()) return {};
  const int generations = rules_.leads ? 4 : 3;
  // On a disk without room for two snapshots, a new one could not be copied.
  const uint64_t capacity = Capacity();
  const uint64_t most = capacity > 3 * SizeOf(*newest) ? capacity : rules_.max_bytes;
  const bool due = BytesFrom(newest->last) - SizeOf(*newest) >= most / generations ||
                   rules_.now - newest->time >= rules_.max_age_ms / generations;
  if (!due) return {};
  return due_ > newest->last ? due_ : listing_.Last();
}

Status ArchiveWriter::BeginCopy(Index wanted) {
  due_ = wanted;
  if (wanted == Index()) return Status::Ok();
  wanted = std::max(wanted, damaged_ + 1);
  const raft::SnapshotMeta newest = NewestOwnSnapshot();
  if (newest.index < wanted) outcome_.wanted_snapshot = wanted;
  // The entries up to the snapshot come first. Otherwise they would look like a gap.
  if (newest.index < wanted || newest.index > listing_.Last()) return Status::Ok();
  auto from = disk::SnapshotReader::OpenFile(
      files_, disk::JoinPath(snapshots_, disk::SnapshotName(newest)));
  if (from.status().code() == StatusCode::kCorrupt) damaged_ = newest.index;
  if (!from.ok()) return UnlessGone(from.status());
  if (Status status = CheckRoom(from.value()->file_bytes()); !status.ok()) return status;
  auto to = files_.Open(DraftOf("snap"), disk::OpenMode::kCreate);
  if (!to.ok()) return to.status();
  copy_.emplace(std::move(from).value(), std::move(to).value());
  return Status::Ok();
}

Status ArchiveWriter::ContinueCopy() {
  const Index index = copy_->index();
  // Another node has copied a snapshot meanwhile.
  if (WantedSnapshot() == Index()) {
    copy_.reset();
    return Status::Ok();
  }
  const Result<bool> more = copy_->Step();
  if (more.status().code() == StatusCode::kCorrupt) damaged_ = index;
  if (!more.ok() || more.value()) return more.status();
  copy_.reset();
  UnixMs time = rules_.now;
  for (const ArchiveFile& log : listing_.logs) time = std::max(time, log.time);
  return Publish(DraftOf("snap"), {history_, Index(), index, time});
}

Status ArchiveWriter::CheckRoom(uint64_t bytes) {
  const Result<uint64_t> free = files_.FreeBytes(dir_);
  if (!free.ok() || free.value() >= bytes + rules_.leave_free) return free.status();
  // A full disk counts like archive-max-size: the oldest generations go.
  for (const ArchiveFile& snapshot : listing_.snapshots) {
    const uint64_t freed = BytesFrom(Index()) - BytesFrom(snapshot.last);
    if (free.value() + freed >= bytes + rules_.leave_free) return RemoveBefore(snapshot.last);
  }
  return {StatusCode::kNoSpace,
          dir_ + (rules_.leave_free == 0
                      ? " is full"
                      : " is full: the node needs the rest of this disk for its own data")};
}

Status ArchiveWriter::Publish(const std::string& draft, const ArchiveFile& file) {
  Status status = files_.Rename(draft, PathOf(file));
  if (status.ok()) status = files_.SyncDir(dir_);
  return status.ok() ? Look() : status;
}

std::string ArchiveWriter::DraftOf(std::string_view kind) const {
  return disk::JoinPath(dir_, history_.Name() + "-node" + std::to_string(node_.value()) + "." +
                                  std::string(kind) + ".tmp");
}

}  // namespace kvorum::server
