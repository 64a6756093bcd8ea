// SPDX-License-Identifier: Apache-2.0
//
// The keys of a state that a tool has loaded. Its clock stands still.
#pragma once

#include <functional>
#include <initializer_list>
#include <string>
#include <vector>

#include "server/tool/arguments.h"
#include "store/machine.h"

namespace kvorum::server {

// The values of the reply to a command that only reads.
std::vector<std::string> ReadFrom(store::Machine& machine, uint8_t database,
                                  std::initializer_list<std::string_view> argv);
// The same for a reply that is one integer. Any other reply is 0.
int64_t NumberFrom(store::Machine& machine, uint8_t database,
                   std::initializer_list<std::string_view> argv);

[[nodiscard]] int64_t MemoryOf(store::Machine& machine, uint8_t database, const std::string& key);
[[nodiscard]] int64_t CountKeys(store::Machine& machine);
// A line that names the slots of other shards, or "".
[[nodiscard]] std::string MissingSlots(const SlotSet& own);
// For a copy that was written with these slots. A nightly job must notice a split.
Status DemandAllSlots(const SlotSet& own, const ToolArguments& arguments, std::string_view advice);

// The first error of `visit` ends it.
Status VisitKeys(store::Machine& machine, uint8_t database, const std::string& pattern,
                 const std::function<Status(const std::string& key)>& visit);

// The argument of RESTORE. The deadlines of hash fields are `later` than in the state.
std::string DumpOf(store::Machine& machine, uint8_t database, const std::string& key, UnixMs later);

}  // namespace kvorum::server
