// SPDX-License-Identifier: Apache-2.0
//
// EVAL, EVALSHA and SCRIPT. A script that may write is a command of the log, and is remembered.
// EVAL_RO and EVALSHA_RO are reads.
#include <algorithm>
#include <array>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "resp/format.h"
#include "store/command/call.h"
#include "store/command/help.h"
#include "store/command/opcode.h"
#include "store/command/options.h"
#include "store/keyspace/script_cache.h"
#include "store/lua/lua_tables.h"
#include "store/lua/script.h"
#include "store/lua/shebang.h"

namespace kvorum::store {

namespace {

constexpr std::string_view kErrNoScript = "NOSCRIPT No matching script. Please use EVAL.";

bool ParseKeys(Argv argv, resp::Reply& reply, size_t& keys) {
  Options options(argv, argv.size());
  const int64_t count = options.ToInteger(argv[2]);
  if (count > static_cast<int64_t>(argv.size()) - 3) {
    options.Fail("ERR Number of keys can't be greater than number of args");
  }
  if (count < 0) options.Fail("ERR Number of keys can't be negative");
  keys = static_cast<size_t>(count);
  return options.Finish(reply);
}

// Reads the flags in "no-writes,allow-oom". False: the error was written.
bool ReadFlags(std::string_view names, resp::Reply& reply, uint8_t& flags) {
  while (!names.empty()) {
    const size_t comma = names.find(',');
    const std::string_view name = names.substr(0, comma);
    const auto* const known = std::find_if(std::begin(kScriptFlags), std::end(kScriptFlags),
                                           [&](const auto& flag) { return flag.name == name; });
    if (known == std::end(kScriptFlags)) {
      reply.Error("ERR Unexpected flag in script shebang: " + std::string(name));
      return false;
    }
    flags |= known->flag;
    if (comma == std::string_view::npos) break;
    names.remove_prefix(comma + 1);
    if (names.empty()) return reply.Error("ERR Unexpected flag in script shebang: "), false;
  }
  return true;
}

struct Parts {
  std::string_view code;         // behind the first line, if that begins with "#!"
  std::optional<uint8_t> flags;  // the flags of that line
};

// False: the error was written.
bool Take(std::string_view body, resp::Reply& reply, Parts& parts) {
  parts.code = body;
  if (!body.starts_with("#!")) return true;
  const std::optional<Shebang> shebang = ReadShebang(body);
  if (!shebang) return reply.Error("ERR Invalid script shebang"), false;
  const std::vector<std::string>& words = shebang->words;
  if (words.empty()) return reply.Error("ERR Invalid engine in script shebang"), false;
  if (words[0] != "#!lua") {
    return reply.Error("ERR Unexpected engine in script shebang: " + words[0]), false;
  }
  parts.code = shebang->code;
  parts.flags = 0;
  for (size_t i = 1; i < words.size(); ++i) {
    constexpr std::string_view kFlags = "flags=";
    if (!words[i].starts_with(kFlags)) {
      return reply.Error("ERR Unknown lua shebang option: " + words[i]), false;
    }
    const std::string_view names = std::string_view(words[i]).substr(kFlags.size());
    if (!ReadFlags(names, reply, *parts.flags)) return false;
  }
  return true;
}

void Run(Call& call, std::string_view body, std::string name, bool read_only) {
  size_t keys = 0;
  Parts parts;
  if (!ParseKeys(call.argv, call.reply, keys) || !Take(body, call.reply, parts)) return;
  RunScript(call, {.code = parts.code,
                   .name = std::move(name),
                   .keys = call.argv.subspan(3, keys),
                   .arguments = call.argv.subspan(3 + keys),
                   .flags = parts.flags,
                   .read_only = read_only});
}

// Whether the script compiles. False: the error was written.
bool Compiles(std::string_view body, const std::string& name, resp::Reply& reply) {
  Parts parts;
  return Take(body, reply, parts) && CompileScript(parts.code, name, reply);
}

bool CheckEval(Argv argv, FeatureLevel /*level*/, resp::Reply& error) {
  size_t keys = 0;
  if (!ParseKeys(argv, error, keys)) return false;
  if (argv[1].size() <= ScriptCache::kMaxScriptBytes) return true;
  error.Error("ERR the script is larger than 1 MiB");
  return false;
}

template <bool kMayWrite>
void Eval(Call& call) {
  if (!CheckEval(call.argv, call.feature_level(), call.reply)) return;
  std::string name = ScriptName(call.Arg(1));
  // A script is remembered even when it fails, but not when it does not compile.
  if (kMayWrite) {
    if (!Compiles(call.Arg(1), name, call.reply)) return;
    if (call.bounds().reads_long == nullptr && !call.accepts_stale() &&
        call.FindScript(name) == nullptr) {
      if (call.GivesUpAsRead()) return;
      call.WritableKeyspace().scripts().Add(name, call.Arg(1));
    }
  }
  Run(call, call.Arg(1), std::move(name), !kMayWrite);
}

template <bool kMayWrite>
void Evalsha(Call& call) {
  size_t keys = 0;
  if (!ParseKeys(call.argv, call.reply, keys)) return;
  const std::string* const known = call.FindScript(call.Arg(1));
  if (known == nullptr) return call.reply.Error(kErrNoScript);
  // Copy the script: it may flush the cache.
  const std::string body = *known;
  std::string name(call.Arg(1));
  std::ranges::transform(name, name.begin(), resp::ToLower);
  Run(call, body, std::move(name), !kMayWrite);
}

void Load(Call& call) {
  const std::string_view body = call.Arg(2);
  if (body.size() > ScriptCache::kMaxScriptBytes) {
    return call.reply.Error("ERR the script is larger than 1 MiB");
  }
  const std::string name = ScriptName(body);
  if (!Compiles(body, name, call.reply)) return;
  ScriptCache& scripts = call.WritableKeyspace().scripts();
  if (call.feature_level() >= kNewCommandsLevel && call.row().opcode == Opcode::kScriptLoad) {
    scripts.AddLoaded(name, body);
  } else if (scripts.Find(name) == nullptr) {
    scripts.Add(name, body);
  }
  call.reply.Bulk(name);
}

void ShowScript(Call& call) {
  const std::string* const body = call.FindScript(call.Arg(2));
  body == nullptr ? call.reply.Error("NOSCRIPT No matching script.") : call.reply.Bulk(*body);
}

void Exists(Call& call) {
  const Argv names = call.argv.subspan(2);
  call.reply.Array(names.size());
  for (const std::string_view name : names) {
    call.reply.Integer(call.FindScript(name) != nullptr ? 1 : 0);
  }
}

bool CheckFlush(Argv argv, FeatureLevel /*level*/, resp::Reply& error) {
  if (argv.size() == 2 || (argv.size() == 3 && (resp::EqualsIgnoreCase(argv[2], "async") ||
                                                resp::EqualsIgnoreCase(argv[2], "sync")))) {
    return true;
  }
  error.Error("ERR SCRIPT FLUSH only support SYNC|ASYNC option");
  return false;
}

void Flush(Call& call) {
  if (!CheckFlush(call.argv, call.feature_level(), call.reply)) return;
  call.WritableKeyspace().scripts().Clear();
  call.reply.Ok();
}

// While a script can be killed, its node answers this command itself.
void Kill(Call& call) { call.reply.Error("NOTBUSY No scripts in execution right now."); }
void Debug(Call& call) { call.reply.Error("ERR SCRIPT DEBUG is not supported"); }

constexpr uint32_t kFlagsWrite =
    kFlagWrite | kFlagNoScript | kFlagMovableKeys | kFlagNoMandatoryKeys | kFlagSkipMonitor;
constexpr uint32_t kFlagsRead =
    kFlagReadonly | kFlagNoScript | kFlagMovableKeys | kFlagNoMandatoryKeys | kFlagSkipMonitor;

constexpr CommandRow kSubcommands[] = {
    {.name = "script|load",
     .opcode = Opcode::kScriptLoad,
     .arity = 3,
     .route = Route::kWrite,
     .effect = Effect::kNone,
     .flags = kFlagWrite | kFlagDenyOom | kFlagDrains | kFlagNoScript | kAclNoData,
     .scope = Scope::kAllShards,
     .docs = {"Caches a Lua script on all nodes, and replies with its SHA-1 for EVALSHA.", "2.6.0",
              "scripting", "O(N), for N bytes of code."},
     .syntax = "script",
     .tips = "request_policy:all_nodes response_policy:all_succeeded",
     .handler = Load},
    {.name = "script|cache",
     .opcode = Opcode::kScriptCache,
     .level = kScriptCacheLevel,
     .arity = 3,
     .route = Route::kWrite,
     .effect = Effect::kNone,
     .flags = kFlagWrite | kFlagNoScript | kAclNoData,
     .scope = Scope::kAllShards,
     .docs = {"Caches a Lua script as EVAL does, without running it.", "7.2.0", "scripting",
              "O(N), for N bytes of code."},
     .syntax = "script",
     .handler = Load},
    {.name = "script|exists",
     .arity = -3,
     .route = Route::kRead,
     .flags = kFlagReadonly | kFlagNoScript | kAclNoData,
     .scope = Scope::kAllShards,
     .docs = {"Checks which SHA-1 digests belong to cached scripts.", "2.6.0", "scripting",
              "O(1) per argument."},
     .syntax = "sha1 [sha1 ...]",
     .tips = "request_policy:all_shards response_policy:agg_logical_and",
     .handler = Exists,
     .merge = Merge::kAllHave},
    {.name = "script|show",
     .level = kNewCommandsLevel,
     .arity = 3,
     .route = Route::kRead,
     .flags = kFlagReadonly | kFlagNoScript | kAclNoData,
     .scope = Scope::kAllShards,
     .docs = {"Shows the source of a cached script.", "8.0.0", "scripting",
              "O(N), for N bytes of code."},
     .syntax = "sha1",
     .handler = ShowScript},
    {.name = "script|flush",
     .opcode = Opcode::kScriptFlush,
     .arity = -2,
     .route = Route::kWrite,
     .effect = Effect::kNone,
     .flags = kFlagWrite | kFlagNoScript | kAclNoData | kFlagAudited,
     .scope = Scope::kAllShards,
     .docs = {"Empties the script cache on all nodes.", "2.6.0", "scripting",
              "O(N), for N scripts."},
     .syntax = "[ASYNC | SYNC]",
     .tips = "request_policy:all_nodes response_policy:all_succeeded",
     .handler = Flush,
     .check = CheckFlush},
    {.name = "script|kill",
     .arity = 2,
     .route = Route::kRead,
     .flags = kFlagReadonly | kFlagNoScript | kFlagAllowBusy | kFlagKillsScript | kAclNoData,
     .scope = Scope::kNode,
     .docs = {"Stops the read-only script that blocks this node.", "2.6.0", "scripting", "O(1)"},
     .tips = "request_policy:all_shards response_policy:one_succeeded",
     .handler = Kill},
    {.name = "script|debug",
     .arity = 3,
     .route = Route::kRead,
     .flags = kFlagReadonly | kFlagNoScript | kAclNoData | kFlagAsksForDebugger,
     .scope = Scope::kConnection,
     .docs = {"Always an error, because Kvorum has no Lua debugger.", "3.2.0", "scripting", "O(1)"},
     .syntax = "<YES | SYNC | NO>",
     .handler = Debug},
    {.name = "script|help",
     .arity = 2,
     .route = Route::kRead,
     .flags = kFlagReadonly | kFlagNoScript | kFlagLoading | kFlagStale | kAclNoData,
     .scope = Scope::kConnection,
     .docs = {"Lists the subcommands.", "5.0.0", "scripting", "O(1)"},
     .handler = StoreHelp},
};
static_assert(ValidRows(kSubcommands));

constexpr CommandRow kRows[] = {
    {.name = "eval",
     .opcode = Opcode::kEval,
     .arity = -3,
     .route = Route::kWrite,
     .effect = Effect::kNone,
     .flags = kFlagsWrite | kAclNoData,
     .key_use = {kKeyRw | kKeyAccess | kKeyUpdate},
     .movable_keys = {.count_at = 2},
     .docs = {"Runs a Lua script atomically, and caches it.", "2.6.0", "scripting",
              "That of the script."},
     .syntax = "script numkeys [key ...] [arg ...]",
     .handler = Eval<true>,
     .check = CheckEval,
     .reach = Reach::kKnownWhenRun,
     .script = ScriptBy::kText},
    {.name = "evalsha",
     .opcode = Opcode::kEvalsha,
     .arity = -3,
     .route = Route::kWrite,
     .effect = Effect::kNone,
     .flags = kFlagsWrite | kAclNoData,
     .key_use = {kKeyRw | kKeyAccess | kKeyUpdate},
     .movable_keys = {.count_at = 2},
     .docs = {"Runs a cached Lua script by its SHA-1.", "2.6.0", "scripting",
              "That of the script."},
     .syntax = "sha1 numkeys [key ...] [arg ...]",
     .handler = Evalsha<true>,
     .check = CheckEval,
     .reach = Reach::kKnownWhenRun,
     .script = ScriptBy::kSha1},
    {.name = "eval_ro",
     .arity = -3,
     .route = Route::kRead,
     .flags = kFlagsRead | kAclNoData,
     .movable_keys = {.count_at = 2},
     .docs = {"Read-only EVAL: the script cannot write.", "7.0.0", "scripting",
              "That of the script."},
     .syntax = "script numkeys [key ...] [arg ...]",
     .handler = Eval<false>,
     .check = CheckEval,
     .reach = Reach::kKnownWhenRun,
     .script = ScriptBy::kText},
    {.name = "evalsha_ro",
     .arity = -3,
     .route = Route::kRead,
     .flags = kFlagsRead | kAclNoData,
     .movable_keys = {.count_at = 2},
     .docs = {"Read-only EVALSHA: the script cannot write.", "7.0.0", "scripting",
              "That of the script."},
     .syntax = "sha1 numkeys [key ...] [arg ...]",
     .handler = Evalsha<false>,
     .check = CheckEval,
     .reach = Reach::kKnownWhenRun,
     .script = ScriptBy::kSha1},
    {.name = "script",
     .arity = -2,
     .route = Route::kRead,
     .docs = {"Manages the cache of Lua scripts.", "2.6.0", "scripting", "That of the subcommand."},
     .subcommand_rows = kSubcommands,
     .subcommand_count = std::size(kSubcommands)},
};
static_assert(ValidRows(kRows));

}  // namespace

bool DeclaresNoWrites(const Call& call) {
  if (call.row().opcode == Opcode::kFcall) {
    const FunctionLibraries::Found found = call.functions().Find(call.Arg(1));
    return found.library != nullptr && (found.function->flags & kScriptNoWrites) != 0;
  }
  std::string_view body = call.Arg(1);
  if (call.row().opcode == Opcode::kEvalsha) {
    const std::string* const known = call.FindScript(body);
    if (known == nullptr) return false;
    body = *known;
  }
  Parts parts;
  return Take(body, call.reply, parts) && (parts.flags.value_or(0) & kScriptNoWrites) != 0;
}

std::span<const CommandRow> ScriptCommands() { return kRows; }

}  // namespace kvorum::store
