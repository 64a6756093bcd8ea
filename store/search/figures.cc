// SPDX-License-Identifier: Apache-2.0
#include "store/search/figures.h"

#include <algorithm>
#include <string>

namespace kvorum::store::search {
namespace {

constexpr uint64_t Figures::* kSummed[] = {
    &Figures::documents, &Figures::rows,         &Figures::terms,    &Figures::postings,
    &Figures::bytes,     &Figures::vector_bytes, &Figures::failures, &Figures::uses,
    &Figures::cursors,   &Figures::all_cursors};

}  // namespace

Figures Figures::Of(const LocalIndex& local, const Cursors& cursors) {
  const Index none(local.schema);
  const Index& index = local.index == nullptr ? none : *local.index;
  const auto own_cursors = std::ranges::count(
      cursors, local.schema, [](const auto& cursor) { return cursor.second->schema.lock(); });
  return {.documents = index.documents(),
          .rows = index.end_of_rows(),
          .terms = index.dictionary().size(),
          .postings = index.postings(),
          .bytes = index.bytes(),
          .vector_bytes = index.vector_bytes(),
          .failures = index.failures(),
          .uses = local.uses,
          .cursors = static_cast<uint64_t>(own_cursors),
          .all_cursors = cursors.size(),
          .progress = local.Progress(),
          .last_failure = index.last_failure()};
}

// A part has one row. Its rank is the progress, and its key that of the last failure.
void Figures::ReplyPart(Call& call) const {
  std::string rest;
  for (const auto figure : kSummed) PutVarint(rest, this->*figure);
  if (last_failure) {
    PutU16(rest, last_failure->unfit.field);
    PutString(rest, last_failure->unfit.why);
  }
  PartWriter part(call);
  Slice slice;
  part.Add({Value::Number(progress), last_failure ? last_failure->key : "", rest}, slice);
  slice.error.empty() ? part.Reply(call.reply) : call.reply.Error(slice.error);
}

Figures Figures::OfParts(Argv parts) {
  Figures sum;
  PartMerger merger(parts);
  while (const std::optional<PartRow> row = merger.Next(parts)) {
    sum.progress = std::min(sum.progress, row->rank.number);
    Reader in(row->rest);
    for (const auto figure : kSummed) sum.*figure += in.Varint();
    if (in.remaining() > 0) sum.last_failure = {std::string(row->key), {in.U16(), in.String()}};
  }
  sum.uses /= parts.size();  // each shard counts each query
  return sum;
}

}  // namespace kvorum::store::search
