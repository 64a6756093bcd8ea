// SPDX-License-Identifier: Apache-2.0
#include "server/node/execute/inner_counts.h"

#include <algorithm>

namespace kvorum::server {
namespace {

constexpr int64_t kNoReading = -1;

// Such a command takes less time than two readings of the clock.
bool IsUntimed(const store::CommandRow* row, const Profiler& profiler) {
  return row != nullptr && row->route == store::Route::kRead && row->Has(store::kFlagFast) &&
         row->arity > 0 && !profiler.IsSlow(Profiler::kQuickUs);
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
  if (IsUntimed(inner.row, stats_.profiler()) && !stats_.TakesSample()) return kNoReading;
  return around_.stopwatch().Read();
}

void InnerCounts::AfterInner(const Inner& inner, int64_t before, bool failed) {
  const store::CommandRow* const row = RowOf(inner);
  if (row == nullptr) return;
  if (inner.by_script && row->Has(store::kFlagWholeDatabase)) whole_ = row;
  auto calls = std::ranges::find(calls_, row, &Calls::row);
  if (calls == calls_.end()) calls = calls_.insert(calls, {row});
  ++calls->count;
  calls->failed += failed ? 1 : 0;
  if (before == kNoReading) return;
  const Micros took = around_.stopwatch().Read() - before;
  if (IsUntimed(inner.row, stats_.profiler())) {
    calls->sampled_us += Statistics::Extrapolate(took);
    return;
  }
  calls->us += took;
  if (stats_.profiler().IsSlow(took)) stats_.profiler().NoteInner(*row, inner.argv, took);
}

}  // namespace kvorum::server
