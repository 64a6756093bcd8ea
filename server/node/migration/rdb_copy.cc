// SPDX-License-Identifier: Apache-2.0
#include "server/node/migration/rdb_copy.h"

#include <utility>

namespace kvorum::server {

Result<bool> RdbCopy::Step(disk::SnapshotStore& snapshots, std::string& out) {
  constexpr int kChunksPerStep = 4;
  if (reader_ == nullptr) {
    auto opened = snapshots.Read(snapshot_);
    if (!opened.ok()) return opened.status();
    reader_ = std::move(opened).value();
    writer_ = std::make_unique<store::RdbWriter>(
        form_, [all = with_keys_](const store::Record&) { return all; });
  }
  std::string chunk;
  bool more = true;
  for (int i = 0; more && i < kChunksPerStep; ++i) {
    const Result<bool> read = reader_->Next(chunk);
    if (!read.ok()) return read.status();
    more = read.value();
    if (Status status = more ? writer_->Add(chunk) : writer_->Finish(); !status.ok()) return status;
  }
  if (!more) reader_.reset();
  if (measured_) {
    out += writer_->Take();
    return more;
  }
  length_ += writer_->Take().size();
  if (more) return true;
  measured_ = true;
  if (!writer_->newer_key()) form_ = store::RdbForm::kCommon;
  out.append("$").append(std::to_string(length_)).append("\r\n");
  return true;
}

}  // namespace kvorum::server
