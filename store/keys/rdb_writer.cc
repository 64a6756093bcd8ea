// SPDX-License-Identifier: Apache-2.0
#include "store/keys/rdb_writer.h"

#include <algorithm>
#include <utility>

#include "base/crc64.h"
#include "store/hashes/hash_value.h"
#include "store/rdb/rdb.h"

namespace kvorum::store {
namespace {

constexpr std::string_view kRdbHeaders[] = {"REDIS0010", "REDIS0012", "VALKEY080"};  // by RdbForm
constexpr char kRdbDeadline = '\xFC';
constexpr char kRdbDatabase = '\xFE';
constexpr char kRdbEnd = '\xFF';

// store/hashes/rdb_hash.cc reads this form.
void SaveForRedis(const HashValue& hash, std::string& out) {
  const UnixMs first = std::min(*hash.NextDeadline(), kLastFieldDeadlineOfRedis);
  PutU8(out, static_cast<uint8_t>(RdbType::kHashWithDeadlinesOfRedis));
  PutFixed(out, first);
  PutRdbLength(out, hash.SizeAt(0));
  hash.ForEach(0, [&](const HashField& field) {
    PutRdbLength(
        out, field.deadline ? std::min(*field.deadline, kLastFieldDeadlineOfRedis) - first + 1 : 0);
    PutRdbString(out, field.name);
    PutRdbString(out, field.value);
  });
}

}  // namespace

RdbWriter::RdbWriter(RdbForm form, Filter wanted)
    : form_(form),
      wanted_(std::move(wanted)),
      reader_(KeyHash(0), kDatabases, feed_, kMaxStringBytes, kFeatureLevel),
      bytes_(kRdbHeaders[static_cast<size_t>(form)]) {
  reader_.Divert([this](uint8_t database, const Record& record) { Write(database, record); });
}

Status RdbWriter::Add(std::string_view records) {
  Status status = reader_.Chunk(records);
  if (newer_key_ && form_ == RdbForm::kCommon)
    return {StatusCode::kInvalid, "fields of a hash have deadlines"};
  return status;
}

void RdbWriter::Write(uint8_t database, const Record& record) {
  const GroupState& group = reader_.group();
  const bool moved = group.sweeps() && !group.own.slots.Has(SlotOf(record.key()));
  if (moved || !wanted_(record)) return;
  ++keys_;
  const bool newer = !record.is_string() && record.collection()->NextDeadline();
  if (newer && !newer_key_) newer_key_ = record.key();
  value_.clear();
  if (newer && form_ == RdbForm::kRedis) {
    SaveForRedis(*static_cast<const HashValue*>(record.collection()), value_);
  } else {
    SaveRdb(record, 0, value_);
  }
  if (std::exchange(database_, database) != database)
    PutRdbLength(bytes_ += kRdbDatabase, database);
  if (record.has_deadline()) PutFixed(bytes_ += kRdbDeadline, *record.deadline());
  // The key stands between the type and the value.
  PutRdbString(bytes_ += value_[0], record.key());
  bytes_.append(value_, 1);
}

Status RdbWriter::Finish() {
  const auto rest = reader_.Finish();
  if (!rest.ok()) return rest.status();
  for (const auto& [name, library] : rest.value()->functions().all()) {
    PutU8(bytes_, kRdbFunction);
    PutRdbString(bytes_, library->text);
  }
  bytes_ += kRdbEnd;
  PutU64(bytes_, Crc64Jones(bytes_, checksum_));
  return Status::Ok();
}

std::string RdbWriter::Take() {
  checksum_ = Crc64Jones(bytes_, checksum_);
  return std::exchange(bytes_, {});
}

}  // namespace kvorum::store
