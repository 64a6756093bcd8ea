// SPDX-License-Identifier: Apache-2.0
#include "store/lua/lua_redis.h"

#include <algorithm>
#include <array>
#include <forward_list>
#include <string>
#include <utility>
#include <vector>

#include "resp/format.h"
#include "store/command/database_number.h"
#include "store/command/families.h"
#include "store/command/memory_usage.h"
#include "store/command/pubsub_replies.h"
#include "store/keyspace/script_cache.h"
#include "store/lua/lua_meter.h"
#include "store/lua/lua_region.h"
#include "store/lua/lua_replies.h"
#include "store/lua/script_intent.h"
#include "store/lua/server_calls.h"
#include "store/users/user.h"

namespace kvorum::store {

namespace {

constexpr std::string_view kErrNoArguments =
    "ERR Please specify at least one argument for this redis lib call";
constexpr std::string_view kErrArgumentTypes =
    "ERR Lua redis lib command arguments must be strings or integers";
constexpr std::string_view kErrArity = "ERR Wrong number of args calling Redis command from script";
constexpr std::string_view kErrReadOnly =
    "ERR Write commands are not allowed from read-only scripts.";
constexpr std::string_view kErrKeyUse =
    "ERR a script that may write cannot read a key's idle time or frequency, because they differ "
    "between nodes: read them with EVAL_RO or FCALL_RO";

// A metamethod of an error object runs after its script has ended.
void RequireScript(lua_State* lua) {
  if (ScriptRun::current == nullptr) RaiseError(lua, "ERR the script has ended");
}

// The arguments of a command. Strings are views into Lua, valid until Lua allocates again.
class Words {
 public:
  // Whole numbers have no exponent, because a command may want an integer.
  explicit Words(lua_State* lua) {
    const int count = lua_gettop(lua);
    argv_.reserve(static_cast<size_t>(count));
    for (int i = 1; i <= count; ++i) {
      const int type = lua_type(lua, i);
      if (type == LUA_TNUMBER) {
        char* const digits = numbers_.emplace_front().data();
        const lua_Number number = lua_tonumber(lua, i);
        const auto whole = static_cast<int64_t>(number > -0x1p53 && number < 0x1p53 ? number : 0);
        argv_.push_back(
            static_cast<lua_Number>(whole) == number
                ? resp::FormatInteger(whole, digits)
                : resp::FormatDouble(number, digits, ScriptRun::current->call.long_numbers()));
      } else if (type == LUA_TSTRING) {
        argv_.push_back(TextAt(lua, i));
      } else {
        argv_.clear();
        return;
      }
    }
  }

  // Empty: an argument is neither a string nor a number.
  [[nodiscard]] const std::vector<std::string_view>& argv() const { return argv_; }
  [[nodiscard]] size_t bytes() const {
    size_t bytes = 0;
    for (const std::string_view word : argv_) bytes += word.size();
    return bytes;
  }

