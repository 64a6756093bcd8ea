// SPDX-License-Identifier: Apache-2.0
//
// A poll of a consumer group that finds nothing changes only the time at which its consumer was
// last seen. Programs delete consumers by that time, so it must stay about right. But a worker that
// polls an empty stream should not write to every disk each time.
#pragma once

#include <algorithm>
#include <optional>
#include <string_view>

#include "store/command/call.h"
#include "store/streams/stream_value.h"

namespace kvorum::store {

struct PolledGroup {
  const StreamValue& stream;
  StreamValue::Group group;
};

// For CommandRow::changes_nothing. The group, if a poll of this consumer need not be noted. That
// makes its idle time too long by an eighth of its inactive time, and by five seconds at most. A
// consumer with pending entries is always noted, because deleting it would lose them.
inline std::optional<PolledGroup> WithRecentlySeenConsumer(const Call& call, std::string_view key,
                                                           std::string_view group_name,
                                                           std::string_view consumer_name) {
  constexpr UnixMs kMostUnnotedMs = 5'000;
  if (!call.HasUnexpired(key) || call.Find(key)->type() != Type::kStream) return std::nullopt;
  const auto& stream = *static_cast<const StreamValue*>(call.Find(key)->collection());
  const std::optional<StreamValue::Group> group = stream.FindGroup(group_name);
  const auto consumer = group ? stream.FindConsumer(*group, consumer_name) : std::nullopt;
  if (!group || !consumer || stream.PendingOf(*consumer) > 0) return std::nullopt;
  const UnixMs now = call.display_now();
  if (now - consumer->seen > std::min(kMostUnnotedMs, (now - consumer->active) / 8))
    return std::nullopt;
  return PolledGroup{stream, *group};
}

}  // namespace kvorum::store
