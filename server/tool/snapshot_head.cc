// SPDX-License-Identifier: Apache-2.0
#include "server/tool/snapshot_head.h"

#include <algorithm>
#include <memory>

#include "base/check.h"
#include "disk/snapshot_store.h"
#include "store/keyspace/sections.h"

namespace kvorum::server {

using store::SnapshotKind;

Result<RestoreSource> SourceOfBackup(disk::Files& files, const std::string& path) {
  auto opened = disk::SnapshotReader::OpenFile(files, path);
  if (!opened.ok()) return opened.status();
  const std::shared_ptr<disk::SnapshotReader> file = std::move(opened).value();
  NodeId highest = file->meta().configuration.removed_up_to;
  for (const NodeId id : file->meta().configuration.Members()) highest = std::max(highest, id);
  return RestoreSource{file->cluster_id(), file->meta().index, highest, [file](std::string& out) {
                         std::string chunk;
                         Result<bool> more = file->Next(chunk);
                         if (more.ok() && more.value()) out += chunk;
                         return more;
                       }};
}

Status FrameReader::ReadMore() {
  if (!has_more_) return {StatusCode::kCorrupt, "the snapshot ends early"};
  buffer_.erase(0, std::exchange(taken_, 0));
  std::string bytes;
  const Result<bool> more = next_(bytes);
  buffer_ += bytes;
  has_more_ = more.ok() && more.value();
  return more.status();
}

Result<SnapshotKind> FrameReader::PeekKind() {
  while (taken_ == buffer_.size()) {
    if (Status status = ReadMore(); !status.ok()) return status;
  }
  return static_cast<SnapshotKind>(buffer_[taken_]);
}

Result<FrameReader::Frame> FrameReader::Take() {
  for (;;) {
    const std::string_view rest = std::string_view(buffer_).substr(taken_);
    Reader in(rest);
    const auto kind = static_cast<SnapshotKind>(in.U8());
    const std::string_view body = in.String();
    if (in.ok()) {
      const size_t size = rest.size() - in.remaining();
      taken_ += size;
      return Frame{kind, body, rest.substr(0, size)};
    }
    if (Status status = ReadMore(); !status.ok()) return status;
  }
}

Result<bool> FrameReader::AppendRest(std::string& out) {
  if (taken_ == buffer_.size() && has_more_) return next_(out);
  out.append(buffer_, std::exchange(taken_, buffer_.size()));
  return has_more_;
}

Result<SnapshotHead> SnapshotHead::Read(FrameReader& reader) {
  SnapshotHead head;
  for (;;) {
    const Result<SnapshotKind> next = reader.PeekKind();
    if (!next.ok()) return next.status();
    if (next.value() == SnapshotKind::kRecord || next.value() == SnapshotKind::kEnd) return head;
    const Result<FrameReader::Frame> frame = reader.Take();
    if (!frame.ok()) return frame.status();
    const auto& [kind, body, bytes] = frame.value();
    const store::Section* const section = store::FindSection(kind);
    bool valid = true;
    if (kind == SnapshotKind::kHeader) {
      if (Status demand = store::DemandOf(body, store::kFeatureLevel); !demand.ok()) return demand;
      valid = store::ReadSnapshotHeader(body, head.header);
    } else if (kind == SnapshotKind::kGroup) {
      valid = head.group.Load(body);
    } else if (kind == SnapshotKind::kImport) {
      valid = head.import.Load(body);
    } else if (kind == SnapshotKind::kMigration) {
      valid = head.migration.Load(body);
    } else if (section == nullptr || section->in_restore != store::InRestore::kDropped) {
      KV_CHECK(section == nullptr || section->in_restore != store::InRestore::kRewritten);
      head.frames.emplace_back(kind, body);
    }
    if (!valid) return Status(StatusCode::kCorrupt, "the snapshot is malformed");
  }
}

std::vector<std::string> SnapshotHead::Extract(SnapshotKind kind) {
  std::vector<std::string> bodies;
  for (auto& frame : frames) {
    if (frame.first == kind) bodies.push_back(std::move(frame.second));
  }
  std::erase_if(frames, [kind](const auto& frame) { return frame.first == kind; });
  return bodies;
}

void SnapshotHead::AppendTo(std::string& out) const {
  store::AppendSnapshotHeader(out, header);
  for (const auto& [kind, body] : frames) {
    PutU8(out, static_cast<uint8_t>(kind));
    PutString(out, body);
  }
}

}  // namespace kvorum::server
