// SPDX-License-Identifier: Apache-2.0
//
// Makes the state of some slots from the states of the shards that had them
// (docs/decisions/0027-restores.md). It holds one key in memory at a time.
#pragma once

#include <optional>
#include <string_view>
#include <vector>

#include "base/slots.h"
#include "server/tool/snapshot_head.h"

namespace kvorum::server {

// Ranges such as "0-99 200" or "0-99,200".
Result<SlotSet> SlotsIn(std::string_view text);

// The result has the keys and capture rules of `slots`, each from the source that owned its slot,
// and the function libraries of all sources. All else is from the first source, except a given
// `maxmemory`. No slot may have two owners.
Result<RestoreSource> MergeSlots(const std::vector<RestoreSource>& sources, const SlotSet& slots,
                                 std::optional<int64_t> maxmemory = std::nullopt);

}  // namespace kvorum::server
