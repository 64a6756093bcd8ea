// SPDX-License-Identifier: Apache-2.0
//
// The commands that rebuild a stream, in parts.
//
// XCLAIM makes a pending entry only for an id that is in the stream, but that entry may have been
// deleted. So the groups come first, and each pending id gets a placeholder entry that is trimmed
// afterwards. The real entries follow, and XSETID sets the counters.
//
// No command sets the time when a consumer was last seen. As in DUMP, released entries go to a
// consumer without a name, and idempotent ids are left out.
#pragma once

#include <functional>
#include <string>
#include <vector>

#include "server/tool/routed_client.h"

namespace kvorum::store {
class StreamValue;
}

namespace kvorum::server {

// False if XSETID would refuse its counters. Only RESTORE and RDB files make such a stream.
[[nodiscard]] bool CanRebuild(const store::StreamValue& stream);

// `key` must not exist. The first error of `send` ends it.
Status RebuildStream(const store::StreamValue& stream, const std::string& key,
                     const std::function<Status(std::vector<Command> part)>& send);

}  // namespace kvorum::server
