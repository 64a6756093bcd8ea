// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "store/command/type_row.h"

namespace kvorum::store::json {

extern const TypeRow kJsonType;

std::span<const CommandRow> JsonReadCommands();    // reads.cc
std::span<const CommandRow> JsonSetCommands();     // sets.cc: whole values
std::span<const CommandRow> JsonScalarCommands();  // scalars.cc: numbers, booleans and strings
std::span<const CommandRow> JsonArrayCommands();   // arrays.cc

}  // namespace kvorum::store::json
