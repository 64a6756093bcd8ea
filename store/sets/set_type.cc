// SPDX-License-Identifier: Apache-2.0
#include "store/sets/set_type.h"

#include <set>

#include "store/command/part_sender.h"
#include "store/sets/set_value.h"

namespace kvorum::store {
namespace {

constexpr CommandTable kSetTables[] = {SetCommands, SetPickCommands, SetAlgebraCommands};
constexpr RdbType kSetRdbTypes[] = {RdbType::kSet, RdbType::kSetIntset, RdbType::kSetListpack};

CommandWords ReadSet(const std::string& key, int64_t size) {
  return size > ValueCheck::kMostElements ? CommandWords() : CommandWords{"SMEMBERS", key};
}

bool SetsAgree(const ShownValue& a, const ShownValue& b) {
  using Members = std::set<std::string_view>;
  return a.size == b.size &&
         Members(a.content.begin(), a.content.end()) == Members(b.content.begin(), b.content.end());
}

Status RebuildSet(const Collection& set, const Rebuild& rebuild) {
  PartSender parts(rebuild, "SADD", set.size());
  for (auto at = static_cast<const SetValue&>(set).Begin(); !at.AtEnd() && parts.ok(); at.Next())
    parts.AddElement({*at});
  return parts.Finish();
}

}  // namespace

constinit const TypeRow kSetType{
    .type = Type::kSet,
    .name = "set",
    .commands = kSetTables,
    .comparison = {"SCARD", ReadSet, SetsAgree},
    .create = CreateValue<SetValue>,
    .rdb_types = kSetRdbTypes,
    .load_rdb = LoadValueWith<SetValue, LoadRdb>,
    .write_rdb = WriteSetRdb,
    .rebuild = RebuildSet,
};

}  // namespace kvorum::store
