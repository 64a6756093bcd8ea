// SPDX-License-Identifier: Apache-2.0
//
// INCREX: a counter with bounds and a TTL, such as that of a rate limiter, in one command.
#include <algorithm>
#include <limits>
#include <optional>
#include <string>
#include <utility>

#include "store/command/call.h"
#include "store/command/decimal.h"
#include "store/command/expiry_time.h"
#include "store/command/opcode.h"
#include "store/command/options.h"
#include "store/keyspace/key_events.h"
#include "store/strings/string_type.h"

namespace kvorum::store {

namespace {

constexpr std::string_view kErrCrossedBounds = "ERR LBOUND can't be greater than UBOUND";

struct IncrexOptions : ExpiryOptions {
  std::optional<std::string_view> increment;
  std::optional<std::string_view> lower;
  std::optional<std::string_view> upper;
  bool is_float = false;
  bool saturate = false;
  bool enx = false;  // only a key without a TTL gets one
  std::optional<UnixMs> deadline;
};

// The outcome, as text.
struct Counted {
  std::string value;
  std::string increment = "0";
  bool refused = true;  // the result would be out of bounds, so nothing changes
};

struct IntegerCounter {
  using Limits = std::numeric_limits<int64_t>;

  IntegerCounter(const IncrexOptions& words, Options& options)
      : increment(options.ToInteger(words.increment.value_or("1"),
                                    "ERR Increment is not an integer or out of range")) {
    if (words.lower)
      lower = options.ToInteger(*words.lower, "ERR LBOUND is not an integer or out of range");
    if (words.upper)
      upper = options.ToInteger(*words.upper, "ERR UBOUND is not an integer or out of range");
    if (lower > upper) options.Fail(kErrCrossedBounds);
  }

  Counted Add(std::string_view text, bool saturate, Options& options) const {
    const int64_t value = options.ToInteger(text);
    int64_t sum = 0;
    const bool overflows = __builtin_add_overflow(value, increment, &sum);
    if (overflows) sum = increment < 0 ? Limits::min() : Limits::max();
    const int64_t result = std::clamp(sum, lower, upper);
    if ((overflows || result != sum) && !saturate) return {std::to_string(value)};
    int64_t applied = 0;
    if (__builtin_sub_overflow(result, value, &applied))
      options.Fail("ERR applied increment would overflow");
    return {std::to_string(result), std::to_string(applied), /*refused=*/false};
  }

  int64_t increment;
  int64_t lower = Limits::min();
  int64_t upper = Limits::max();
};

struct FloatCounter {
  FloatCounter(const IncrexOptions& words, Options& options)
      : increment(
            Read(words.increment.value_or("1"), "ERR Increment is not a valid float", options)),
        lower(Read(words.lower.value_or("-inf"), "ERR LBOUND is not a valid float", options)),
        upper(Read(words.upper.value_or("inf"), "ERR UBOUND is not a valid float", options)) {
    if (increment.infinite()) options.Fail("ERR BYFLOAT increment cannot be Infinity");
    if (IsLess(upper, lower)) options.Fail(kErrCrossedBounds);
  }

  static Decimal Read(std::string_view text, std::string_view error, Options& options) {
    const std::optional<Decimal> number = Decimal::Parse(text);
    if (!number) options.Fail(error);
    return number.value_or(Decimal());
  }
  static std::string Sum(const Decimal& a, const Decimal& b, Options& options) {
    const std::optional<std::string> sum = Decimal::Sum(a, b);
    if (!sum) options.Fail("ERR increment would produce NaN or Infinity");
    return sum.value_or("0");
  }
  static bool IsLess(const Decimal& a, const Decimal& b) {
    if (const auto difference = Decimal::Sum(a, b.Negated())) return difference->starts_with('-');
    // One of them is infinite, or they are huge and have different signs.
    if (a.negative() != b.negative()) return a.negative();
    return a.infinite() != b.infinite() && a.infinite() == a.negative();
  }

  Counted Add(std::string_view text, bool saturate, Options& options) const {
    const Decimal value = Read(text, kErrNotFloat, options);
    const Decimal sum = Read(Sum(value, increment, options), kErrNotFloat, options);
    const Decimal* result = &sum;
    if (IsLess(sum, lower)) result = &lower;
    if (IsLess(upper, sum)) result = &upper;
    if (result != &sum && !saturate) return {Sum(value, {}, options)};
    return {Sum(*result, {}, options), Sum(*result, value.Negated(), options), /*refused=*/false};
  }

