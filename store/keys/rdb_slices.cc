// SPDX-License-Identifier: Apache-2.0
#include "store/keys/rdb_slices.h"

#include <algorithm>

#include "store/hashes/hash_value.h"
#include "store/lists/list_value.h"
#include "store/sets/set_value.h"
#include "store/zsets/zset_value.h"

namespace kvorum::store {
namespace {

RdbType SlicedTypeOf(const Record& record, RdbForm form) {
  if (record.type() == Type::kList) return RdbType::kList;
  if (record.type() == Type::kSet) return RdbType::kSet;
  if (record.type() == Type::kZset) return RdbType::kZset2;
  if (record.type() == Type::kStream) return RdbStreamSlices::kType;
  if (!record.collection()->NextDeadline()) return RdbType::kHash;
  return form == RdbForm::kRedis ? RdbType::kHashWithDeadlinesOfRedis : RdbType::kHashWithDeadlines;
}

}  // namespace

RdbSlices::RdbSlices(const Record& record, RdbForm form)
    : content_(record.collection()->Share()),
      type_(SlicedTypeOf(record, form)),
      first_deadline_(std::min(content_->NextDeadline().value_or(0), kLastFieldDeadlineOfRedis)) {
  if (record.type() == Type::kStream)
    stream_ = std::make_unique<RdbStreamSlices>(static_cast<const StreamValue&>(*content_));
}

bool RdbSlices::Next(size_t budget, std::string& out) {
  if (stream_ != nullptr) return stream_->Next(budget, out);
  if (next_ == 0) {
    if (type_ == RdbType::kHashWithDeadlinesOfRedis) PutFixed(out, first_deadline_);
    PutRdbLength(out, content_->size());
  }
  const size_t end = out.size() + budget;
  while (next_ < content_->size() && out.size() < end) AppendElement(next_++, out);
  return next_ < content_->size();
}

// store/hashes/rdb_hash.cc describes the forms.
void RdbSlices::AppendField(size_t rank, std::string& out) const {
  const HashField field = static_cast<const HashValue&>(*content_).At(rank, 0);
  if (type_ == RdbType::kHashWithDeadlinesOfRedis) {
    const UnixMs deadline = std::min(field.deadline.value_or(0), kLastFieldDeadlineOfRedis);
    PutRdbLength(out, field.deadline ? deadline - first_deadline_ + 1 : 0);
  }
  PutRdbString(out, field.name);
  PutRdbString(out, field.value);
  if (type_ == RdbType::kHashWithDeadlines) PutFixed(out, field.deadline.value_or(-1));
}

void RdbSlices::AppendElement(size_t rank, std::string& out) const {
  if (type_ == RdbType::kList)
    return PutRdbString(out, *static_cast<const ListValue&>(*content_).At(rank));
  if (type_ == RdbType::kSet)
    return PutRdbString(out, *static_cast<const SetValue&>(*content_).At(rank));
  if (type_ != RdbType::kZset2) return AppendField(rank, out);
  // The highest score comes first, as in Redis.
  const auto at = static_cast<const ZsetValue&>(*content_).At(content_->size() - 1 - rank);
  PutRdbString(out, ZsetValue::NameOf(*at));
  PutFixed(out, ScoreOf(*at));
}

}  // namespace kvorum::store
