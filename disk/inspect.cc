// SPDX-License-Identifier: Apache-2.0
#include "disk/inspect.h"

#include <string_view>

#include "disk/log_reader.h"
#include "disk/snapshot_format.h"
#include "disk/snapshot_store.h"

namespace kvorum::disk {
namespace {

std::string_view TypeName(raft::EntryType type) {
  switch (type) {
    case raft::EntryType::kNoop:
      return "noop";
    case raft::EntryType::kBatch:
      return "batch";
    case raft::EntryType::kConfig:
      return "config";
    default:
      return "other";
  }
}

void PrintVoters(const raft::SnapshotMeta& meta, std::ostream& out) {
  const raft::Configuration& c = meta.configuration;
  const auto list = [&out](std::string_view name, const raft::Configuration::Ids& ids) {
    out << ' ' << name;
    for (const NodeId id : ids) out << ' ' << id.value();
  };
  list("voters", c.voters);
  if (c.IsJoint()) list("old voters", c.old_voters);
  if (!c.learners.empty()) list("learners", c.learners);
  if (c.group.InUse())
    out << " group " << Hex16(c.group.branch.value()) << " slots " << c.group.slots.Text();
  if (c.group.IsRestored()) out << " generation " << c.group.generation;
  if (c.group.division) out << " closed " << SlotSet::Of(c.group.division->range).Text();
}

void PrintRecord(const std::string& file, uint64_t batch, const Record& record, std::ostream& out) {
  out << file << " offset " << record.offset << " batch " << batch;
  if (record.type == RecordType::kEntry) {
    out << " entry index " << record.index.value() << " term " << record.term.value() << " type "
        << TypeName(record.entry_type) << " bytes " << record.payload.size();
  } else if (record.type == RecordType::kBase) {
    out << (record.reset ? " reset" : " base") << " index " << record.base.index.value() << " term "
        << record.base.term.value();
    PrintVoters(record.base, out);
  } else {
    out << " commit records " << record.commit.records << " synced " << record.commit.synced_batch;
  }
  out << '\n';
}

// Holds records back until their commit record has told the number of their batch.
class Dump {
 public:
  Dump(const DumpOptions& options, std::ostream& out) : options_(options), out_(out) {}

  void Visit(const std::string& file, const Record& record) {
    batch_.push_back(record);
    if (record.type != RecordType::kCommit) return;
    for (const Record& one : batch_) {
      const bool is_entry = one.type == RecordType::kEntry;
      if (is_entry ? one.index.value() < options_.from_index
                   : lines_ == 0 && options_.from_index > 0)
        continue;
      if (lines_ == options_.limit) break;
      PrintRecord(file, record.commit.batch, one, out_);
      ++lines_;
    }
    batch_.clear();
  }

 private:
  const DumpOptions& options_;
  std::ostream& out_;
  std::vector<Record> batch_;
  uint64_t lines_ = 0;
};

void PrintSummary(const LogContents& log, std::ostream& out) {
  uint64_t file_bytes = 0;
  for (const LogContents::Segment& segment : log.segments) file_bytes += segment.file_bytes;
  out << "segments " << log.segments.size() << " bytes " << file_bytes << '\n'
      << "base index " << log.base.index.value() << " term " << log.base.term.value();
  PrintVoters(log.base, out);
  out << '\n'
      << "last index " << log.last_index.value() << " term " << log.last_term.value() << " batch "
      << log.last_batch << '\n'
      << "vote term " << log.vote.hard_state.term.value() << " for "
      << log.vote.hard_state.vote.value() << " sequence " << log.vote.sequence << '\n';
  if (log.vote.witness.owed) {
    out << "owed index " << log.vote.witness.owed_index.value() << " term "
        << log.vote.witness.owed_term.value() << '\n';
  }
  if (!log.note.empty()) out << "note: " << log.note << '\n';
}

Status PrintSnapshot(Files& files, const std::string& path, std::ostream& out) {
  Result<std::unique_ptr<SnapshotReader>> opened = SnapshotReader::OpenFile(files, path);
  if (!opened.ok()) return opened.status();
  SnapshotReader& reader = *opened.value();
  std::string chunk;
  while (true) {
    Result<bool> more = reader.Next(chunk);
    if (!more.ok()) return more.status();
    if (!more.value()) break;
  }
  out << path << ": index " << reader.meta().index.value() << " term "
      << reader.meta().term.value();
  PrintVoters(reader.meta(), out);
  out << " cluster " << Hex16(reader.cluster_id()) << " chunks " << reader.chunks() << " bytes "
      << reader.content_bytes() << " file bytes " << reader.file_bytes() << " intact\n";
  return Status::Ok();
}

}  // namespace

Status DumpWal(Files& files, const std::string& dir, const DumpOptions& options,
               std::ostream& out) {
  Dump dump(options, out);
  const RecordVisitor visitor = [&](uint64_t segment, const Record& record) {
    dump.Visit(SegmentName(segment), record);
  };
  LogContents log;
  if (Status s = ReadLog(files, dir, {.visitor = visitor}, &log); !s.ok()) return s;
  if (log.fresh) return {StatusCode::kNotFound, dir + ": no log here"};
  return Status::Ok();
}

Status VerifyWal(Files& files, const std::string& dir, std::ostream& out) {
  LogContents log;
  if (Status s = ReadLog(files, dir, {}, &log); !s.ok()) return s;
  if (log.fresh) return {StatusCode::kNotFound, dir + ": no log here"};
  PrintSummary(log, out);
  if (log.shorter_than_witness) {
    return {StatusCode::kCorrupt, dir + ": durable entries have been lost: " + log.note};
  }
  return Status::Ok();
}

Status SnapshotInfo(Files& files, const std::string& path, std::ostream& out) {
  Result<std::vector<std::string>> names = files.List(path);
  if (!names.ok()) return PrintSnapshot(files, path, out);
  Status first;
  uint64_t found = 0;
  for (const std::string& name : names.value()) {
    raft::SnapshotMeta meta;
    if (!ParseSnapshotName(name, &meta)) continue;
    ++found;
    Status s = PrintSnapshot(files, JoinPath(path, name), out);
    if (!s.ok()) out << s.message() << '\n';
    if (first.ok()) first = std::move(s);
  }
  if (found == 0) return {StatusCode::kNotFound, path + ": no snapshots here"};
  return first;
}

}  // namespace kvorum::disk
