// SPDX-License-Identifier: Apache-2.0
//
// Changes of a consumer group, and the commands that bring a replica to the same state. Reads and
// claims depend on the time, so replicas get their results.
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
                             std::string_view consumer, const StreamValue::Pending& pending) {
  if (!call.replicates()) return;
  call.Replicate({"XCLAIM", key, group.name, consumer, "0", pending.id.Text(), "TIME",
                  std::to_string(pending.DeliveredAt()), "RETRYCOUNT",
                  std::to_string(std::min<uint64_t>(pending.deliveries, INT64_MAX)), "FORCE",
                  "JUSTID"});
}

// Counts one more delivery. The count of XNACK FATAL stays.
inline void CountDelivery(const Call& call, StreamValue::Pending& pending) {
  if (pending.deliveries < INT64_MAX || call.feature_level() < kNewCommandsLevel)
    ++pending.deliveries;
}

// The entry must be in the stream.
inline void GivePending(Call& call, std::string_view key, StreamValue& stream,
                        const StreamValue::Group& group, const StreamValue::Consumer& consumer,
                        StreamValue::Pending pending) {
  pending.consumer = consumer.number;
  pending.released = false;
  stream.SavePending(group, pending);
  ReplicatePending(call, key, group, consumer.name, pending);
}

// False: the entry was not pending.
inline bool Acknowledge(Call& call, StreamValue& stream, const StreamValue::Group& group,
                        StreamId id) {
  if (!stream.RemovePending(group, id)) return false;
  if (call.replicates()) call.Replicate({"XACK", call.Arg(1), group.name, id.Text()});
  return true;
}

}  // namespace kvorum::store
