// SPDX-License-Identifier: Apache-2.0
#include "store/lists/list_type.h"

#include "store/command/part_sender.h"
#include "store/lists/list_value.h"

namespace kvorum::store {
namespace {

constexpr CommandTable kListTables[] = {ListCommands, ListEditCommands, ListMoveCommands};
constexpr RdbType kListRdbTypes[] = {RdbType::kList, RdbType::kListZiplist, RdbType::kListQuicklist,
                                     RdbType::kListQuicklist2};

CommandWords ReadList(const std::string& key, int64_t /*size*/) {
  return {"LRANGE", key, "0", std::to_string(ValueCheck::kMostElements - 1)};
}

Status RebuildList(const Collection& list, const Rebuild& rebuild) {
  PartSender parts(rebuild, "RPUSH", list.size());
  for (auto at = static_cast<const ListValue&>(list).Begin(); !at.AtEnd() && parts.ok(); at.Next())
    parts.AddElement({*at});
  return parts.Finish();
}

}  // namespace

constinit const TypeRow kListType{
    .type = Type::kList,
    .name = "list",
    .commands = kListTables,
    .comparison = {"LLEN", ReadList},
    .create = CreateValue<ListValue>,
    .rdb_types = kListRdbTypes,
    .load_rdb = LoadValueWith<ListValue, LoadRdb>,
    .write_rdb = WriteListRdb,
    .rebuild = RebuildList,
};

}  // namespace kvorum::store
