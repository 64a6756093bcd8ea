// SPDX-License-Identifier: Apache-2.0
#include "server/node/redis_sync/rdb_copy.h"

#include <algorithm>
#include <utility>

namespace kvorum::server {

RdbCopy::Pass::Pass(std::unique_ptr<disk::SnapshotReader> from, store::RdbForm form, bool with_keys)
    : file(std::move(from)),
      records(store::KeyHash(0), feed, store::kMaxStringBytes, store::kFeatureLevel),
      writer(form) {
  records.Divert([this, with_keys](uint8_t database, const store::Record& record) {
    const store::GroupState& group = records.group();
    const bool moved = group.sweeps() && !group.own.slots.Has(store::SlotOf(record.key()));
    if (with_keys && !moved) writer.Write(database, record);
  });
}

Result<bool> RdbCopy::Pass::Next(std::string& out) {
  bool more = true;
  if (!writer.HasMore()) {
    const Result<bool> read = file->Next(chunk);
    if (!read.ok()) return read.status();
    more = read.value();
    if (Status status = more ? records.Chunk(chunk) : Status::Ok(); !status.ok()) return status;
  }
  if (!more) {
    const auto rest = records.Finish();
    if (!rest.ok()) return rest.status();
    writer.Finish(rest.value()->functions());
  }
  out = writer.Take();
  return more;
}

size_t RdbCopy::StepBytes() const {
  constexpr uint64_t kLeastStepBytes = uint64_t{64} << 10;
  constexpr uint64_t kMostStepBytes = uint64_t{1} << 20;
  return measured_ ? std::clamp(length_ / 64, kLeastStepBytes, kMostStepBytes) : kMostStepBytes;
}

Result<bool> RdbCopy::Step(disk::SnapshotStore& snapshots, std::string& out) {
  constexpr int kChunksPerStep = 4;
  if (pass_ == nullptr) {
    auto opened = snapshots.Read(snapshot_);
    if (!opened.ok()) return opened.status();
    pass_ = std::make_unique<Pass>(std::move(opened).value(), form_, with_keys_);
  }
  std::string slice;
  size_t bytes = 0;
  bool more = true;
  for (int chunks = 0; more && chunks < kChunksPerStep && bytes < StepBytes();) {
    if (!pass_->writer.HasMore()) ++chunks;
    const Result<bool> next = pass_->Next(slice);
    if (!next.ok()) return next.status();
    more = next.value();
    bytes += slice.size();
    if (measured_) out += slice;
  }
  const bool has_deadlines = pass_->writer.newer_key().has_value();
  if (has_deadlines && form_ == store::RdbForm::kCommon)
    return Status(StatusCode::kInvalid, "fields of a hash have deadlines");
  if (!measured_) length_ += bytes;
  if (!more) pass_.reset();
  if (more || std::exchange(measured_, true)) return more;
  if (!has_deadlines) form_ = store::RdbForm::kCommon;
  out.append("$").append(std::to_string(length_)).append("\r\n");
  return true;
}

}  // namespace kvorum::server
