// SPDX-License-Identifier: Apache-2.0
#include "store/hashes/hash_type.h"

#include <algorithm>

#include "store/command/part_sender.h"
#include "store/hashes/hash_value.h"

namespace kvorum::store {
namespace {

constexpr CommandTable kHashTables[] = {HashCommands, HashIterationCommands, HashExpiryCommands,
                                        HashExtendedCommands};
constexpr RdbType kHashRdbTypes[] = {RdbType::kHash,
                                     RdbType::kHashZipmap,
                                     RdbType::kHashZiplist,
                                     RdbType::kHashListpack,
                                     RdbType::kHashWithDeadlines,
                                     RdbType::kHashWithDeadlinesOfRedis,
                                     RdbType::kHashListpackWithDeadlines};

CommandWords ReadHash(const std::string& key, int64_t size) {
  return size > ValueCheck::kMostElements ? CommandWords() : CommandWords{"HGETALL", key};
}

bool HashesAgree(const ShownValue& a, const ShownValue& b) {
  return a.size == b.size && ShownFields(a) == ShownFields(b);
}

Status RebuildHash(const Collection& hash, const Rebuild& rebuild) {
  PartSender parts(rebuild, "HSET", hash.size());
  static_cast<const HashValue&>(hash).ForEach(rebuild.now, [&](const HashField& field) {
    if (!parts.ok()) return;
    parts.AddElement({field.name, field.value});
    if (!field.deadline) return;
    const UnixMs deadline = *field.deadline + std::min(rebuild.later, INT64_MAX - *field.deadline);
    parts.AddCommand({"HPEXPIREAT", rebuild.key, std::to_string(deadline), "FIELDS", "1",
                      std::string(field.name)});
  });
  return parts.Finish();
}

}  // namespace

std::map<std::string_view, std::string_view> ShownFields(const ShownValue& hash) {
  std::map<std::string_view, std::string_view> fields;
  for (size_t i = 0; i + 1 < hash.content.size(); i += 2)
    fields[hash.content[i]] = hash.content[i + 1];
  return fields;
}

constinit const TypeRow kHashType{
    .type = Type::kHash,
    .name = "hash",
    .commands = kHashTables,
    .comparison = {"HLEN", ReadHash, HashesAgree},
    .create = CreateValue<HashValue>,
    .rdb_types = kHashRdbTypes,
    .load_rdb = LoadValueWith<HashValue, LoadRdb>,
    .write_rdb = WriteHashRdb,
    .rebuild = RebuildHash,
};

}  // namespace kvorum::store
