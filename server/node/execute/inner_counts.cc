// SPDX-License-Identifier: Apache-2.0
#include "server/node/execute/inner_counts.h"

#include <algorithm>

namespace kvorum::server {
namespace {

// Such a command takes less time than two readings of the clock.
bool IsUntimed(const store::CommandRow* row) {
  return row != nullptr && row->route == store::Route::kRead && row->Has(store::kFlagFast) &&
         row->arity > 0;
}

}  // namespace

// EXEC has shown its commands already.
int64_t InnerCounts::BeforeInner(const Inner& inner) {
  if (inner.by_script && !notifications_.monitors().empty()) {
    const store::CommandRow* const row = RowOf(inner);
    if (row != nullptr) {
      notifications_.ShowCall(inner.database, *row, inner.argv, around_.WallMicros());
    }
  }
  if (inner.by_script && session_ != nullptr)
    audit_.RecordScriptCall(*session_, CurrentUser(), inner);
  return IsUntimed(inner.row) ? 0 : around_.stopwatch().Read();
}

void InnerCounts::AfterInner(const Inner& inner, int64_t before, bool failed) {
  const store::CommandRow* const row = RowOf(inner);
  if (row == nullptr) return;
  if (inner.by_script && row->Has(store::kFlagWholeDatabase)) whole_ = row;
  auto calls = std::ranges::find(calls_, row, &Calls::row);
  if (calls == calls_.end()) calls = calls_.insert(calls, {row});
  ++calls->count;
  if (!IsUntimed(inner.row)) calls->us += around_.stopwatch().Read() - before;
  calls->failed += failed ? 1 : 0;
}

}  // namespace kvorum::server
