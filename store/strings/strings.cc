// SPDX-License-Identifier: Apache-2.0
//
// Commands on whole string values: SET and GET in all their forms.
#include <algorithm>
#include <limits>
#include <optional>

#include "store/command/call.h"
#include "store/command/expiry_time.h"
#include "store/command/opcode.h"
#include "store/command/options.h"
#include "store/keyspace/key_events.h"
#include "store/strings/comparison.h"
#include "store/strings/string_type.h"

namespace kvorum::store {

namespace {

void ReplyText(Call& call, const Record* record) {
  if (record == nullptr) {
    call.reply.Null();
    return;
  }
  Digits digits;
  call.reply.Bulk(record->Text(digits));
}

// For a value that the command is about to remove or overwrite. False: the error was written.
bool ReplyLastText(Call& call, const Record* record) {
  Digits digits;
  if (record != nullptr && !call.ReserveReply(record->Text(digits).size())) return false;
  ReplyText(call, record);
  return true;
}

bool IsText(const Record* record, std::string_view text) {
  Digits digits;
  return record != nullptr && record->Text(digits) == text;
}

// If the deadline has come already, removes the key and stores nothing. `kept`: the key had this
// deadline before.
void SetUntil(Call& call, std::string_view key, std::string_view value,
              std::optional<UnixMs> deadline, bool kept = false) {
  if (deadline.has_value() && *deadline <= call.now()) return call.ExpireAtOnce(key, value);
  call.ReportOverwrite(call.database(), key, Type::kString);
  call.WritableDb().Set(key, Record::Encode(value), deadline);
  call.Report(events::kSet, key);
  if (deadline.has_value() && !kept) call.Report(events::kExpire, key);
}

// The options of SET and GETEX. With a comparison and GET the reply is the old value,
// whether or not it was replaced.
struct StringOptions : ExpiryOptions {
  bool nx = false;
  bool xx = false;
  bool get = false;
  std::optional<Comparison> comparison;
};

bool ParseSet(Argv argv, FeatureLevel level, UnixMs now, resp::Reply& reply, StringOptions& set,
              std::optional<UnixMs>& deadline) {
  Options options(argv, 3);
  while (options.Next()) {
    if (options.Is("nx")) {
      if (set.xx || set.comparison.has_value()) options.Syntax();
      set.nx = true;
    } else if (options.Is("xx")) {
      if (set.nx || set.comparison.has_value()) options.Syntax();
      set.xx = true;
    } else if (const auto comparison = Comparison::Named(options.word(), level)) {
      if (set.nx || set.xx || set.comparison.has_value()) options.Syntax();
      set.comparison = {comparison->by_digest, comparison->wants_equal, options.Argument()};
    } else if (options.Is("get")) {
      set.get = true;
    } else if (options.Is("keepttl")) {
      set.TakeKeepTtl(options);
    } else if (!set.TakeExpiry(options)) {
      options.Syntax();
    }
  }
  return set.Finish(options, "set", now, reply, deadline);
}

bool CheckSet(Argv argv, FeatureLevel level, resp::Reply& error) {
  StringOptions set;
  std::optional<UnixMs> deadline;
  return ParseSet(argv, level, 0, error, set, deadline);
}

// Without GET and a comparison the old value does not matter.
KeyFlags SetsOrReads(Argv argv) {
  for (size_t i = 3; i < argv.size(); ++i) {
    if (resp::EqualsIgnoreCase(argv[i], "get") || Comparison::Named(argv[i], kFeatureLevel)) {
      return kKeyRw | kKeyAccess | kKeyUpdate;
    }
  }
  return kKeyOw | kKeyUpdate;
}

bool HasOverdueKeys(const Call& call) {
  const auto deadline = call.Db() == nullptr ? std::nullopt : call.Db()->next_deadline();
  return deadline.has_value() && *deadline <= call.now();
}

void Set(Call& call) {
  StringOptions set;
  std::optional<UnixMs> deadline;
  if (!ParseSet(call.argv, call.feature_level(), call.log_time(), call.reply, set, deadline))
    return;
  const std::string_view key = call.Arg(1);
  // An unconditional SET needs the old record only to report that it has expired.
  const bool needs_old = set.nx || set.xx || set.comparison || set.keep_ttl || HasOverdueKeys(call);
  const Record* old = nullptr;
  if (set.get) {
    old = call.LookupForWrite(key);
  } else if (needs_old) {
    old = call.FindForWrite(key);
  }
  if ((set.get || set.comparison.has_value()) && !call.WantString(old)) return;
  const std::optional<bool> holds = set.comparison ? set.comparison->Holds(call, old) : true;
  if (!holds.has_value()) return;
  if ((set.nx && old != nullptr) || (set.xx && old == nullptr) || !*holds)
    return ReplyText(call, set.get ? old : nullptr);
  if (set.get && !ReplyLastText(call, old)) return;
  if (set.keep_ttl && old != nullptr) deadline = old->deadline();
  SetUntil(call, key, call.Arg(2), deadline, set.keep_ttl);
  if (!set.get) call.reply.Ok();
}

bool IsKeyPresent(const Call& call) { return call.HasUnexpired(call.Arg(1)); }

bool IsSetNxOfPresentKey(const Call& call) {
  if (call.argc() == 3) return false;
  StringOptions set;
  std::optional<UnixMs> deadline;
  return ParseSet(call.argv, call.feature_level(), call.log_time(), call.reply, set, deadline) &&
         set.nx && IsKeyPresent(call);
}

void Setnx(Call& call) {
  const bool absent = call.FindForWrite(call.Arg(1)) == nullptr;
  if (absent) SetUntil(call, call.Arg(1), call.Arg(2), std::nullopt);
  call.reply.Integer(absent ? 1 : 0);
}

bool ResolveSetex(Argv argv, bool seconds, UnixMs now, resp::Reply& reply, UnixMs& deadline) {
  return ResolveExpiry({argv[2], seconds, false}, seconds ? "setex" : "psetex", now, reply,
                       deadline);
}

template <bool kSeconds>
bool CheckSetex(Argv argv, FeatureLevel /*level*/, resp::Reply& error) {
  UnixMs deadline = 0;
  return ResolveSetex(argv, kSeconds, 0, error, deadline);
}

template <bool kSeconds>
void Setex(Call& call) {
  UnixMs deadline = 0;
  if (!ResolveSetex(call.argv, kSeconds, call.log_time(), call.reply, deadline)) return;
  SetUntil(call, call.Arg(1), call.Arg(3), deadline);
  call.reply.Ok();
}

void Get(Call& call) {
  const Record* const record = call.Lookup(call.Arg(1));
  if (!call.WantString(record)) return;
  if (record == nullptr) return call.reply.Null();
  Digits digits;
  call.reply.StoredBulk(record->Text(digits));
}

void Getset(Call& call) {
  const Record* const old = call.LookupForWrite(call.Arg(1));
  if (!call.WantString(old) || !ReplyLastText(call, old)) return;
  SetUntil(call, call.Arg(1), call.Arg(2), std::nullopt);
}

void Getdel(Call& call) {
  const Record* const old = call.LookupForWrite(call.Arg(1));
  if (call.WantString(old) && ReplyLastText(call, old)) call.Remove(call.Arg(1));
}

void ParseGetex(Options& options, StringOptions& getex) {
  while (options.Next()) {
    if (options.Is("persist")) {
      getex.TakePersist(options);
    } else if (!getex.TakeExpiry(options)) {
      options.Syntax();
    }
  }
}

// Whether the expiry is valid is checked only if there is a value.
bool CheckGetex(Argv argv, FeatureLevel /*level*/, resp::Reply& error) {
  StringOptions getex;
  Options options(argv, 2);
  ParseGetex(options, getex);
  return options.Finish(error);
}

void Getex(Call& call) {
  StringOptions getex;
  Options options(call.argv, 2);
  ParseGetex(options, getex);
  if (!options.Finish(call.reply)) return;
  const std::string_view key = call.Arg(1);
  const Record* const record = call.LookupForWrite(key);
  if (!call.WantString(record)) return;
  if (record == nullptr) return call.reply.Null();
  std::optional<UnixMs> deadline;
  if (!getex.Finish(options, "getex", call.log_time(), call.reply, deadline)) return;
  const bool rebuilds = record->has_deadline() ? getex.persist : deadline > call.now();
  if (rebuilds && !call.ReserveRebuild(*record)) return;
  const bool at_once = deadline.has_value() && *deadline <= call.now();
  if (!at_once && !call.OwesReply()) {
    ReplyText(call, record);
  } else if (!ReplyLastText(call, record)) {
    return;
  }
  if (at_once) {
    call.ExpireAtOnce(key, *record);
  } else if (getex.persist && record->has_deadline()) {
    call.WritableDb().SetDeadline(key, std::nullopt);
    call.Report(events::kPersist, key);
  } else if (deadline.has_value()) {
    call.WritableDb().SetDeadline(key, deadline);
    call.Report(events::kExpire, key);
  }
}

void Mget(Call& call) {
  call.reply.Array(call.argc() - 1);
  for (const std::string_view key : call.argv.subspan(1)) {
    const Record* const record = call.Lookup(key);
    ReplyText(call, record != nullptr && record->is_string() ? record : nullptr);
  }
}

template <bool kOnlyIfAbsent>
bool CheckMset(Argv argv, FeatureLevel /*level*/, resp::Reply& error) {
  if (argv.size() % 2 == 1) return true;
  error.Error(kOnlyIfAbsent ? "ERR wrong number of arguments for 'msetnx' command"
                            : "ERR wrong number of arguments for 'mset' command");
  return false;
}

void SetPairs(Call& call) {
  for (size_t i = 1; i < call.argc(); i += 2) {
    SetUntil(call, call.Arg(i), call.Arg(i + 1), std::nullopt);
  }
}

void Mset(Call& call) {
  if (!CheckMset<false>(call.argv, call.feature_level(), call.reply)) return;
  SetPairs(call);
  call.reply.Ok();
}

void Msetnx(Call& call) {
  if (!CheckMset<true>(call.argv, call.feature_level(), call.reply)) return;
  // Look at all keys before one is set: a key that is named twice is no conflict with itself.
  for (size_t i = 1; i < call.argc(); i += 2) {
    if (call.FindForWrite(call.Arg(i)) != nullptr) {
      call.reply.Integer(0);
      return;
    }
  }
  SetPairs(call);
  call.reply.Integer(1);
}

// MSETEX numkeys key value [key value ...] [NX | XX] [expiry], as in Valkey 9.1.
struct MsetexOptions : ExpiryOptions {
  bool nx = false;
  bool xx = false;
  Argv pairs;
};

bool ParseMsetex(Argv argv, UnixMs now, resp::Reply& reply, MsetexOptions& msetex,
                 std::optional<UnixMs>& deadline) {
  const int64_t count = resp::ParseInteger(argv[1]).value_or(0);
  if (count < 1 || count > std::numeric_limits<int32_t>::max()) {
    reply.Error("ERR invalid numkeys value or out of range");
    return false;
  }
  const size_t words = 2 * static_cast<size_t>(count);
  Options options(argv, std::min(words + 2, argv.size()));
  if (words > argv.size() - 2) options.Syntax();
  while (options.Next()) {
    if (options.Is("nx")) {
      if (msetex.xx) options.Syntax();
      msetex.nx = true;
    } else if (options.Is("xx")) {
      if (msetex.nx) options.Syntax();
      msetex.xx = true;
    } else if (options.Is("keepttl")) {
      msetex.TakeKeepTtl(options);
    } else if (!msetex.TakeExpiry(options)) {
      options.Syntax();
    }
  }
  if (options.ok()) msetex.pairs = argv.subspan(2, words);
  return msetex.Finish(options, "msetex", now, reply, deadline);
}

bool CheckMsetex(Argv argv, FeatureLevel /*level*/, resp::Reply& error) {
  MsetexOptions msetex;
  std::optional<UnixMs> deadline;
  return ParseMsetex(argv, 0, error, msetex, deadline);
}

void Msetex(Call& call) {
  MsetexOptions msetex;
  std::optional<UnixMs> deadline;
  if (!ParseMsetex(call.argv, call.log_time(), call.reply, msetex, deadline)) return;
  // Look at all keys before one is set.
  for (size_t i = 0; i < msetex.pairs.size(); i += 2) {
    const bool there = call.FindForWrite(msetex.pairs[i]) != nullptr;
    if ((msetex.nx && there) || (msetex.xx && !there)) return call.reply.Integer(0);
  }
  for (size_t i = 0; i < msetex.pairs.size(); i += 2) {
    const Record* const old = call.FindForWrite(msetex.pairs[i]);
    if (msetex.keep_ttl) deadline = old == nullptr ? std::nullopt : old->deadline();
    SetUntil(call, msetex.pairs[i], msetex.pairs[i + 1], deadline, msetex.keep_ttl);
  }
  call.reply.Integer(1);
}

void Delifeq(Call& call) {
  const Record* const record = call.FindForWrite(call.Arg(1));
  if (!call.WantString(record)) return;
  call.reply.Integer(IsText(record, call.Arg(2)) && call.Remove(call.Arg(1)) ? 1 : 0);
}

constexpr CommandRow kRows[] = {
    {.name = "get",
     .arity = 2,
     .route = Route::kRead,
     .flags = kFlagReadonly | kFlagFast,
     .keys = {1, 1, 1},
     .docs = {"Reads a string, or nil if the key is missing.", "1.0.0", "string", "O(1)"},
     .syntax = "key",
     .handler = Get},
    {.name = "set",
     .opcode = Opcode::kSet,
     .arity = -3,
     .route = Route::kWrite,
     .effect = Effect::kValue,
     .flags = kFlagWrite | kFlagDenyOom,
     .keys = {1, 1, 1},
     .key_use = {kKeyRw | kKeyAccess | kKeyUpdate | kKeyVariableFlags},
     .key_use_of = SetsOrReads,
     .docs = {"Writes a string over any value, optionally with a TTL or only under a condition.",
              "1.0.0", "string", "O(1)"},
     .syntax =
         "key value [NX | XX | IFEQ comparison-value | IFNE ifne-value | IFDEQ ifdeq-digest | "
         "IFDNE ifdne-digest] [GET] [EX seconds | PX milliseconds | EXAT unix-time-seconds | "
         "PXAT unix-time-milliseconds | KEEPTTL]",
     .handler = Set,
     .check = CheckSet,
     .changes_nothing = IsSetNxOfPresentKey},
    {.name = "setnx",
     .opcode = Opcode::kSetnx,
     .arity = 3,
     .route = Route::kWrite,
     .effect = Effect::kValue,
     .flags = kFlagWrite | kFlagDenyOom | kFlagFast,
     .keys = {1, 1, 1},
     .key_use = {kKeyOw | kKeyInsert},
     .docs = {"Writes a string unless the key exists.", "1.0.0", "string", "O(1)"},
     .syntax = "key value",
     .handler = Setnx,
     .changes_nothing = IsKeyPresent},
    {.name = "setex",
     .opcode = Opcode::kSetex,
     .arity = 4,
     .route = Route::kWrite,
     .effect = Effect::kValue,
     .flags = kFlagWrite | kFlagDenyOom,
     .keys = {1, 1, 1},
     .key_use = {kKeyOw | kKeyUpdate},
     .docs = {"Writes a string with a TTL in seconds.", "2.0.0", "string", "O(1)"},
     .syntax = "key seconds value",
     .handler = Setex<true>,
     .check = CheckSetex<true>},
    {.name = "psetex",
     .opcode = Opcode::kPsetex,
     .arity = 4,
     .route = Route::kWrite,
     .effect = Effect::kValue,
     .flags = kFlagWrite | kFlagDenyOom,
     .keys = {1, 1, 1},
     .key_use = {kKeyOw | kKeyUpdate},
     .docs = {"Writes a string with a TTL in milliseconds.", "2.6.0", "string", "O(1)"},
     .syntax = "key milliseconds value",
     .handler = Setex<false>,
     .check = CheckSetex<false>},
    {.name = "getset",
     .opcode = Opcode::kGetset,
     .arity = 3,
     .route = Route::kWrite,
     .effect = Effect::kValue,
     .flags = kFlagWrite | kFlagDenyOom | kFlagFast,
     .keys = {1, 1, 1},
     .key_use = {kKeyRw | kKeyAccess | kKeyUpdate},
     .docs = {"Writes a string, and replies with the old one.", "1.0.0", "string", "O(1)"},
     .syntax = "key value",
     .handler = Getset},
    {.name = "getdel",
     .opcode = Opcode::kGetdel,
     .arity = 2,
     .route = Route::kWrite,
     .effect = Effect::kValue,
     .flags = kFlagWrite | kFlagFast,
     .keys = {1, 1, 1},
     .key_use = {kKeyRw | kKeyAccess | kKeyDelete},
     .docs = {"Reads a string and deletes its key.", "6.2.0", "string", "O(1)"},
     .syntax = "key",
     .handler = Getdel},
    {.name = "getex",
     .opcode = Opcode::kGetex,
     .arity = -2,
     .route = Route::kWrite,
     .effect = Effect::kDeadline,
     .flags = kFlagWrite | kFlagFast,
     .keys = {1, 1, 1},
     .key_use = {kKeyRw | kKeyAccess | kKeyUpdate},
     .docs =
         {"Reads a string, and can set or remove its TTL.", "6.2.0", "string",
          "O(log K), for K keys with a TTL. A string is copied when it gains or loses its TTL."},
     .syntax = "key [EX seconds | PX milliseconds | EXAT unix-time-seconds | PXAT "
               "unix-time-milliseconds | PERSIST]",
     .handler = Getex,
     .check = CheckGetex},
    {.name = "mget",
     .arity = -2,
     .route = Route::kRead,
     .flags = kFlagReadonly | kFlagFast,
     .keys = {1, -1, 1},
     .docs = {"Reads several strings, with nil for each key that is missing or of another type.",
              "1.0.0", "string", "O(1) per key."},
     .syntax = "key [key ...]",
     .tips = "request_policy:multi_shard",
     .handler = Mget,
     .merge = Merge::kByPosition},
    {.name = "mset",
     .opcode = Opcode::kMset,
     .arity = -3,
     .route = Route::kWrite,
     .effect = Effect::kAsItIs,
     .flags = kFlagWrite | kFlagDenyOom,
     .keys = {1, -1, 2},
     .key_use = {kKeyOw | kKeyUpdate},
     .docs = {"Writes several strings atomically.", "1.0.1", "string", "O(1) per key."},
     .syntax = "key value [key value ...]",
     .tips = "request_policy:multi_shard response_policy:all_succeeded",
     .handler = Mset,
     .check = CheckMset<false>,
     .merge = Merge::kOk},
    {.name = "msetnx",
     .opcode = Opcode::kMsetnx,
     .arity = -3,
     .route = Route::kWrite,
     .effect = Effect::kAsItIs,
     .flags = kFlagWrite | kFlagDenyOom | kFlagImportDivides,
     .keys = {1, -1, 2},
     .key_use = {kKeyOw | kKeyInsert},
     .docs = {"Writes several strings, or none if one of the keys exists.", "1.0.1", "string",
              "O(1) per key."},
     .syntax = "key value [key value ...]",
     .handler = Msetnx,
     .check = CheckMset<true>},
    {.name = "msetex",
     .opcode = Opcode::kMsetex,
     .arity = -4,
     .route = Route::kWrite,
     .effect = Effect::kValue,
     .flags = kFlagWrite | kFlagDenyOom,
     .key_use = {kKeyOw | kKeyUpdate},
     .movable_keys = {.count_at = 1, .step = 2},
     .docs = {"Writes several strings with one TTL, optionally only if all or none exist.", "8.4.0",
              "string", "O(1) per key."},
     .syntax = "numkeys key value [key value ...] [NX | XX] [EX seconds | PX milliseconds | "
               "EXAT unix-time-seconds | PXAT unix-time-milliseconds | KEEPTTL]",
     .tips = "request_policy:multi_shard response_policy:all_succeeded",
     .handler = Msetex,
     .check = CheckMsetex},
    {.name = "delifeq",
     .opcode = Opcode::kDelifeq,
     .arity = 3,
     .route = Route::kWrite,
     .effect = Effect::kValue,
     .flags = kFlagWrite | kFlagFast,
     .keys = {1, 1, 1},
     .key_use = {kKeyRm | kKeyAccess | kKeyDelete},
     .docs = {"Deletes a key if it holds exactly this string, as when releasing a lock.", "9.0.0",
              "string", "O(N), for a string of N bytes."},
     .syntax = "key value",
     .handler = Delifeq},
};
static_assert(ValidRows(kRows));

}  // namespace

std::span<const CommandRow> StringCommands() { return kRows; }

}  // namespace kvorum::store
