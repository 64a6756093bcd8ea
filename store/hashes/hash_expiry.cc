// SPDX-License-Identifier: Apache-2.0
//
// Deadlines of a hash's fields, as in Valkey 9. HEXPIRE and similar commands set them, HTTL and
// similar ones show them, HPERSIST removes them. Each replies with one number for each field.
#include "store/command/call.h"
#include "store/command/expiry_time.h"
#include "store/command/opcode.h"
#include "store/hashes/fields_clause.h"
#include "store/hashes/hash_type.h"
#include "store/hashes/hash_value.h"
#include "store/keyspace/key_events.h"

namespace kvorum::store {

namespace {

// The reply for a field that is not there, and for one without a deadline.
constexpr int64_t kNoField = -2;
constexpr int64_t kNoDeadline = -1;

// How each of the four commands reads its number.
struct HexpireForm {
  std::string_view name;
  bool seconds;
  bool absolute;
};
constexpr HexpireForm kHexpire{"hexpire", true, false};
constexpr HexpireForm kHpexpire{"hpexpire", false, false};
constexpr HexpireForm kHexpireat{"hexpireat", true, true};
constexpr HexpireForm kHpexpireat{"hpexpireat", false, true};

struct HexpireOptions {
  ExpireCondition condition;
  UnixMs deadline = 0;
  Argv names;
};

bool ParseHexpire(const HexpireForm& form, Argv argv, FeatureLevel level, UnixMs now,
                  resp::Reply& reply, HexpireOptions& hexpire) {
  const OptionsAndFields parts(argv, 3, 1, level);
  return hexpire.condition.Parse(parts.options, reply) &&
         TakeFields(parts.head, parts.at, 1, reply, hexpire.names) &&
         ResolveExpiry({argv[2], form.seconds, form.absolute, true}, form.name, now, reply,
                       hexpire.deadline);
}

template <const HexpireForm& kForm>
bool CheckHexpire(Argv argv, FeatureLevel level, resp::Reply& error) {
  HexpireOptions hexpire;
  return ParseHexpire(kForm, argv, level, 0, error, hexpire);
}

template <const HexpireForm& kForm>
void Hexpire(Call& call) {
  HexpireOptions hexpire;
  if (!ParseHexpire(kForm, call.argv, call.feature_level(), call.log_time(), call.reply, hexpire))
    return;
  if (!ReserveFieldCopies(call, hexpire.names)) return;
  Edited<HashValue> hash;
  if (!call.Edit(call.Arg(1), hash)) return;
  const bool at_once = hexpire.deadline <= call.now();
  bool changed = false;
  call.reply.Array(hexpire.names.size());
  for (const std::string_view name : hexpire.names) {
    const auto field = hash ? hash->Find(name, call.now()) : std::nullopt;
    if (!field.has_value()) {
      call.reply.Integer(kNoField);
    } else if (!hexpire.condition.Allows(field->deadline, hexpire.deadline)) {
      call.reply.Integer(0);
    } else {
      if (at_once) {
        hash->Remove(name, call.now());
        call.stats().expired_fields.Add();
      } else {
        hash->Set({name, field->value, hexpire.deadline}, call.now());
      }
      changed = true;
      call.reply.Integer(at_once ? 2 : 1);
    }
  }
  if (changed) call.Report(at_once ? events::kHexpired : events::kHexpire, call.Arg(1));
}

void Hpersist(Call& call) {
  Argv names;
  if (!TakeOnlyFields(call.argv, call.reply, names) || !ReserveFieldCopies(call, names)) return;
  Edited<HashValue> hash;
  if (!call.Edit(call.Arg(1), hash)) return;
  bool changed = false;
  call.reply.Array(names.size());
  for (const std::string_view name : names) {
    const auto field = hash ? hash->Find(name, call.now()) : std::nullopt;
    if (!field.has_value() || !field->deadline.has_value()) {
      call.reply.Integer(field.has_value() ? kNoDeadline : kNoField);
      continue;
    }
    hash->Set({name, field->value, std::nullopt}, call.now());
    changed = true;
    call.reply.Integer(1);
  }
  if (changed) call.Report(events::kHpersist, call.Arg(1));
}

template <bool kSeconds, bool kAbsolute>
void Httl(Call& call) {
  Argv names;
  if (!TakeOnlyFields(call.argv, call.reply, names, kErrSyntax)) return;
  const HashValue* hash = nullptr;
  if (!call.Want(call.Arg(1), hash)) return;
  call.reply.Array(names.size());
  for (const std::string_view name : names) {
    const auto field = hash == nullptr ? std::nullopt : hash->Find(name, call.now());
    if (!field.has_value() || !field->deadline.has_value()) {
      call.reply.Integer(field.has_value() ? kNoDeadline : kNoField);
      continue;
    }
    int64_t ms = *field->deadline;
    // As in TTL: a field that the log has not removed is there, even if its deadline has passed by
    // now.
    if (!kAbsolute) ms = ms > call.display_now() ? ms - call.display_now() : 0;
    call.reply.Integer(kSeconds ? ToSeconds(ms) : ms);
  }
}

constexpr uint64_t kExpireFlags = kFlagWrite | kFlagDenyOom | kFlagDrains | kFlagFast;

constexpr CommandRow kRows[] = {
    {.name = "hexpire",
     .opcode = Opcode::kHexpire,
     .arity = -6,
     .route = Route::kWrite,
     .effect = Effect::kFields,
     .flags = kExpireFlags,
     .keys = {1, 1, 1},
     .docs = {"Gives hash fields a TTL in seconds.", "7.4.0", "hash",
              "O(log N) per argument, for a value with N elements."},
     .syntax = "key seconds [NX | XX | GT | LT] FIELDS numfields field [field ...]",
     .handler = Hexpire<kHexpire>,
     .check = CheckHexpire<kHexpire>},
    {.name = "hpexpire",
     .opcode = Opcode::kHpexpire,
     .arity = -6,
     .route = Route::kWrite,
     .effect = Effect::kFields,
     .flags = kExpireFlags,
     .keys = {1, 1, 1},
     .docs = {"Gives hash fields a TTL in milliseconds.", "7.4.0", "hash",
              "O(log N) per argument, for a value with N elements."},
     .syntax = "key milliseconds [NX | XX | GT | LT] FIELDS numfields field [field ...]",
     .handler = Hexpire<kHpexpire>,
     .check = CheckHexpire<kHpexpire>},
    {.name = "hexpireat",
     .opcode = Opcode::kHexpireat,
     .arity = -6,
     .route = Route::kWrite,
     .effect = Effect::kFields,
     .flags = kExpireFlags,
     .keys = {1, 1, 1},
     .docs = {"Makes hash fields expire at a Unix time in seconds.", "7.4.0", "hash",
              "O(log N) per argument, for a value with N elements."},
     .syntax = "key unix-time-seconds [NX | XX | GT | LT] FIELDS numfields field [field ...]",
     .handler = Hexpire<kHexpireat>,
     .check = CheckHexpire<kHexpireat>},
    {.name = "hpexpireat",
     .opcode = Opcode::kHpexpireat,
     .arity = -6,
     .route = Route::kWrite,
     .effect = Effect::kFields,
     .flags = kExpireFlags,
     .keys = {1, 1, 1},
     .docs = {"Makes hash fields expire at a Unix time in milliseconds.", "7.4.0", "hash",
              "O(log N) per argument, for a value with N elements."},
     .syntax = "key unix-time-milliseconds [NX | XX | GT | LT] FIELDS numfields field [field "
               "...]",
     .handler = Hexpire<kHpexpireat>,
     .check = CheckHexpire<kHpexpireat>},
    {.name = "hpersist",
     .opcode = Opcode::kHpersist,
     .arity = -5,
     .route = Route::kWrite,
     .effect = Effect::kFields,
     .flags = kFlagWrite | kFlagFast,
     .keys = {1, 1, 1},
     .docs = {"Removes the TTL of hash fields.", "7.4.0", "hash",
              "O(log N) per argument, for a value with N elements."},
     .syntax = "key FIELDS numfields field [field ...]",
     .handler = Hpersist,
     .check = CheckOnlyFields},
    {.name = "httl",
     .arity = -5,
     .route = Route::kRead,
     .flags = kFlagReadonly | kFlagFast,
     .keys = {1, 1, 1},
     .docs = {"Shows the seconds until hash fields expire.", "7.4.0", "hash",
              "O(log N) per argument, for a value with N elements."},
     .syntax = "key FIELDS numfields field [field ...]",
     .handler = Httl<true, false>},
    {.name = "hpttl",
     .arity = -5,
     .route = Route::kRead,
     .flags = kFlagReadonly | kFlagFast,
     .keys = {1, 1, 1},
     .docs = {"Shows the milliseconds until hash fields expire.", "7.4.0", "hash",
              "O(log N) per argument, for a value with N elements."},
     .syntax = "key FIELDS numfields field [field ...]",
     .handler = Httl<false, false>},
    {.name = "hexpiretime",
     .arity = -5,
     .route = Route::kRead,
     .flags = kFlagReadonly | kFlagFast,
     .keys = {1, 1, 1},
     .docs = {"Shows when hash fields expire, in Unix seconds.", "7.4.0", "hash",
              "O(log N) per argument, for a value with N elements."},
     .syntax = "key FIELDS numfields field [field ...]",
     .handler = Httl<true, true>},
    {.name = "hpexpiretime",
     .arity = -5,
     .route = Route::kRead,
     .flags = kFlagReadonly | kFlagFast,
     .keys = {1, 1, 1},
     .docs = {"Shows when hash fields expire, in Unix milliseconds.", "7.4.0", "hash",
              "O(log N) per argument, for a value with N elements."},
     .syntax = "key FIELDS numfields field [field ...]",
     .handler = Httl<false, true>},
};
static_assert(ValidRows(kRows));

}  // namespace

std::span<const CommandRow> HashExpiryCommands() { return kRows; }

}  // namespace kvorum::store
