// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "store/command/type_row.h"

namespace kvorum::store {

extern const TypeRow kZsetType;

std::span<const CommandRow> ZsetCommands();         // zsets.cc
std::span<const CommandRow> ZsetRangeCommands();    // zset_ranges.cc
std::span<const CommandRow> ZsetRemovalCommands();  // zset_removals.cc
std::span<const CommandRow> ZsetAlgebraCommands();  // zset_algebra.cc

// rdb_zset.cc
class ZsetValue;
bool LoadRdb(RdbType type, RdbReader& in, ZsetValue& zset);
std::unique_ptr<RdbValueWriter> WriteZsetRdb(const Collection& zset, const RdbPurpose& purpose);

}  // namespace kvorum::store
