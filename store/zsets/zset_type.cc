// SPDX-License-Identifier: Apache-2.0
#include "store/zsets/zset_type.h"

#include <map>
#include <optional>

#include "resp/format.h"
#include "store/command/part_sender.h"
#include "store/zsets/zset_value.h"

namespace kvorum::store {
namespace {

constexpr CommandTable kZsetTables[] = {ZsetCommands, ZsetRangeCommands, ZsetRemovalCommands,
                                        ZsetAlgebraCommands};
constexpr RdbType kZsetRdbTypes[] = {RdbType::kZset, RdbType::kZset2, RdbType::kZsetZiplist,
                                     RdbType::kZsetListpack};

CommandWords ReadZset(const std::string& key, int64_t /*size*/) {
  return {"ZRANGE", key, "0", std::to_string(ValueCheck::kMostElements - 1), "WITHSCORES"};
}

// Servers print the same score with different digits.
bool ZsetsAgree(const ShownValue& a, const ShownValue& b) {
  const auto scores = [](const ShownValue& value) {
    std::map<std::string_view, std::optional<double>> by_member;
    for (size_t i = 0; i + 1 < value.content.size(); i += 2)
      by_member[value.content[i]] = resp::ParseDouble(value.content[i + 1]);
    return by_member;
  };
  return a.size == b.size && scores(a) == scores(b);
}

Status RebuildZset(const Collection& zset, const Rebuild& rebuild) {
  PartSender parts(rebuild, "ZADD", zset.size());
  char digits[resp::kDoubleChars];
  for (auto at = static_cast<const ZsetValue&>(zset).At(0); !at.AtEnd() && parts.ok(); at.Next())
    parts.AddElement({resp::FormatDouble(ScoreOf(*at), digits), ZsetValue::NameOf(*at)});
  return parts.Finish();
}

}  // namespace

constinit const TypeRow kZsetType{
    .type = Type::kZset,
    .name = "zset",
    .commands = kZsetTables,
    .comparison = {"ZCARD", ReadZset, ZsetsAgree},
    .create = CreateValue<ZsetValue>,
    .rdb_types = kZsetRdbTypes,
    .load_rdb = LoadValueWith<ZsetValue, LoadRdb>,
    .write_rdb = WriteZsetRdb,
    .rebuild = RebuildZset,
};

}  // namespace kvorum::store
