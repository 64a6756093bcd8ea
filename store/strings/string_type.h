// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "store/command/type_row.h"

namespace kvorum::store {

extern const TypeRow kStringType;

std::span<const CommandRow> StringCommands();          // strings.cc
std::span<const CommandRow> StringPartCommands();      // string_parts.cc
std::span<const CommandRow> CounterCommands();         // counters.cc
std::span<const CommandRow> BitCommands();             // bits.cc
std::span<const CommandRow> BitfieldCommands();        // bitfield.cc
std::span<const CommandRow> LcsCommands();             // lcs.cc
std::span<const CommandRow> HyperLogLogCommands();     // hyperloglogs.cc
std::span<const CommandRow> ComparisonCommands();      // comparison.cc
std::span<const CommandRow> BoundedCounterCommands();  // bounded_counter.cc

}  // namespace kvorum::store
