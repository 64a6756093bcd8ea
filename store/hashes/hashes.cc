// SPDX-License-Identifier: Apache-2.0
//
// Hashes field by field: HSET and HGET in all their forms, HDEL, HINCRBY.
#include <optional>

#include "store/command/call.h"
#include "store/command/decimal.h"
#include "store/command/opcode.h"
#include "store/command/options.h"
#include "store/hashes/hash_type.h"
#include "store/hashes/hash_value.h"
#include "store/keyspace/key_events.h"

namespace kvorum::store {

namespace {

constexpr std::string_view kErrNotFinite = "ERR value is NaN or Infinity";

// HINCRBY and HINCRBYFLOAT keep the deadline. HSET does not.
std::optional<UnixMs> DeadlineOf(const std::optional<HashField>& field) {
  return field.has_value() ? field->deadline : std::nullopt;
}

bool CheckPairs(Argv argv, FeatureLevel /*level*/, resp::Reply& error) {
  if (argv.size() % 2 == 0) return true;
  const bool hmset = resp::EqualsIgnoreCase(argv[0], "hmset");
  error.Error(hmset ? "ERR wrong number of arguments for 'hmset' command"
                    : "ERR wrong number of arguments for 'hset' command");
  return false;
}

// False: an error was written. `added`: how many fields are new.
bool SetPairs(Call& call, int64_t& added) {
  if (!CheckPairs(call.argv, call.feature_level(), call.reply)) return false;
  Edited<HashValue> hash;
  if (!call.EditOrCreate(call.Arg(1), hash)) return false;
  hash->Expect((call.argc() - 2) / 2);
  for (size_t i = 2; i < call.argc(); i += 2) {
    added += hash->Set({call.Arg(i), call.Arg(i + 1), std::nullopt}, call.now()) ? 1 : 0;
  }
  call.Report(events::kHset, call.Arg(1));
  return true;
}

void Hset(Call& call) {
  int64_t added = 0;
  if (SetPairs(call, added)) call.reply.Integer(added);
}

void Hmset(Call& call) {
  int64_t added = 0;
  if (SetPairs(call, added)) call.reply.Ok();
}

void Hsetnx(Call& call) {
  Edited<HashValue> hash;
  if (!call.EditOrCreate(call.Arg(1), hash)) return;
  const bool absent = !hash->Find(call.Arg(2), call.now()).has_value();
  if (absent) {
    hash->Set({call.Arg(2), call.Arg(3), std::nullopt}, call.now());
    call.Report(events::kHset, call.Arg(1));
  }
  call.reply.Integer(absent ? 1 : 0);
}

void Hdel(Call& call) {
  Edited<HashValue> hash;
  if (!call.Edit(call.Arg(1), hash)) return;
  int64_t removed = 0;
  if (hash) {
    for (const std::string_view name : call.argv.subspan(2))
      removed += hash->Remove(name, call.now()) ? 1 : 0;
  }
  if (removed > 0) call.Report(events::kHdel, call.Arg(1));
  call.reply.Integer(removed);
}

bool ParseHincrby(Argv argv, resp::Reply& reply, int64_t& increment) {
  Options options(argv, 3);
  increment = options.Integer();
  return options.Finish(reply);
}

bool CheckHincrby(Argv argv, FeatureLevel /*level*/, resp::Reply& error) {
  int64_t increment = 0;
  return ParseHincrby(argv, error, increment);
}

void Hincrby(Call& call) {
  int64_t increment = 0;
  if (!ParseHincrby(call.argv, call.reply, increment)) return;
  Edited<HashValue> hash;
  if (!call.EditOrCreate(call.Arg(1), hash)) return;
  int64_t value = 0;
  const auto field = hash->Find(call.Arg(2), call.now());
  if (field.has_value()) {
    const auto parsed = resp::ParseInteger(field->value);
    if (!parsed.has_value()) return call.reply.Error("ERR hash value is not an integer");
    value = *parsed;
  }
  int64_t sum = 0;
  if (__builtin_add_overflow(value, increment, &sum)) return call.reply.Error(kErrOverflow);
  Digits digits;
  hash->Set({call.Arg(2), resp::FormatInteger(sum, digits.chars), DeadlineOf(field)}, call.now());
  call.Report(events::kHincrby, call.Arg(1));
  call.reply.Integer(sum);
}

std::optional<Decimal> ParseHincrbyfloat(Argv argv, resp::Reply& reply) {
  auto increment = Decimal::Parse(argv[3]);
  if (increment.has_value() && !increment->infinite()) return increment;
  reply.Error(increment.has_value() ? kErrNotFinite : kErrNotFloat);
  return std::nullopt;
}

bool CheckHincrbyfloat(Argv argv, FeatureLevel /*level*/, resp::Reply& error) {
  return ParseHincrbyfloat(argv, error).has_value();
}

void Hincrbyfloat(Call& call) {
  const auto increment = ParseHincrbyfloat(call.argv, call.reply);
  if (!increment.has_value()) return;
  Edited<HashValue> hash;
  if (!call.EditOrCreate(call.Arg(1), hash)) return;
  const auto field = hash->Find(call.Arg(2), call.now());
  const auto value = Decimal::Parse(field.has_value() ? field->value : "0");
  if (!value.has_value()) return call.reply.Error("ERR hash value is not a float");
  const auto sum = Decimal::Sum(*value, *increment);
  if (!sum.has_value()) {
    return call.reply.Error("ERR increment would produce NaN or Infinity");
  }
  hash->Set({call.Arg(2), *sum, DeadlineOf(field)}, call.now());
  call.Report(events::kHincrbyfloat, call.Arg(1));
  call.reply.Bulk(*sum);
}

void Hget(Call& call) {
  const HashValue* hash = nullptr;
  if (!call.Want(call.Arg(1), hash)) return;
  if (hash == nullptr) return call.reply.Null();
  ReplyValue(call.reply, hash->Find(call.Arg(2), call.now()));
}

void Hmget(Call& call) {
  const HashValue* hash = nullptr;
  if (!call.Want(call.Arg(1), hash)) return;
  call.reply.Array(call.argc() - 2);
  for (const std::string_view name : call.argv.subspan(2)) {
    ReplyValue(call.reply, hash == nullptr ? std::nullopt : hash->Find(name, call.now()));
  }
}

void Hexists(Call& call) {
  const HashValue* hash = nullptr;
  if (!call.Want(call.Arg(1), hash)) return;
  call.reply.Integer(hash != nullptr && hash->Find(call.Arg(2), call.now()).has_value() ? 1 : 0);
}

void Hstrlen(Call& call) {
  const HashValue* hash = nullptr;
  if (!call.Want(call.Arg(1), hash)) return;
  const auto field = hash == nullptr ? std::nullopt : hash->Find(call.Arg(2), call.now());
  call.reply.Integer(field.has_value() ? static_cast<int64_t>(field->value.size()) : 0);
}

constexpr uint32_t kSetFlags = kFlagWrite | kFlagDenyOom | kFlagFast;
constexpr uint32_t kGetFlags = kFlagReadonly | kFlagFast;

constexpr CommandRow kRows[] = {
    {.name = "hset",
     .opcode = Opcode::kHset,
     .arity = -4,
     .route = Route::kWrite,
     .effect = Effect::kAsItIs,
     .flags = kSetFlags,
     .keys = {1, 1, 1},
     .docs = {"Writes hash fields, and counts the new ones.", "2.0.0", "hash",
              "O(log N) per argument, for a value with N elements."},
     .syntax = "key field value [field value ...]",
     .handler = Hset,
     .check = CheckPairs},
    {.name = "hmset",
     .opcode = Opcode::kHmset,
     .arity = -4,
     .route = Route::kWrite,
     .effect = Effect::kAsItIs,
     .flags = kSetFlags,
     .keys = {1, 1, 1},
     .docs = {"Like HSET, but replies with OK.", "2.0.0", "hash",
              "O(log N) per argument, for a value with N elements."},
     .syntax = "key field value [field value ...]",
     .handler = Hmset,
     .check = CheckPairs},
    {.name = "hsetnx",
     .opcode = Opcode::kHsetnx,
     .arity = 4,
     .route = Route::kWrite,
     .effect = Effect::kField,
     .flags = kSetFlags,
     .keys = {1, 1, 1},
     .key_use = {kKeyRw | kKeyInsert},
     .docs = {"Writes a hash field unless it exists.", "2.0.0", "hash",
              "O(log N), for a value with N elements."},
     .syntax = "key field value",
     .handler = Hsetnx},
    {.name = "hdel",
     .opcode = Opcode::kHdel,
     .arity = -3,
     .route = Route::kWrite,
     .effect = Effect::kAsItIs,
     .flags = kFlagWrite | kFlagFast,
     .keys = {1, 1, 1},
     .key_use = {kKeyRw | kKeyDelete},
     .docs = {"Deletes hash fields, and the key with its last field.", "2.0.0", "hash",
              "O(log N) per argument, for a value with N elements."},
     .syntax = "key field [field ...]",
     .handler = Hdel},
    {.name = "hincrby",
     .opcode = Opcode::kHincrby,
     .arity = 4,
     .route = Route::kWrite,
     .effect = Effect::kField,
     .flags = kSetFlags,
     .keys = {1, 1, 1},
     .key_use = {kKeyRw | kKeyAccess | kKeyUpdate},
     .docs = {"Adds an integer to a hash field. A missing field counts as 0.", "2.0.0", "hash",
              "O(log N), for a value with N elements."},
     .syntax = "key field increment",
     .handler = Hincrby,
     .check = CheckHincrby},
    {.name = "hincrbyfloat",
     .opcode = Opcode::kHincrbyfloat,
     .arity = 4,
     .route = Route::kWrite,
     .effect = Effect::kField,
     .flags = kSetFlags,
     .keys = {1, 1, 1},
     .key_use = {kKeyRw | kKeyAccess | kKeyUpdate},
     .docs = {"Adds a decimal number to a hash field. A missing field counts as 0.", "2.6.0",
              "hash", "O(log N), for a value with N elements."},
     .syntax = "key field increment:double",
     .handler = Hincrbyfloat,
     .check = CheckHincrbyfloat},
    {.name = "hget",
     .arity = 3,
     .route = Route::kRead,
     .flags = kGetFlags,
     .keys = {1, 1, 1},
     .docs = {"Reads one hash field.", "2.0.0", "hash", "O(log N), for a value with N elements."},
     .syntax = "key field",
     .handler = Hget},
    {.name = "hmget",
     .arity = -3,
     .route = Route::kRead,
     .flags = kGetFlags,
     .keys = {1, 1, 1},
     .docs = {"Reads several hash fields, with nil for each missing one.", "2.0.0", "hash",
              "O(log N) per argument, for a value with N elements."},
     .syntax = "key field [field ...]",
     .handler = Hmget},
    {.name = "hexists",
     .arity = 3,
     .route = Route::kRead,
     .flags = kGetFlags,
     .keys = {1, 1, 1},
     .key_use = {kKeyRo},
     .docs = {"Checks whether a hash has a field.", "2.0.0", "hash",
              "O(log N), for a value with N elements."},
     .syntax = "key field",
     .handler = Hexists},
    {.name = "hstrlen",
     .arity = 3,
     .route = Route::kRead,
     .flags = kGetFlags,
     .keys = {1, 1, 1},
     .key_use = {kKeyRo},
     .docs = {"Shows the size of a hash field's value in bytes.", "3.2.0", "hash",
              "O(log N), for a value with N elements."},
     .syntax = "key field",
     .handler = Hstrlen},
};
static_assert(ValidRows(kRows));

}  // namespace

std::span<const CommandRow> HashCommands() { return kRows; }

}  // namespace kvorum::store
