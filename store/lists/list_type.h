// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "store/command/type_row.h"

namespace kvorum::store {

extern const TypeRow kListType;

std::span<const CommandRow> ListCommands();      // lists.cc
std::span<const CommandRow> ListEditCommands();  // list_edits.cc
std::span<const CommandRow> ListMoveCommands();  // list_moves.cc

// rdb_list.cc
class ListValue;
bool LoadRdb(RdbType type, RdbReader& in, ListValue& list);
std::unique_ptr<RdbValueWriter> WriteListRdb(const Collection& list, const RdbPurpose& purpose);

}  // namespace kvorum::store
