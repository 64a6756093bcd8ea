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

#include "store/command/type_row.h"

namespace kvorum::store {

// False if XSETID would refuse its counters. Only RESTORE and RDB files make such a stream.
[[nodiscard]] bool CanRebuildStream(const Collection& content);
Status RebuildStream(const Collection& content, const Rebuild& rebuild);

}  // namespace kvorum::store
