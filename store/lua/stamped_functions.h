// SPDX-License-Identifier: Apache-2.0
//
// The function libraries of a cluster with several shards, as stamped changes
// (store/keyspace/stamped_items.h). A change is the whole code of a library.
#pragma once

#include <string_view>

#include "store/command/command.h"
#include "store/keyspace/function_libraries.h"
#include "store/keyspace/stamped_items.h"

namespace kvorum::store {

// Runs the code of a library, to find its functions. False: it is no valid library.
// (store/lua/functions.cc)
bool CompileLibrary(Call& call, std::string_view text, FunctionLibrary& library);

// Records the difference between `before` and `after`.
void StampLibraries(const FunctionLibraries& before, const FunctionLibraries& after, Stamp stamp,
                    StampedItems& items);
// Takes over the changes that are new here. If two libraries have a function of the same name, the
// older one is deleted.
void MergeLibraries(Call& call, const StampedItems& changes);

}  // namespace kvorum::store