 private:
  std::vector<std::string_view> argv_;
  std::forward_list<std::array<char, resp::kDoubleChars>> numbers_;
};

void Select(std::string_view number, resp::Reply& reply) {
  Options options({}, 0);
  const int64_t database = TakeDatabase(options, number);
  if (!DatabaseExists(database, kDatabases)) options.Fail(kErrDatabaseRange);
  if (!options.Finish(reply)) return;
  ScriptRun::current->database = static_cast<uint8_t>(database);
  reply.Ok();
}

// The commands of RunOwn, as far as the check of rights needs them.
constexpr CommandRow kOwnRows[] = {
    {.name = "time", .arity = 1, .flags = kFlagFast},
    {.name = "ping", .arity = -1, .flags = kFlagFast | kAclConnection},
    {.name = "echo", .arity = 2, .flags = kFlagFast | kAclConnection},
    {.name = "select",
     .arity = 2,
     .flags = kFlagFast | kAclConnection,
     .reach = Reach::kNamedDatabases},
    {.name = "publish",
     .arity = 3,
     .flags = kFlagFast | kFlagPubsub,
     .reach = Reach::kFirstChannel},
    {.name = "spublish",
     .arity = 3,
     .flags = kFlagFast | kFlagPubsub,
     .reach = Reach::kFirstChannel},
};

const CommandRow* KnownPubsubRow(Argv words) {
  return ScriptRun::current->call.feature_level() >= kOneServerLevel ? PubsubRowOf(words) : nullptr;
}

// The log's time has only milliseconds, but scripts draw lots with the last digits of TIME. A hash
// gives all replicas the same ones. It is a part of the log's format.
int64_t MicrosWithin(const Call& call, UnixMs ms) {
  if (call.feature_level() < kScriptMicrosLevel) return 0;
  uint64_t bits = static_cast<uint64_t>(ms) * 0x9E3779B97F4A7C15ULL;
  bits = (bits ^ (bits >> 32)) * 0xD6E8FEB86659FD93ULL;
  return static_cast<int64_t>((bits >> 32) % 1000);
}

// Commands without any state, which scripts may call all the same.
bool RunOwn(Argv words, resp::Reply& reply) {
  ScriptRun& run = *ScriptRun::current;
  const auto is = [&](std::string_view name, size_t count) {
    return resp::EqualsIgnoreCase(words[0], name) && words.size() == count;
  };
  if (is("time", 1)) {
    // Only the log can promise a later time to each call.
    const bool ascends = run.may_write && !run.call.accepts_stale();
    if (ascends) RequireLog(run);
    const UnixMs ms = ascends ? run.call.log_time() : run.call.display_now();
    const int64_t within = MicrosWithin(run.call, ms);
    const int64_t us = ascends ? run.call.NextTime(within) : ms * 1000 + within;
    reply.Array(2);
    reply.BulkInteger(us / 1'000'000);
    reply.BulkInteger(us % 1'000'000);
  } else if (is("ping", 1)) {
    reply.Simple("PONG");
  } else if (is("echo", 2) || is("ping", 2)) {
    reply.Bulk(words[1]);
  } else if (is("select", 2)) {
    Select(words[1], reply);
  } else if (is("publish", 3) || is("spublish", 3)) {
    // A read runs on one node, and only the subscribers of that node would get the message.
    if (!run.may_write) return reply.Error(kErrReadOnly), true;
    RequireLog(run);
    // Each node delivers the message when it has applied this entry. Below kOneServerLevel, the
    // state has no subscribers.
    const bool shard = is("spublish", 3);
    run.call.Publish(words[1], words[2], shard, run.call.DeclaredSlot());
    reply.Integer(static_cast<int64_t>(run.call.subscribers().Receivers(words[1], shard)));
    const uint64_t steps =
        shard ? 0 : run.call.WritableKeyspace().subscribers().PriceOfPatterns(words[1]);
    if (steps != 0) LuaMeter::Charge(steps);
  } else if (KnownPubsubRow(words) != nullptr) {
    LuaMeter::AddWork(ReplyToPubsub(run.call.subscribers(), words, reply));
  } else if (const CommandRow* const row = ServerCallRowOf(words, run.call.feature_level())) {
    if (!CheckArity(*row, words.size())) return reply.Error(kErrArity), true;
    constexpr uint64_t kNsPerServerCall = 1000;
    LuaMeter::AddWork(kNsPerServerCall);
    ReplyToServerCall(run.call, *row, words, reply);
  } else {
    return false;
  }
  return true;
}

// A script may store an error, so a command that an older node lacks must be just as unknown here.
// Scripts have always seen the rows up to kGroupsLevel.
const CommandRow* RowOf(const std::vector<std::string_view>& argv) {
  const FeatureLevel level = std::max(ScriptRun::current->call.feature_level(), kGroupsLevel);
  if (level >= kNewCommandsLevel && argv.size() > 1 && resp::EqualsIgnoreCase(argv[0], "memory") &&
      resp::EqualsIgnoreCase(argv[1], "usage")) {
    return &kMemoryUsageRow;
  }
  const CommandRow* row = StoreIndex().Find(argv[0]);
  if (row != nullptr && row->subcommand_count != 0)
    row = argv.size() < 2 ? nullptr : CommandIndex::FindSubcommand(*row, argv[1]);
  return row != nullptr && row->level <= level && !ScriptRun::current->call.IsOff(*row) ? row
                                                                                        : nullptr;
}

const CommandRow* RowForRights(const std::vector<std::string_view>& argv) {
  for (const CommandRow& row : kOwnRows) {
    if (resp::EqualsIgnoreCase(argv[0], row.name)) return &row;
  }
  if (const CommandRow* const row = ServerCallRowOf(argv, ScriptRun::current->call.feature_level()))
    return row;
  const CommandRow* const pubsub = KnownPubsubRow(argv);
  return pubsub != nullptr ? pubsub : RowOf(argv);
}

// A SET as older nodes judge it: they do not know that these options read the key.
std::vector<std::string_view> WithoutNewComparisons(std::vector<std::string_view> argv) {
  for (std::string_view& word : std::span(argv).subspan(3)) {
    for (const std::string_view option : {"ifne", "ifdeq", "ifdne"}) {
      if (resp::EqualsIgnoreCase(word, option)) word = "unknown";
    }
  }
  return argv;
}

std::optional<Denial> DenialOf(const std::vector<std::string_view>& argv) {
  const ScriptRun& run = *ScriptRun::current;
  if (run.call.user() == nullptr) return std::nullopt;
  const CommandRow* const row = RowForRights(argv);
  if (row == nullptr || !CheckArity(*row, argv.size())) return std::nullopt;
  if (row->opcode == Opcode::kSet && run.call.feature_level() < kNewCommandsLevel)
    return run.call.user()->Check(*row, WithoutNewComparisons(argv), run.database);
  return run.call.user()->Check(*row, argv, run.database);
}

// Runs a command of the store within the bounds of the entry, and adds its work to the meter.
void RunBounded(const CommandRow& row, Argv argv, resp::Reply& reply) {
  ScriptRun& run = *ScriptRun::current;
  Bounds& bounds = run.call.bounds();
  const uint64_t most_bytes = run.call.most_script_reply();
  const uint64_t before = run.call.data_bytes();
  const uint64_t lua_bytes = bounds.limits.lua_bytes;
  bounds.script_room = lua_bytes - std::min<uint64_t>(lua_bytes, LuaRegion::Get().live_bytes());
  bounds.charged = 0;
  reply.Limit(most_bytes);
  run.call.RunInner({&row, argv, run.database, true}, ++run.calls, reply);
  // The result must depend on the size alone, not on where the last element begins.
  if (reply.is_beyond_limit()) reply.Refuse();
  if (reply.EndLimit(row.route == Route::kWrite)) {
    run.call.Charge(most_bytes / 8);
    bounds.has_refused = true;
  }
  // The change in size covers removals, and commands that have no price of their own.
  const uint64_t after = run.call.data_bytes();
  LuaMeter::AddWork(bounds.charged + (after > before ? price::Copy(after - before)
                                                     : price::Bytes(before - after) / 4));
  // Commands that are never refused, such as RENAME or XCLAIM, can add data, too.
  run.out_of_memory = after > before && after > bounds.limits.hard && !row.Has(kFlagDenyOom);
}

// Each node has its own idle times and frequencies, so a script in the log would see 0.
bool MayWriteByKeyUse(ScriptRun& run, const CommandRow& row, Argv argv) {
  return row.Has(kFlagShowsKeyUse) && run.call.feature_level() >= kScriptKeyUseLevel &&
         run.may_write && run.call.FindIn(run.database, argv[row.keys.first]) != nullptr &&
         NamesWrite(run);
}

void RunCommandOf(const std::vector<std::string_view>& argv, resp::Reply& reply) {
  ScriptRun& run = *ScriptRun::current;
  const uint8_t database = run.database;
  if (const std::optional<Denial> denial = DenialOf(argv)) {
    run.call.NoteDenied(*denial, /*by_script=*/true);
    return reply.Error("ERR ACL failure in script: " + denial->Text(run.call.user()->name()));
  }
  constexpr std::string_view kErrUnknown = "ERR Unknown Redis command called from script";
  const int64_t disabled = run.call.setting(Setting::kDisabledCommands);
  if (disabled != 0 && !run.call.imports() && IsDisabled(disabled, argv[0]))
    return reply.Error(kErrUnknown);
  if (RunOwn(argv, reply)) return run.call.NoteInner({nullptr, argv, database, true});
  const CommandRow* const row = RowOf(argv);
  if (row == nullptr) return reply.Error(kErrUnknown);
  if (!CheckArity(*row, argv.size())) return reply.Error(kErrArity);
  if (row->Has(kFlagNoScript)) {
    return reply.Error("ERR This Redis command is not allowed from script");
  }
  if (row->route == Route::kWrite && !run.may_write) return reply.Error(kErrReadOnly);
  if (!run.may_grow && row->StopsAtMaxmemory(run.call.feature_level())) {
    run.call.bounds().has_refused = true;
    return reply.Error(kErrMaxmemory);
  }
  if (MayWriteByKeyUse(run, *row, argv)) return reply.Error(kErrKeyUse);
  if (bool* const needs_read = run.call.bounds().reads_long; needs_read != nullptr)
    *needs_read |= row->Has(kFlagShowsKeyUse) && !NamesWrite(run);
  if (row->route == Route::kWrite &&
      !(run.call.is_tried_as_read() && run.call.InnerChangesNothing(*row, argv, database)))
    RequireLog(run);
  run.has_written |= row->route == Route::kWrite;
  run.may_grow |= run.has_written;
  const uint64_t picks = run.call.context().random_key_counter;
  RunBounded(*row, argv, reply);
  if (run.call.context().random_key_counter != picks) BeforeDraw(run);
}

// pcall cannot catch this for long, and no further command runs meanwhile.
void StopIfOverLimit() {
  if (ScriptRun::current->out_of_memory) LuaMeter::Stop();
  LuaMeter::ChargeWork(0);
}

int Invoke(lua_State* lua, bool raise) {
  RequireScript(lua);
  StopIfOverLimit();
  std::string bytes;
  resp::Reply reply(&bytes, ScriptRun::current->protocol);
  if (lua_gettop(lua) == 0) {
    reply.Error(kErrNoArguments);
  } else if (const Words words(lua); words.argv().empty()) {
    reply.Error(kErrArgumentTypes);
  } else {
    lua_settop(lua, 0);  // thousands of arguments leave little room for the reply
    const bool was_stopped = LuaMeter::Exhausted();
    RunCommandOf(words.argv(), reply);
    const size_t size = words.bytes() + bytes.size();
    constexpr uint64_t kUnitsPerCall = 200;
    constexpr uint64_t kNsPerCall = 50;
    LuaMeter::AddWork(kNsPerCall + price::Lookups(words.argv().size()) + price::Bytes(size));
    if (!was_stopped) LuaMeter::CommandRan();
    LuaMeter::ChargeBudget(kUnitsPerCall + size / 16);
    StopIfOverLimit();
  }
  PushReply(lua, bytes);
  if (raise && bytes.starts_with('-')) return lua_error(lua);
  return 1;
}

int RedisCall(lua_State* lua) { return Invoke(lua, true); }
int RedisPcall(lua_State* lua) { return Invoke(lua, false); }

int ErrorReply(lua_State* lua) {
  if (lua_gettop(lua) != 1 || lua_type(lua, 1) != LUA_TSTRING) {
    return PushError(lua, "ERR wrong number or type of arguments");
  }
  std::string text(TextAt(lua, 1));
  if (text.starts_with('-')) text.erase(0, 1);
  if (text.find(' ') == std::string::npos) text = "ERR " + text;
  return PushError(lua, text);
}

int StatusReply(lua_State* lua) {
  if (lua_gettop(lua) != 1 || lua_type(lua, 1) != LUA_TSTRING) {
    return PushError(lua, "ERR wrong number or type of arguments");
  }
  lua_newtable(lua);
  lua_pushvalue(lua, 1);
  lua_setfield(lua, -2, "ok");
  return 1;
}

int Sha1hex(lua_State* lua) {
  if (lua_gettop(lua) != 1) return RaiseError(lua, "ERR wrong number of arguments");
  const std::string_view text = lua_isstring(lua, 1) != 0 ? TextAt(lua, 1) : std::string_view();
  LuaMeter::Charge(text.size() / 4);
  LuaMeter::ChargeWork(50 + text.size() / 8);
  PushText(lua, ScriptName(text));
  return 1;
}

int SetResp(lua_State* lua) {
  RequireScript(lua);
  if (lua_gettop(lua) != 1) return RaiseError(lua, "ERR redis.setresp() requires one argument.");
  const lua_Integer protocol = lua_tointeger(lua, 1);
  if (protocol != 2 && protocol != 3) return RaiseError(lua, "ERR RESP version must be 2 or 3.");
  ScriptRun::current->protocol = static_cast<resp::Protocol>(protocol);
  return 0;
}

// Every replica runs the script itself, so there are no effects that could be held back.
int SetRepl(lua_State* lua) {
  if (lua_gettop(lua) != 1) return RaiseError(lua, "ERR redis.set_repl() requires two arguments.");
  constexpr lua_Integer kAll = 3;
  const lua_Integer targets = lua_tointeger(lua, 1);
  if (targets >= 0 && targets <= kAll) return 0;
  return RaiseError(lua,
                    "ERR Invalid replication flags. Use REPL_AOF, REPL_REPLICA, REPL_ALL or "
                    "REPL_NONE.");
}

int AclCheckCommand(lua_State* lua) {
  RequireScript(lua);
  if (lua_gettop(lua) == 0) return RaiseError(lua, kErrNoArguments);
  const Words words(lua);
  const std::vector<std::string_view>& argv = words.argv();
  if (argv.empty()) return RaiseError(lua, kErrArgumentTypes);
  LuaMeter::ChargeWork(price::Lookups(argv.size()) + price::Bytes(words.bytes()));
  const bool knows_own = ScriptRun::current->call.feature_level() >= kUsersLevel;
  if ((knows_own ? RowForRights(argv) : RowOf(argv)) == nullptr) {
    return RaiseError(lua, "ERR Invalid command passed to redis.acl_check_cmd()");
  }
  lua_pushboolean(lua, DenialOf(argv) ? 0 : 1);
  return 1;
}

constexpr lua_Integer kLogLevels = 4;

// Writes nothing: all replicas run the script, and run it again when they replay their logs.
int Log(lua_State* lua) {
  if (lua_gettop(lua) < 2) {
    return RaiseError(lua, "ERR redis.log() requires two arguments or more.");
  }
  if (lua_isnumber(lua, 1) == 0) {
    return RaiseError(lua, "ERR First argument must be a number (log level).");
  }
  const lua_Integer level = lua_tointeger(lua, 1);
  return level >= 0 && level < kLogLevels ? 0 : RaiseError(lua, "ERR Invalid debug level.");
}

int ReplicateCommands(lua_State* lua) {
  lua_pushboolean(lua, 1);
  return 1;
}

// There is no debugger.
int Breakpoint(lua_State* lua) {
  lua_pushboolean(lua, 0);
  return 1;
}
int Debug(lua_State* /*lua*/) { return 0; }

void SetNumbers(lua_State* lua, std::initializer_list<std::pair<const char*, int>> numbers) {
  for (const auto& [name, number] : numbers) {
    lua_pushinteger(lua, number);
    lua_setfield(lua, -2, name);
  }
}

}  // namespace

int PushError(lua_State* lua, std::string_view text) {
  lua_newtable(lua);
  PushText(lua, text);
  lua_setfield(lua, -2, "err");
  return 1;
}

int RaiseError(lua_State* lua, std::string_view text) {
  PushError(lua, text);
  return lua_error(lua);
}

void AddConstants(lua_State* lua) {
  lua_pushcfunction(lua, Log);
  lua_setfield(lua, -2, "log");
  SetNumbers(lua, {{"LOG_DEBUG", 0},
                   {"LOG_VERBOSE", 1},
                   {"LOG_NOTICE", 2},
                   {"LOG_WARNING", 3},
                   {"REDIS_VERSION_NUM", HasNewerLibraries() ? 0x00070400 : 0x00070200}});
  PushText(lua, HasNewerLibraries() ? "7.4.0" : "7.2.0");
  lua_setfield(lua, -2, "REDIS_VERSION");
}

void OpenRedis(lua_State* lua) {
  constexpr luaL_Reg kFunctions[] = {{"call", RedisCall},
                                     {"pcall", RedisPcall},
                                     {"error_reply", ErrorReply},
                                     {"status_reply", StatusReply},
                                     {"sha1hex", Sha1hex},
                                     {"setresp", SetResp},
                                     {"set_repl", SetRepl},
                                     {"acl_check_cmd", AclCheckCommand},
                                     {"replicate_commands", ReplicateCommands},
                                     {"breakpoint", Breakpoint},
                                     {"debug", Debug},
                                     {nullptr, nullptr}};
  luaL_register(lua, "redis", kFunctions);
  AddConstants(lua);
  SetNumbers(
      lua,
      {{"REPL_NONE", 0}, {"REPL_AOF", 1}, {"REPL_SLAVE", 2}, {"REPL_REPLICA", 2}, {"REPL_ALL", 3}});
  lua_pop(lua, 1);
}

}  // namespace kvorum::store
