// SPDX-License-Identifier: Apache-2.0
#include "store/command/memory_usage.h"

#include "store/command/call.h"
#include "store/command/options.h"

namespace kvorum::store {

// Allocations differ between nodes, and a script may write what it reads. So it gets the size that
// memory limits count.
void MemoryUsage(Call& call) {
  constexpr size_t kTableBytes = 11;  // the key's place in a page of its slot's table
  Options options(call.argv, 3);
  while (options.Next()) {
    if (!options.Is("samples") || options.Integer() < 0) options.Syntax();
  }
  if (!options.Finish(call.reply)) return;
  const Record* const record = call.Find(call.Arg(2));
  if (record == nullptr) return call.reply.Null();
  call.reply.Integer(static_cast<int64_t>(
      call.in_script() ? record->DataBytes() : record->AllocatedBytes() + kTableBytes));
}

}  // namespace kvorum::store
