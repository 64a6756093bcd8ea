// SPDX-License-Identifier: Apache-2.0
#include "store/keys/rdb_writer.h"

#include <utility>

#include "base/check.h"
#include "base/crc64.h"
#include "store/command/type_row.h"
#include "store/rdb/rdb.h"

namespace kvorum::store {
namespace {

constexpr std::string_view kRdbHeaders[] = {"REDIS0010", "REDIS0012", "VALKEY080"};  // by RdbForm
constexpr char kRdbDeadline = '\xFC';
constexpr char kRdbDatabase = '\xFE';
constexpr char kRdbEnd = '\xFF';

constexpr size_t kLargeCollectionBytes = size_t{256} << 10;
constexpr size_t kRdbSliceBytes = size_t{64} << 10;

}  // namespace

RdbWriter::RdbWriter(RdbForm form) : form_(form), bytes_(kRdbHeaders[static_cast<size_t>(form)]) {}

void RdbWriter::Write(uint8_t database, const Record& record) {
  ++keys_;
  const bool newer = !record.is_string() && record.collection()->NextDeadline();
  if (newer && !newer_key_) newer_key_ = record.key();
  if (std::exchange(database_, database) != database)
    PutRdbLength(bytes_ += kRdbDatabase, database);
  if (record.has_deadline()) PutFixed(bytes_ += kRdbDeadline, *record.deadline());
  // The key stands between the type and the value.
  if (record.is_string()) {
    Digits digits;
    PutRdbString(bytes_ += static_cast<char>(RdbType::kString), record.key());
    return PutRdbString(bytes_, record.Text(digits));
  }
  const bool is_large = record.collection()->MemoryBytes() > kLargeCollectionBytes;
  OwnedCollection share(is_large ? record.collection()->Share() : nullptr);
  auto value =
      FindType(record.type())->write_rdb(is_large ? *share : *record.collection(), {form_});
  PutRdbString(bytes_ += static_cast<char>(value->type()), record.key());
  if (value->Next(is_large ? kRdbSliceBytes : SIZE_MAX, bytes_))
    held_.push_back({std::exchange(bytes_, {}), std::move(share), std::move(value)});
}

void RdbWriter::Finish(const FunctionLibraries& functions) {
  KV_CHECK(held_.empty());
  for (const auto& [name, library] : functions.all()) {
    PutU8(bytes_, kRdbFunction);
    PutRdbString(bytes_, library->text);
  }
  bytes_ += kRdbEnd;
  PutU64(bytes_, Crc64Jones(bytes_, checksum_));
}

bool RdbWriter::HasMore() const { return !held_.empty() || bytes_.size() >= kRdbSliceBytes; }

std::string RdbWriter::Take() {
  std::string bytes = std::exchange(held_.empty() ? bytes_ : held_.front().before, {});
  if (!held_.empty() && !held_.front().value->Next(kRdbSliceBytes, bytes)) held_.pop_front();
  checksum_ = Crc64Jones(bytes, checksum_);
  return bytes;
}

}  // namespace kvorum::store