  Decimal increment;
  Decimal lower;
  Decimal upper;
};

void TakeOnce(Options& options, std::optional<std::string_view>& word) {
  if (word.has_value()) options.Syntax();
  word = options.Argument();
}

void SetOnce(Options& options, bool& flag) {
  if (std::exchange(flag, true)) options.Syntax();
}

bool ParseIncrex(Argv argv, UnixMs now, resp::Reply& reply, IncrexOptions& increx) {
  Options options(argv, 2);
  while (options.Next()) {
    if (options.Is("byint") || options.Is("byfloat")) {
      increx.is_float = options.Is("byfloat");
      TakeOnce(options, increx.increment);
    } else if (options.Is("lbound")) {
      TakeOnce(options, increx.lower);
    } else if (options.Is("ubound")) {
      TakeOnce(options, increx.upper);
    } else if (options.Is("saturate")) {
      SetOnce(options, increx.saturate);
    } else if (options.Is("enx")) {
      SetOnce(options, increx.enx);
    } else if (options.Is("persist") && !increx.persist) {
      increx.TakePersist(options);
    } else if (increx.expiry.has_value() || !increx.TakeExpiry(options)) {
      options.Syntax();
    }
  }
  if (increx.enx && increx.persist) options.Syntax();
  increx.is_float ? (void)FloatCounter(increx, options) : (void)IntegerCounter(increx, options);
  if (increx.enx && !increx.expiry) options.Fail("ERR ENX flag requires an expiration");
  return increx.Finish(options, "increx", now, reply, increx.deadline);
}

bool CheckIncrex(Argv argv, FeatureLevel /*level*/, resp::Reply& error) {
  IncrexOptions increx;
  return ParseIncrex(argv, 0, error, increx);
}

void StoreCount(Call& call, const IncrexOptions& increx, const Record* old,
                const std::string& value) {
  const std::string_view key = call.Arg(1);
  const std::optional<UnixMs> before = old == nullptr ? std::nullopt : old->deadline();
  const bool sets_ttl = increx.deadline.has_value() && !(increx.enx && before.has_value());
  if (sets_ttl && increx.deadline <= call.now()) return call.ExpireAtOnce(key, value);
  const std::optional<UnixMs> kept = increx.persist ? std::nullopt : before;
  call.WritableDb().Set(key, Record::Encode(value), sets_ttl ? increx.deadline : kept);
  call.Report(increx.is_float ? events::kIncrbyfloat : events::kIncrby, key);
  if (sets_ttl) call.Report(events::kExpire, key);
  if (increx.persist && before.has_value()) call.Report(events::kPersist, key);
}

// A float keeps its decimal digits, which a double could not hold.
void ReplyCount(resp::Reply& reply, bool is_float, const std::string& number) {
  if (is_float && reply.protocol() == resp::Protocol::kResp2) return reply.Bulk(number);
  reply.Raw((is_float ? "," : ":") + number + "\r\n");
}

void Increx(Call& call) {
  IncrexOptions increx;
  if (!ParseIncrex(call.argv, call.log_time(), call.reply, increx)) return;
  const Record* const old = call.FindForWrite(call.Arg(1));
  if (!call.WantString(old)) return;
  Digits digits;
  const std::string_view text = old == nullptr ? "0" : old->Text(digits);
  Options errors({}, 0);
  const Counted counted = increx.is_float
                              ? FloatCounter(increx, errors).Add(text, increx.saturate, errors)
                              : IntegerCounter(increx, errors).Add(text, increx.saturate, errors);
  if (!errors.Finish(call.reply)) return;
  if (!counted.refused) StoreCount(call, increx, old, counted.value);
  call.reply.Array(2);
  ReplyCount(call.reply, increx.is_float, counted.value);
  ReplyCount(call.reply, increx.is_float, counted.increment);
}

constexpr CommandRow kRows[] = {
    {.name = "increx",
     .opcode = Opcode::kIncrex,
     .level = kNewCommandsLevel,
     .arity = -2,
     .route = Route::kWrite,
     .effect = Effect::kValue,
     .flags = kFlagWrite | kFlagDenyOom | kFlagFast,
     .keys = {1, 1, 1},
     .key_use = {kKeyRw | kKeyAccess | kKeyUpdate},
     .docs = {"Adds to a number within bounds, and can set its TTL. Replies with the sum and the "
              "amount added.",
              "8.8.0", "string", "O(1)"},
     .syntax = "key [BYFLOAT float:double | BYINT integer:integer] [SATURATE] [LBOUND lowerbound] "
               "[UBOUND upperbound] [EX seconds | PX milliseconds | EXAT unix-time-seconds | PXAT "
               "unix-time-milliseconds | PERSIST] [ENX]",
     .handler = Increx,
     .check = CheckIncrex},
};
static_assert(ValidRows(kRows));

}  // namespace

std::span<const CommandRow> BoundedCounterCommands() { return kRows; }

}  // namespace kvorum::store
