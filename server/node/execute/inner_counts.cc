// SPDX-License-Identifier: Apache-2.0
#include "server/node/execute/inner_counts.h"

namespace kvorum::server {

// EXEC has shown its commands already.
int64_t InnerCounts::BeforeInner(const Inner& inner) {
  if (inner.by_script && !notifications_.monitors().empty()) {
    const store::CommandRow* const row = RowOf(inner);
    if (row != nullptr) {
      notifications_.ShowCall(inner.database, *row, inner.argv, around_.WallMicros());
    }
  }
  return around_.stopwatch().Read();
}

void InnerCounts::AfterInner(const Inner& inner, int64_t before, bool failed) {
  const store::CommandRow* const row = RowOf(inner);
  if (row != nullptr) stats_.CountInner(*row, around_.stopwatch().Read() - before, failed);
}

}  // namespace kvorum::server
