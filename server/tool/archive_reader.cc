// SPDX-License-Identifier: Apache-2.0
#include "server/tool/archive_reader.h"

#include <algorithm>

#include "base/time_text.h"

namespace kvorum::server {
namespace {

UnixMs LatestTimeIn(const ArchiveListing& listing) {
  UnixMs latest = 0;
  for (const ArchiveFile& log : listing.logs) latest = std::max(latest, log.time);
  if (listing.snapshots.empty()) return latest;
  const ArchiveFile& snapshot = listing.snapshots.back();
  const bool is_beyond_logs = listing.logs.empty() || listing.logs.back().last < snapshot.last;
  return latest == 0 || is_beyond_logs ? std::max(latest, snapshot.time) : latest;
}

}  // namespace

Result<std::optional<ArchiveReader>> ArchiveReader::Open(disk::Files& files, const std::string& dir,
                                                         const std::string& history) {
  auto all = ListArchive(files, dir);
  if (!all.ok() || all.value().empty()) {
    if (history.empty()) return std::optional<ArchiveReader>();
    return Status(StatusCode::kInvalid, dir + ": --history needs an archive");
  }
  std::string choices;
  for (auto& [one, listing] : all.value()) {
    if (history.empty() ? all.value().size() == 1 : one.Name() == history)
      return std::optional(ArchiveReader(files, dir, one, std::move(listing)));
    choices += "\n  --history " + one.Name() + "   until " + TimeText(LatestTimeIn(listing));
  }
  return Status(StatusCode::kInvalid, dir + ": choose one of its histories:" + choices);
}

Result<std::vector<raft::Entry>> ArchiveReader::ReadLogWith(Index index) {
  // A node may have replaced the file by a longer one.
  constexpr int kLooks = 10;
  for (int look = 0; look < kLooks; ++look) {
    if (const ArchiveFile* const file = listing_.LogWith(index)) {
      auto entries = ReadArchiveLog(*files_, dir_, *file);
      if (entries.status().code() != StatusCode::kNotFound) return entries;
    }
    auto all = ListArchive(*files_, dir_);
    if (!all.ok()) return all.status();
    listing_.logs = std::move(all.value()[history_].logs);
  }
  std::string why = dir_ + ": entry " + std::to_string(index.value()) + " is not in the archive";
  const auto next = std::ranges::lower_bound(listing_.snapshots, index, {}, &ArchiveFile::last);
  if (next != listing_.snapshots.end())
    why += "; the next state that it has is --index " + std::to_string(next->last.value() + 1);
  if (listing_.snapshots.empty()) why += ", and no node has written a snapshot of this history yet";
  return Status(StatusCode::kNotFound, why);
}

Status ArchiveReader::Visit(Index first, Index last,
                            const std::function<Status(const raft::Entry&)>& visit) {
  while (first <= last) {
    const auto entries = ReadLogWith(first);
    if (!entries.ok()) return entries.status();
    for (const raft::Entry& entry : entries.value()) {
      if (entry.index < first || entry.index > last) continue;
      if (Status status = visit(entry); !status.ok()) return status;
    }
    first = entries.value().back().index + 1;
  }
  return Status::Ok();
}

UnixMs ArchiveReader::LatestTime() const { return LatestTimeIn(listing_); }

Result<raft::Entry> ArchiveReader::FirstFrom(UnixMs time) {
  std::optional<ArchiveFile> wanted;
  Index reached;
  for (const ArchiveFile& snapshot : listing_.snapshots) {
    if (snapshot.time != 0 && snapshot.time < time) reached = snapshot.last;
  }
  // No missing entry can be the first one: an earlier time stands between the last gap and here.
  bool certain = true;
  for (const ArchiveFile& log : listing_.logs) {
    certain = certain && log.first <= reached + 1;
    if (log.time >= time) {
      wanted = log;
      break;
    }
    certain = certain || log.time != 0;
    reached = std::max(reached, log.last);
  }
  if (!wanted) {
    return Status(StatusCode::kNotFound,
                  dir_ + ": there is no entry at or after that time; the archive ends at " +
                      TimeText(LatestTimeIn(listing_)) +
                      ". Without --before you get that state, or with --index " +
                      std::to_string(listing_.Last().value() + 1));
  }
  raft::Entry found;
  Status status = Visit(wanted->first, wanted->last, [&](const raft::Entry& entry) {
    if (found.index != Index() || TimeOfEntry(entry) == 0) return Status::Ok();
    certain = certain || TimeOfEntry(entry) < time;
    if (TimeOfEntry(entry) >= time) found = entry;
    return Status::Ok();
  });
  if (!status.ok()) return status;
  if (certain && found.index != Index()) return found;
  return Status(StatusCode::kNotFound,
                dir_ + ": the entries of that time are not in the archive; it resumes at entry " +
                    std::to_string(found.index.value()) + " at " + TimeText(TimeOfEntry(found)));
}

}  // namespace kvorum::server
