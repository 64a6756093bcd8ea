// SPDX-License-Identifier: Apache-2.0
#include "store/bloom/bloom_type.h"

#include <algorithm>
#include <utility>

#include "store/bloom/foreign_forms.h"

namespace kvorum::store::bloom {
namespace {

constexpr CommandTable kBloomTables[] = {BloomReadCommands, BloomWriteCommands};
constexpr ModuleId kBloomModules[] = {kOfRedis, kOfValkey};

CommandWords ReadFilter(const std::string& key, int64_t /*size*/) { return {"BF.INFO", key}; }

// Servers count a filter's memory differently, and valkey-bloom has more fields.
bool FiltersAgree(const ShownValue& a, const ShownValue& b) {
  const auto field = [](const ShownValue& value, std::string_view name) {
    const auto found = std::ranges::find(value.content, name);
    return value.content.end() - found < 2 ? "" : found[1];
  };
  return a.size == b.size && field(a, "Capacity") == field(b, "Capacity") &&
         field(a, "Number of filters") == field(b, "Number of filters") &&
         field(a, "Expansion rate") == field(b, "Expansion rate");
}

bool HasChunks(const Collection& filter) {
  return static_cast<const Filter&>(filter).shape().origin == Origin::kRedis;
}

Status RebuildFilter(const Collection& content, const Rebuild& rebuild) {
  constexpr uint64_t kChunkBytes = uint64_t{512} << 10;
  const auto& filter = static_cast<const Filter&>(content);
  std::string chunk = ChunkHeader(filter);
  Status status;
  for (uint64_t cursor = 1; cursor != 0 && status.ok();
       cursor = NextChunk(filter, cursor, kChunkBytes, chunk))
    status = rebuild.send(
        {{"BF.LOADCHUNK", rebuild.key, std::to_string(cursor), std::exchange(chunk, {})}});
  return status;
}

}  // namespace

constinit const TypeRow kBloomType{
    .type = Filter::kType,
    .name = "MBbloom--",
    .level = kModulesLevel,
    .commands = kBloomTables,
    .comparison = {"BF.CARD", ReadFilter, FiltersAgree},
    .create = CreateValue<Filter>,
    .rdb_modules = kBloomModules,
    .load_rdb = LoadValueWith<Filter, LoadFilter>,
    .write_rdb = WriteFilter,
    .rebuild = RebuildFilter,
    .can_rebuild = HasChunks,
};

}  // namespace kvorum::store::bloom
