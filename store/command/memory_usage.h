// SPDX-License-Identifier: Apache-2.0
//
// MEMORY USAGE. The other subcommands of MEMORY belong to the node, but scripts may call this one.
#pragma once

#include "store/command/command.h"

namespace kvorum::store {

void MemoryUsage(Call& call);

inline constexpr CommandRow kMemoryUsageRow = {
    .name = "memory|usage",
    .arity = -3,
    .route = Route::kRead,
    .flags = kFlagReadonly,
    .keys = {2, 2, 1},
    .key_use = {kKeyRo},
    .docs = {"Shows how many bytes a key and its value use on this node.", "4.0.0", "server",
             "O(N) at most, for a value with N elements."},
    .syntax = "key [SAMPLES count]",
    .handler = MemoryUsage};

}  // namespace kvorum::store
