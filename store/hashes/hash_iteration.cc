// SPDX-License-Identifier: Apache-2.0
//
// Hashes as a whole: HGETALL, HKEYS, HVALS, HLEN, HSCAN, HRANDFIELD.
#include <limits>
#include <string>
#include <vector>

#include "store/command/call.h"
#include "store/command/element_scan.h"
#include "store/command/options.h"
#include "store/command/picks.h"
#include "store/hashes/hash_type.h"
#include "store/hashes/hash_value.h"

namespace kvorum::store {

namespace {

void Hlen(Call& call) {
  const HashValue* hash = nullptr;
  if (!call.Want(call.Arg(1), hash)) return;
  call.reply.Integer(hash == nullptr ? 0 : static_cast<int64_t>(hash->SizeAt(call.now())));
}

void Hgetall(Call& call) {
  const HashValue* hash = nullptr;
  if (!call.Want(call.Arg(1), hash)) return;
  if (hash == nullptr) return call.reply.Map(0);
  call.Charge(price::Walks(hash->size()));
  call.reply.Map(hash->SizeAt(call.now()));
  hash->ForEach(call.now(), [&](const HashField& field) {
    call.reply.Bulk(field.name);
    call.reply.Bulk(field.value);
  });
}

template <std::string_view HashField::* kPart>
void ReplyParts(Call& call) {
  const HashValue* hash = nullptr;
  if (!call.Want(call.Arg(1), hash)) return;
  if (hash == nullptr) return call.reply.Array(0);
  call.Charge(price::Walks(hash->size()));
  call.reply.Array(hash->SizeAt(call.now()));
  hash->ForEach(call.now(), [&](const HashField& field) { call.reply.Bulk(field.*kPart); });
}

void Hscan(Call& call) {
  ElementScan scan(call.feature_level());
  if (!scan.ParseCursor(call.Arg(2), call.reply)) return;
  const HashValue* hash = nullptr;
  if (!call.Want(call.Arg(1), hash)) return;
  if (hash == nullptr) return scan.ReplyHeader(call.reply, 0, 0);
  if (!scan.ParseOptions(call, 3, Type::kHash)) return;
  std::vector<HashField> found;
  const uint64_t next = hash->Scan(scan.cursor, scan.step, call.now(), [&](const HashField& field) {
    if (scan.Matches(field.name)) found.push_back(field);
  });
  call.Charge(scan.Price() + price::Walks(hash->size() - hash->SizeAt(call.now())));
  scan.ReplyHeader(call.reply, next, found.size() * (scan.values ? 2 : 1));
  for (const HashField& field : found) {
    call.reply.Bulk(field.name);
    if (scan.values) call.reply.Bulk(field.value);
  }
}

struct RandomOptions {
  int64_t count = 1;  // negative: the same field may come several times
  bool values = false;
};

bool ParseHrandfield(Argv argv, resp::Reply& reply, RandomOptions& random) {
  constexpr int64_t kMost = std::numeric_limits<int64_t>::max();
  Options options(argv, 2);
  random.count = options.Integer();
  if (random.count < -kMost) {
    options.Fail(
        "ERR value is out of range, value must between -9223372036854775807 and "
        "9223372036854775807");
  }
  if (options.Next()) {
    if (!options.Is("withvalues") || options.HasMore()) options.Syntax();
    random.values = true;
  }
  const int64_t most = random.values ? kMost / 2 : kMost;
  if (random.count > most || random.count < -static_cast<int64_t>(kMaxRepeatedPicks)) {
    options.Fail("ERR value is out of range");
  }
  return options.Finish(reply);
}

void Hrandfield(Call& call) {
  const HashValue* hash = nullptr;
  if (call.argc() == 2) {
    if (!call.Want(call.Arg(1), hash)) return;
    if (hash == nullptr) return call.reply.Null();
    const size_t rank = call.ArbitraryNumber() % hash->SizeAt(call.now());
    return call.reply.Bulk(hash->At(rank, call.now()).name);
  }
  RandomOptions random;
  if (!ParseHrandfield(call.argv, call.reply, random)) return;
  if (!call.Want(call.Arg(1), hash)) return;
  if (hash == nullptr) return call.reply.Array(0);
  Rng rng(call.ArbitraryNumber());
  if (!ReservePicks(call, hash->SizeAt(call.now()), random.count)) return;
  const std::vector<uint64_t> ranks = Picks(rng, hash->SizeAt(call.now()), random.count);
  const bool nested = random.values && call.reply.protocol() == resp::Protocol::kResp3;
  call.reply.Array(ranks.size() * (random.values && !nested ? 2 : 1));
  for (const uint64_t rank : ranks) {
    const HashField field = hash->At(rank, call.now());
    if (nested) call.reply.Array(2);
    call.reply.Bulk(field.name);
    if (random.values) call.reply.Bulk(field.value);
  }
}

constexpr CommandRow kRows[] = {
    {.name = "hlen",
     .arity = 2,
     .route = Route::kRead,
     .flags = kFlagReadonly | kFlagFast,
     .keys = {1, 1, 1},
     .key_use = {kKeyRo},
     .docs = {"Counts the fields of a hash.", "2.0.0", "hash",
              "O(1), or O(log N) if fields have TTLs."},
     .syntax = "key",
     .handler = Hlen},
    {.name = "hgetall",
     .arity = 2,
     .route = Route::kRead,
     .flags = kFlagReadonly,
     .keys = {1, 1, 1},
     .docs = {"Reads a whole hash, as fields with their values.", "2.0.0", "hash",
              "O(N), for a value with N elements."},
     .syntax = "key",
     .tips = "nondeterministic_output_order",
     .handler = Hgetall},
    {.name = "hkeys",
     .arity = 2,
     .route = Route::kRead,
     .flags = kFlagReadonly,
     .keys = {1, 1, 1},
     .docs = {"Lists the field names of a hash.", "2.0.0", "hash",
              "O(N), for a value with N elements."},
     .syntax = "key",
     .tips = "nondeterministic_output_order",
     .handler = ReplyParts<&HashField::name>},
    {.name = "hvals",
     .arity = 2,
     .route = Route::kRead,
     .flags = kFlagReadonly,
     .keys = {1, 1, 1},
     .docs = {"Lists the values of a hash.", "2.0.0", "hash", "O(N), for a value with N elements."},
     .syntax = "key",
     .tips = "nondeterministic_output_order",
     .handler = ReplyParts<&HashField::value>},
    {.name = "hscan",
     .arity = -3,
     .route = Route::kRead,
     .flags = kFlagReadonly,
     .keys = {1, 1, 1},
     .docs = {"Reads the next part of a hash from a cursor.", "2.8.0", "hash",
              "O(COUNT) per call. A small value is returned whole."},
     .syntax = "key cursor [MATCH pattern] [COUNT count] [NOVALUES]",
     .tips = "nondeterministic_output",
     .handler = Hscan},
    {.name = "hrandfield",
     .arity = -2,
     .route = Route::kRead,
     .flags = kFlagReadonly,
     .keys = {1, 1, 1},
     .docs = {"Picks random fields of a hash. A negative count allows repeats.", "6.2.0", "hash",
              "O(M log N), for M picks from N elements."},
     .syntax = "key [count [WITHVALUES]]",
     .tips = "nondeterministic_output",
     .handler = Hrandfield},
};
static_assert(ValidRows(kRows));

}  // namespace

std::span<const CommandRow> HashIterationCommands() { return kRows; }

}  // namespace kvorum::store
