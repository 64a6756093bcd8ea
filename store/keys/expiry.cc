// SPDX-License-Identifier: Apache-2.0
//
// Deadlines: EXPIRE and similar commands set them, TTL and similar ones show them, PERSIST removes
// them.
#include <limits>

#include "store/command/call.h"
#include "store/command/expiry_time.h"
#include "store/command/key_effects.h"
#include "store/command/opcode.h"
#include "store/command/options.h"
#include "store/keys/key_tables.h"
#include "store/keyspace/key_events.h"

namespace kvorum::store {

namespace {

// How each of the four commands reads its number.
struct ExpireForm {
  std::string_view name;
  bool seconds;
  bool absolute;
};
constexpr ExpireForm kExpire{"expire", true, false};
constexpr ExpireForm kPexpire{"pexpire", false, false};
constexpr ExpireForm kExpireat{"expireat", true, true};
constexpr ExpireForm kPexpireat{"pexpireat", false, true};

struct ExpireOptions {
  ExpireCondition condition;
  UnixMs deadline = 0;
};

// Unlike EX of SET, a time in the past is allowed: it removes the key.
bool ToDeadline(const ExpireForm& form, std::string_view text, UnixMs now, resp::Reply& reply,
                UnixMs& deadline) {
  constexpr int64_t kMin = std::numeric_limits<int64_t>::min();
  constexpr int64_t kMax = std::numeric_limits<int64_t>::max();
  const auto value = resp::ParseInteger(text);
  if (!value.has_value()) {
    reply.Error(kErrNotInteger);
    return false;
  }
  int64_t ms = *value;
  const bool too_long = form.seconds && (ms > kMax / 1000 || ms < kMin / 1000);
  if (!too_long && form.seconds) ms *= 1000;
  if (too_long || (!form.absolute && ms > kMax - now)) {
    ReplyInvalidExpiry(form.name, reply);
    return false;
  }
  deadline = form.absolute ? ms : ms + now;
  return true;
}

bool ParseExpire(const ExpireForm& form, Argv argv, UnixMs now, resp::Reply& reply,
                 ExpireOptions& expire) {
  return expire.condition.Parse(argv.subspan(3), reply) &&
         ToDeadline(form, argv[2], now, reply, expire.deadline);
}

template <const ExpireForm& kForm>
void EffectsOfExpire(const Call& call, KeyEffects& effects) {
  ExpireOptions expire;
  resp::Reply ignored = resp::Reply::Discard();
  if (ParseExpire(kForm, call.argv, call.display_now(), ignored, expire) &&
      expire.deadline <= call.display_now())
    effects.push_back({KeyEffect::Kind::kMayTake});
}

template <const ExpireForm& kForm>
bool CheckExpire(Argv argv, FeatureLevel /*level*/, resp::Reply& error) {
  ExpireOptions expire;
  return ParseExpire(kForm, argv, 0, error, expire);
}

template <const ExpireForm& kForm>
void Expire(Call& call) {
  ExpireOptions expire;
  if (!ParseExpire(kForm, call.argv, call.log_time(), call.reply, expire)) return;
  const std::string_view key = call.Arg(1);
  const Record* const record = call.FindForWrite(key);
  if (record == nullptr || !expire.condition.Allows(record->deadline(), expire.deadline)) {
    call.reply.Integer(0);
    return;
  }
  if (expire.deadline <= call.now() && kForm.absolute) {
    call.ExpireAtOnce(key, *record);
  } else if (expire.deadline <= call.now()) {
    call.Remove(key);  // a TTL of zero or less cancels a timer
  } else {
    if (!record->has_deadline() && !call.ReserveRebuild(*record)) return;
    call.WritableDb().SetDeadline(key, expire.deadline);
    call.Report(events::kExpire, key);
  }
  call.reply.Integer(1);
}

template <bool kSeconds, bool kAbsolute>
void Ttl(Call& call) {
  call.SetTouching(false);
  const Record* const record = call.Lookup(call.Arg(1));
  if (record == nullptr) {
    call.reply.Integer(-2);
    return;
  }
  if (!record->has_deadline()) {
    call.reply.Integer(-1);
    return;
  }
  int64_t ms = *record->deadline();
  // A key that the log has not removed is there, even if its deadline has passed by now.
  if (!kAbsolute) ms = ms > call.display_now() ? ms - call.display_now() : 0;
  call.reply.Integer(kSeconds ? ToSeconds(ms) : ms);
}

void Persist(Call& call) {
  const std::string_view key = call.Arg(1);
  const Record* const record = call.FindForWrite(key);
  const bool had_deadline = record != nullptr && record->has_deadline();
  if (had_deadline) {
    if (!call.ReserveRebuild(*record)) return;
    call.WritableDb().SetDeadline(key, std::nullopt);
    call.Report(events::kPersist, key);
  }
  call.reply.Integer(had_deadline ? 1 : 0);
}

constexpr CommandRow kRows[] = {
    {.name = "expire",
     .opcode = Opcode::kExpire,
     .arity = -3,
     .route = Route::kWrite,
     .effect = Effect::kDeadline,
     .flags = kFlagWrite | kFlagFast,
     .keys = {1, 1, 1},
     .docs =
         {"Gives a key a TTL in seconds.", "1.0.0", "generic",
          "O(log K), for K keys with a TTL. A string is copied when it gains or loses its TTL."},
     .syntax = "key seconds [NX | XX | GT | LT]",
     .handler = Expire<kExpire>,
     .check = CheckExpire<kExpire>,
     .key_effects = EffectsOfExpire<kExpire>},
    {.name = "pexpire",
     .opcode = Opcode::kPexpire,
     .arity = -3,
     .route = Route::kWrite,
     .effect = Effect::kDeadline,
     .flags = kFlagWrite | kFlagFast,
     .keys = {1, 1, 1},
     .docs =
         {"Gives a key a TTL in milliseconds.", "2.6.0", "generic",
          "O(log K), for K keys with a TTL. A string is copied when it gains or loses its TTL."},
     .syntax = "key milliseconds [NX | XX | GT | LT]",
     .handler = Expire<kPexpire>,
     .check = CheckExpire<kPexpire>,
     .key_effects = EffectsOfExpire<kPexpire>},
    {.name = "expireat",
     .opcode = Opcode::kExpireat,
     .arity = -3,
     .route = Route::kWrite,
     .effect = Effect::kDeadline,
     .flags = kFlagWrite | kFlagFast,
     .keys = {1, 1, 1},
     .docs =
         {"Makes a key expire at a Unix time in seconds.", "1.2.0", "generic",
          "O(log K), for K keys with a TTL. A string is copied when it gains or loses its TTL."},
     .syntax = "key unix-time-seconds [NX | XX | GT | LT]",
     .handler = Expire<kExpireat>,
     .check = CheckExpire<kExpireat>,
     .key_effects = EffectsOfExpire<kExpireat>},
    {.name = "pexpireat",
     .opcode = Opcode::kPexpireat,
     .arity = -3,
     .route = Route::kWrite,
     .effect = Effect::kDeadline,
     .flags = kFlagWrite | kFlagFast,
     .keys = {1, 1, 1},
     .docs =
         {"Makes a key expire at a Unix time in milliseconds.", "2.6.0", "generic",
          "O(log K), for K keys with a TTL. A string is copied when it gains or loses its TTL."},
     .syntax = "key unix-time-milliseconds [NX | XX | GT | LT]",
     .handler = Expire<kPexpireat>,
     .check = CheckExpire<kPexpireat>,
     .key_effects = EffectsOfExpire<kPexpireat>},
    {.name = "ttl",
     .arity = 2,
     .route = Route::kRead,
     .flags = kFlagReadonly | kFlagFast,
     .keys = {1, 1, 1},
     .docs = {"Shows the seconds until a key expires: -1 without a TTL, -2 without the key.",
              "1.0.0", "generic", "O(1)"},
     .syntax = "key",
     .tips = "nondeterministic_output",
     .handler = Ttl<true, false>},
    {.name = "pttl",
     .arity = 2,
     .route = Route::kRead,
     .flags = kFlagReadonly | kFlagFast,
     .keys = {1, 1, 1},
     .docs = {"Like TTL, in milliseconds.", "2.6.0", "generic", "O(1)"},
     .syntax = "key",
     .tips = "nondeterministic_output",
     .handler = Ttl<false, false>},
    {.name = "expiretime",
     .arity = 2,
     .route = Route::kRead,
     .flags = kFlagReadonly | kFlagFast,
     .keys = {1, 1, 1},
     .docs = {"Shows when a key expires, in Unix seconds.", "7.0.0", "generic", "O(1)"},
     .syntax = "key",
     .handler = Ttl<true, true>},
    {.name = "pexpiretime",
     .arity = 2,
     .route = Route::kRead,
     .flags = kFlagReadonly | kFlagFast,
     .keys = {1, 1, 1},
     .docs = {"Shows when a key expires, in Unix milliseconds.", "7.0.0", "generic", "O(1)"},
     .syntax = "key",
     .handler = Ttl<false, true>},
    {.name = "persist",
     .opcode = Opcode::kPersist,
     .arity = 2,
     .route = Route::kWrite,
     .effect = Effect::kDeadline,
     .flags = kFlagWrite | kFlagFast,
     .keys = {1, 1, 1},
     .docs =
         {"Removes a key's TTL.", "2.2.0", "generic",
          "O(log K), for K keys with a TTL. A string is copied when it gains or loses its TTL."},
     .syntax = "key",
     .handler = Persist,
     .key_effects = KeepsElements},
};
static_assert(ValidRows(kRows));

}  // namespace

std::span<const CommandRow> ExpiryCommands() { return kRows; }

}  // namespace kvorum::store
