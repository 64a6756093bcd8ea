// SPDX-License-Identifier: Apache-2.0
//
// Commands that bring a replica's consumer group to the same state. Reads and claims depend on the
// time, so replicas get their results.
#pragma once

#include <algorithm>
#include <string>
#include <string_view>

#include "store/command/call.h"
#include "store/streams/stream_value.h"

namespace kvorum::store {

inline void ReplicatePosition(Call& call, std::string_view key, const StreamValue::Group& group) {
  if (!call.replicates()) return;
  call.Replicate({"XGROUP", "SETID", key, group.name, group.last_delivered.Text(), "ENTRIESREAD",
                  std::to_string(group.entries_read)});
}

// The entry must be in the stream.
inline void ReplicatePending(Call& call, std::string_view key, const StreamValue::Group& group,
                             const StreamValue::Consumer& consumer,
                             const StreamValue::Pending& pending) {
  if (!call.replicates()) return;
  call.Replicate({"XCLAIM", key, group.name, consumer.name, "0", pending.id.Text(), "TIME",
                  std::to_string(pending.delivered), "RETRYCOUNT",
                  std::to_string(std::min<uint64_t>(pending.deliveries, INT64_MAX)), "FORCE",
                  "JUSTID"});
}

}  // namespace kvorum::store
