// SPDX-License-Identifier: Apache-2.0
#include "server/archive/snapshot_copy.h"

#include "base/crc32c.h"

namespace kvorum::server {

Result<bool> SnapshotCopy::Step() {
  constexpr size_t kStepBytes = size_t{16} << 20;
  std::string bytes;
  if (offset_ == 0) bytes = disk::EncodeSnapshotHeader({from_->cluster_id(), from_->meta()});
  std::string content;
  std::string packed;
  bool more = true;
  while (bytes.size() < kStepBytes) {
    const Result<bool> read = from_->Next(content);
    if (!read.ok()) return read.status();
    more = read.value();
    if (!more) break;
    const disk::WrittenChunk chunk = disk::EncodeChunk(footer_.chunks++, content, packed);
    bytes.append(chunk.header).append(chunk.bytes);
    footer_.content_bytes += content.size();
    footer_.content_crc = Crc32c(footer_.content_crc, content);
  }
  if (!more) bytes += disk::EncodeFooter(footer_);
  if (Status status = to_->Write(offset_, bytes); !status.ok()) return status;
  if (Status status = to_->SyncData(); !status.ok()) return status;
  offset_ += bytes.size();
  return more;
}

}  // namespace kvorum::server
