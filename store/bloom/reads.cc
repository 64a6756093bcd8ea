// SPDX-License-Identifier: Apache-2.0
//
// The Bloom filter commands that only read.
#include <algorithm>
#include <charconv>
#include <iterator>
#include <string>

#include "resp/format.h"
#include "store/bloom/bloom_type.h"
#include "store/bloom/foreign_forms.h"
#include "store/bloom/probe_limit.h"
#include "store/command/index.h"

namespace kvorum::store::bloom {
namespace {

// As in Redis, a key of another type has no items.
void ReplyExisting(Call& call, bool as_array) {
  const Record* const record = call.Lookup(call.Arg(1));
  const auto* const filter = record != nullptr && record->type() == Filter::kType
                                 ? static_cast<const Filter*>(record->collection())
                                 : nullptr;
  const Argv items = call.argv.subspan(2);
  if (filter != nullptr && !ChargeProbes(call, items.size(), filter->layers())) return;
  if (as_array) call.reply.Array(items.size());
  for (const std::string_view item : items)
    call.reply.Boolean(filter != nullptr && filter->Has(Probes(filter->shape(), item)));
}

void BfExists(Call& call) { ReplyExisting(call, /*as_array=*/false); }
void BfMexists(Call& call) { ReplyExisting(call, /*as_array=*/true); }

void BfCard(Call& call) {
  const Filter* filter = nullptr;
  if (call.Want(call.Arg(1), filter))
    call.reply.Integer(filter == nullptr ? 0 : static_cast<int64_t>(filter->items()));
}

// Null: the error was written.
const Filter* NeedFilter(Call& call) {
  const Filter* filter = nullptr;
  if (call.Want(call.Arg(1), filter) && filter == nullptr) call.reply.Error(kErrNoFilter);
  if (filter != nullptr) call.Charge(price::Walks(filter->size()));
  return filter;
}

void BfInfo(Call& call) {
  if (call.argc() > 3) return ReplyWrongArity(call.row(), call.reply);
  const Filter* const filter = NeedFilter(call);
  if (filter == nullptr) return;
  struct Field {
    std::string_view option;
    std::string_view title;
    std::optional<uint64_t> value;
  };
  uint64_t capacity = 0;
  for (const Layer& layer : filter->layers()) capacity += layer.capacity;
  const Field all[] = {
      {"capacity", "Capacity", capacity},
      {"size", "Size", filter->bytes() + 32 + 64 * filter->size()},  // RedisBloom's formula
      {"filters", "Number of filters", filter->size()},
      {"items", "Number of items inserted", filter->items()},
      {"expansion", "Expansion rate",
       filter->shape().scales ? std::optional(filter->shape().expansion) : std::nullopt}};
  std::span<const Field> fields = all;
  if (call.argc() == 3) {
    const auto is_named = [&](const Field& field) {
      return resp::EqualsIgnoreCase(field.option, call.Arg(2));
    };
    const Field* const named = std::ranges::find_if(all, is_named);
    if (named == std::end(all)) return call.reply.Error("Invalid information value");
    fields = {named, 1};
  }
  const bool has_titles = call.argc() == 2 || call.reply.protocol() == resp::Protocol::kResp3;
  has_titles ? call.reply.Map(fields.size()) : call.reply.Array(1);
  for (const Field& field : fields) {
    if (has_titles) call.reply.Simple(field.title);
    field.value ? call.reply.Integer(static_cast<int64_t>(*field.value)) : call.reply.Null();
  }
}

void BfDebug(Call& call) {
  const Filter* const filter = NeedFilter(call);
  if (filter == nullptr) return;
  call.reply.Array(1 + filter->size());
  call.reply.Bulk("size:" + std::to_string(filter->items()));
  for (const Layer& layer : filter->layers()) {
    char rate[resp::kDoubleChars];
    char* const end =
        std::to_chars(rate, std::end(rate), layer.error_rate, std::chars_format::general, 6).ptr;
    call.reply.Bulk("bytes:" + std::to_string(layer.bytes) + " bits:" + std::to_string(layer.bits) +
                    " hashes:" + std::to_string(layer.hashes) +
                    " hashwidth:64 capacity:" + std::to_string(layer.capacity) +
                    " size:" + std::to_string(layer.items) + " ratio:" + std::string(rate, end));
  }
}

void BfScandump(Call& call) {
  constexpr uint64_t kChunkBytes = uint64_t{16} << 20;
  const Filter* const filter = NeedFilter(call);
  if (filter == nullptr) return;
  const std::optional<uint64_t> cursor = resp::ParseUnsigned(call.Arg(2));
  if (!cursor) return call.reply.Error("Second argument must be numeric");
  if (filter->shape().origin != Origin::kRedis)
    return call.reply.Error("ERR a filter of valkey-bloom has no chunks: use DUMP");
  if (*cursor != 0 && !call.ReserveScratch(std::min(filter->bytes(), kChunkBytes))) return;
  std::string chunk = *cursor == 0 ? ChunkHeader(*filter) : "";
  const uint64_t next = *cursor == 0 ? 1 : NextChunk(*filter, *cursor, kChunkBytes, chunk);
  call.Charge(price::Copy(chunk.size()));
  call.reply.Array(2);
  call.reply.Integer(static_cast<int64_t>(next));
  call.reply.Bulk(chunk);
}

constexpr CommandRow kRows[] = {
    {.name = "bf.exists",
     .level = kModulesLevel,
     .arity = 3,
     .route = Route::kRead,
     .flags = kFlagReadonly | kFlagFast,
     .keys = {1, 1, 1},
     .docs = {"Tells whether an item may have been added to a Bloom filter.", "8.0.0", "bf",
              "O(K), for K hashes in all layers."},
     .syntax = "key item",
     .handler = BfExists},
    {.name = "bf.mexists",
     .level = kModulesLevel,
     .arity = -3,
     .route = Route::kRead,
     .flags = kFlagReadonly,
     .keys = {1, 1, 1},
     .docs = {"Tells for each item whether it may have been added.", "8.0.0", "bf",
              "O(N K), for N items and K hashes in all layers."},
     .syntax = "key item [item ...]",
     .handler = BfMexists},
    {.name = "bf.card",
     .level = kModulesLevel,
     .arity = 2,
     .route = Route::kRead,
     .flags = kFlagReadonly | kFlagFast,
     .keys = {1, 1, 1},
     .docs = {"Counts the items that a filter has taken for new ones.", "8.0.0", "bf",
              "O(L), for L layers."},
     .syntax = "key",
     .handler = BfCard},
    {.name = "bf.info",
     .level = kModulesLevel,
     .arity = -2,
     .route = Route::kRead,
     .flags = kFlagReadonly | kFlagFast,
     .keys = {1, 1, 1},
     .docs = {"Shows the capacity, size and layers of a filter.", "8.0.0", "bf",
              "O(L), for L layers."},
     .syntax = "key [CAPACITY | SIZE | FILTERS | ITEMS | EXPANSION]",
     .handler = BfInfo},
    {.name = "bf.debug",
     .level = kModulesLevel,
     .arity = 2,
     .route = Route::kRead,
     .flags = kFlagReadonly,
     .keys = {1, 1, 1},
     .docs = {"Shows the parameters of each layer of a filter.", "8.0.0", "bf",
              "O(L), for L layers."},
     .syntax = "key",
     .handler = BfDebug},
    {.name = "bf.scandump",
     .level = kModulesLevel,
     .arity = 3,
     .route = Route::kRead,
     .flags = kFlagReadonly,
     .keys = {1, 1, 1},
     .docs = {"Returns the next chunk of a filter, for BF.LOADCHUNK.", "8.0.0", "bf",
              "O(N), for a chunk of N bytes."},
     .syntax = "key iterator:integer",
     .handler = BfScandump},
};
static_assert(ValidRows(kRows));

}  // namespace

std::span<const CommandRow> BloomReadCommands() { return kRows; }

}  // namespace kvorum::store::bloom
