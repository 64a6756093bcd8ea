// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "store/command/type_row.h"

namespace kvorum::store {

extern const TypeRow kSetType;

std::span<const CommandRow> SetCommands();         // sets.cc
std::span<const CommandRow> SetPickCommands();     // set_picks.cc
std::span<const CommandRow> SetAlgebraCommands();  // set_algebra.cc

// rdb_set.cc
class SetValue;
bool LoadRdb(RdbType type, RdbReader& in, SetValue& set);
std::unique_ptr<RdbValueWriter> WriteSetRdb(const Collection& set, const RdbPurpose& purpose);

}  // namespace kvorum::store
