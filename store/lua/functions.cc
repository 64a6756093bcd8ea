// SPDX-License-Identifier: Apache-2.0
//
// FCALL and FUNCTION. A change of the libraries is a command of the log. So is FCALL, even of a
// function that only reads: what a function does is known only where it runs. FCALL_RO is a read.
#include <algorithm>
#include <array>
#include <bit>
#include <string>
#include <utility>

#include "resp/format.h"
#include "store/command/call.h"
#include "store/command/families.h"
#include "store/command/help.h"
#include "store/command/options.h"
#include "store/keyspace/function_libraries.h"
#include "store/keyspace/glob.h"
#include "store/lua/lua_interpreter.h"
#include "store/lua/lua_libraries.h"
#include "store/lua/lua_meter.h"
#include "store/lua/lua_tables.h"
#include "store/lua/script.h"
#include "store/lua/shebang.h"
#include "store/lua/stamped_functions.h"
#include "store/rdb/rdb.h"

namespace kvorum::store {

namespace {

// ---- calls -------------------------------------------------------------------------------------

// The keys of "fcall function numkeys key ... argument ...".
bool CountKeys(Argv argv, resp::Reply& reply, size_t& keys) {
  const std::optional<int64_t> count = resp::ParseInteger(argv[2]);
  if (!count) {
    reply.Error("ERR Bad number of keys provided");
  } else if (*count > static_cast<int64_t>(argv.size()) - 3) {
    reply.Error("ERR Number of keys can't be greater than number of args");
  } else if (*count < 0) {
    reply.Error("ERR Number of keys can't be negative");
  } else {
    keys = static_cast<size_t>(*count);
    return true;
  }
  return false;
}

template <bool kMayWrite>
void Fcall(Call& call) {
  const FunctionLibraries::Found found = call.functions().Find(call.Arg(1));
  if (found.library == nullptr) return call.reply.Error("ERR Function not found");
  size_t keys = 0;
  if (!CountKeys(call.argv, call.reply, keys)) return;
  RunFunction(call, {.library = *found.library,
                     .function = *found.function,
                     .keys = call.argv.subspan(3, keys),
                     .arguments = call.argv.subspan(3 + keys),
                     .read_only = !kMayWrite});
}

// ---- changes of libraries ----------------------------------------------------------------------

// Reads the name in the first line. False: the error was written.
bool ReadName(const std::vector<std::string>& words, resp::Reply& reply, std::string& name) {
  bool named = false;
  for (size_t i = 1; i < words.size(); ++i) {
    constexpr std::string_view kName = "name=";
    const std::string_view word = words[i];
    if (!resp::EqualsIgnoreCase(word.substr(0, kName.size()), kName)) {
      reply.Error("ERR Invalid metadata value given: " + words[i]);
      return false;
    }
    if (named) {
      reply.Error("ERR Invalid metadata value, name argument was given multiple times");
      return false;
    }
    name = word.substr(kName.size());
    named = true;
  }
  if (!named) reply.Error("ERR Library name was not given");
  return named;
}

// "#!lua name=mylib" and what follows. False: the error was written.
bool ReadLibrary(std::string_view text, resp::Reply& reply, FunctionLibrary& library) {
  if (!text.starts_with("#!")) return reply.Error("ERR Missing library metadata"), false;
  const std::optional<Shebang> shebang = ReadShebang(text);
  if (!shebang || shebang->words.empty()) {
    return reply.Error("ERR Invalid library metadata"), false;
  }
  if (!ReadName(shebang->words, reply, library.name)) return false;
  if (!IsFunctionName(library.name)) return reply.Error(kErrFunctionName), false;
  const std::string engine = shebang->words[0].substr(2);
  if (!resp::EqualsIgnoreCase(engine, "lua")) {
    return reply.Error("ERR Engine '" + engine + "' not found"), false;
  }
  if (text.size() > FunctionLibraries::kMaxLibraryBytes) {
    return reply.Error("ERR the library is larger than 1 MiB"), false;
  }
  library.text = text;
  return true;
}

// Cluster clients send FUNCTION to each shard themselves, and would get "already exists" if it
// spread. So only the forms for all shards and the steps of transactions get a stamp.
void Install(Call& call, FunctionLibraries libraries, bool replaces_all) {
  Keyspace& keyspace = call.WritableKeyspace();
  const std::optional<Stamp> stamp = keyspace.NextStamp(SharedKind::kFunctions);
  if (stamp && (call.is_inner() || call.row().level >= kStampsLevel)) {
    StampedItems& items = keyspace.shared_changes().of(SharedKind::kFunctions);
    if (replaces_all) items.Clear(*stamp);
    StampLibraries(replaces_all ? FunctionLibraries() : call.functions(), libraries, *stamp, items);
  }
  keyspace.functions() = std::move(libraries);
}

// Each shard reads a running server at its own pace, and also merges what the others have read. So
// a shard's libraries can be ahead of the source's command, or behind it. The command must win.
bool Overrules(Call& call) {
  return call.imports() && call.WritableKeyspace().import().from_server() &&
         call.feature_level() >= kImportedFunctionsLevel;
}

// Removes the libraries that have the name of `library`, or of one of its functions.
void RemoveRivals(Call& call, const FunctionLibrary& library, FunctionLibraries& libraries) {
  const auto remove = [&](const std::string& name) {
    if (libraries.Remove(name)) call.Replicate({"FUNCTION", "DELETE", name});
  };
  remove(library.name);
  for (const LibraryFunction& function : library.functions) {
    if (const auto rival = libraries.Find(function.name).library) remove(rival->name);
  }
}

// Returns an empty string, or the error.
std::string RunAndOverrule(Call& call, FunctionLibraries& libraries, FunctionLibrary library) {
  if (std::string error = LuaInterpreter::Get().RunLibrary(library); !error.empty()) return error;
  RemoveRivals(call, library, libraries);
  return libraries.Add(std::move(library), false);
}

// Returns an empty string, or the error.
std::string RunAndAdd(FunctionLibraries& libraries, FunctionLibrary library, bool replace) {
  if (!replace && libraries.all().contains(library.name)) {
    return libraries.Add(std::move(library), false);  // returns the error
  }
  std::string error = LuaInterpreter::Get().RunLibrary(library);
  return error.empty() ? libraries.Add(std::move(library), replace) : error;
}

bool ParseLoad(Argv argv, resp::Reply& reply, bool& replace, FunctionLibrary& library) {
  for (const std::string_view option : argv.subspan(2, argv.size() - 3)) {
    if (!resp::EqualsIgnoreCase(option, "replace")) {
      return reply.Error("ERR Unknown option given: " + std::string(option)), false;
    }
    replace = true;
  }
  return ReadLibrary(argv.back(), reply, library);
}

bool CheckLoad(Argv argv, FeatureLevel level, resp::Reply& error) {
  SetLuaLevel(level);
  bool replace = false;
  FunctionLibrary library;
  return ParseLoad(argv, error, replace, library);
}

void Load(Call& call) {
  bool replace = false;
  FunctionLibrary library;
  SetLuaLevel(call.feature_level());
  if (!ParseLoad(call.argv, call.reply, replace, library)) return;
  const std::string name = library.name;
  LuaMeter::Begin();
  const LuaMeter::WorkLimit work(call.bounds().limits.work);
  FunctionLibraries libraries = call.functions();
  const std::string error = Overrules(call) ? RunAndOverrule(call, libraries, std::move(library))
                                            : RunAndAdd(libraries, std::move(library), replace);
  if (!error.empty()) return call.reply.Error(error);
  Install(call, std::move(libraries), /*replaces_all=*/false);
  call.ReplicateRequest();
  call.reply.Bulk(name);
}

void Delete(Call& call) {
  FunctionLibraries libraries = call.functions();
  if (!libraries.Remove(call.Arg(2)))
    return Overrules(call) ? call.reply.Ok() : call.reply.Error("ERR Library not found");
  Install(call, std::move(libraries), /*replaces_all=*/false);
  call.ReplicateRequest();
  call.reply.Ok();
}

bool CheckFlush(Argv argv, FeatureLevel /*level*/, resp::Reply& error) {
  if (argv.size() > 3) return ReplyWrongSubcommand(argv, error), false;
  if (argv.size() == 2 || resp::EqualsIgnoreCase(argv[2], "async") ||
      resp::EqualsIgnoreCase(argv[2], "sync")) {
    return true;
  }
  error.Error("ERR FUNCTION FLUSH only supports SYNC|ASYNC option");
  return false;
}

void Flush(Call& call) {
  if (!CheckFlush(call.argv, call.feature_level(), call.reply)) return;
  Install(call, {}, /*replaces_all=*/true);
  call.ReplicateRequest();
  call.reply.Ok();
}

void Dump(Call& call) {
  std::string out;
  for (const auto& [name, library] : call.functions().all()) {
    PutU8(out, kRdbFunction);
    PutRdbString(out, library->text);
  }
  PutRdbFooter(out, kRdbVersion);
  call.reply.Bulk(out);
}

enum class Policy : uint8_t { kAppend, kReplace, kFlush };

// `bytes`: without the footer.
bool ParseRestore(Argv argv, FeatureLevel level, resp::Reply& reply, Policy& policy,
                  std::string_view& bytes) {
  if (argv.size() > 4) return ReplyWrongSubcommand(argv, reply), false;
  if (argv.size() == 4) {
    if (resp::EqualsIgnoreCase(argv[3], "replace")) {
      policy = Policy::kReplace;
    } else if (resp::EqualsIgnoreCase(argv[3], "flush")) {
      policy = Policy::kFlush;
    } else if (!resp::EqualsIgnoreCase(argv[3], "append")) {
      reply.Error(
          "ERR Wrong restore policy given, value should be either FLUSH, APPEND or REPLACE.");
      return false;
    }
  }
  const std::optional<RdbPayload> payload = WithoutRdbFooter(argv[2], level);
  if (!payload) return reply.Error(kErrRdbFooter), false;
  bytes = payload->bytes;
  return true;
}

bool CheckRestore(Argv argv, FeatureLevel level, resp::Reply& error) {
  Policy policy = Policy::kAppend;
  std::string_view bytes;
  return ParseRestore(argv, level, error, policy, bytes);
}

// The libraries of a dump. False: the error was written.
bool ReadDump(Call& call, std::string_view bytes, FunctionLibraries& libraries) {
  resp::Reply& reply = call.reply;
  RdbReader reader(bytes);
  reader.LimitExpansion(call.most_scratch());
  while (reader.raw().remaining() > 0) {
    if (reader.raw().U8() != kRdbFunction) {
      return reply.Error("ERR given type is not a function"), false;
    }
    std::string room;
    const std::string_view text = reader.String(room);
    if (!call.ReserveScratch(reader.expanded())) return false;
    if (!reader.ok()) return reply.Error("ERR Failed loading library payload"), false;
    FunctionLibrary library;
    if (!ReadLibrary(text, reply, library)) return false;
    const std::string error = RunAndAdd(libraries, std::move(library), false);
    if (!error.empty()) return reply.Error(error), false;
  }
  return true;
}

// Returns an empty string, or the error. After an error `libraries` is of no use.
std::string Join(FunctionLibraries& libraries, const FunctionLibraries& others, bool replace) {
  for (const auto& [name, library] : others.all()) {
    if (libraries.Remove(name) && !replace) return "ERR Library " + name + " already exists";
  }
  for (const auto& [name, library] : others.all()) {
    if (std::string error = libraries.Add(*library, false); !error.empty()) return error;
  }
  return {};
}

// Loads all libraries of the dump, or none.
void Restore(Call& call) {
  Policy policy = Policy::kAppend;
  std::string_view bytes;
  if (!ParseRestore(call.argv, call.feature_level(), call.reply, policy, bytes)) return;
  FunctionLibraries restored;
  LuaMeter::Begin();
  const LuaMeter::WorkLimit work(call.bounds().limits.work);
  SetLuaLevel(call.feature_level());
  if (!ReadDump(call, bytes, restored)) return;
  FunctionLibraries libraries;
  if (policy != Policy::kFlush) libraries = call.functions();
  if (Overrules(call)) {
    for (const auto& [name, library] : restored.all()) RemoveRivals(call, *library, libraries);
  }
  const std::string error = Join(libraries, restored, policy == Policy::kReplace);
  if (!error.empty()) return call.reply.Error(error);
  Install(call, std::move(libraries), policy == Policy::kFlush);
  // A replica may be too old for the dump's version.
  call.Replicate({"FUNCTION", "FLUSH"});
  for (const auto& [name, library] : call.functions().all())
    call.Replicate({"FUNCTION", "LOAD", library->text});
  call.reply.Ok();
}

// ---- information --------------------------------------------------------------------------------

void ReplyWithFunction(const LibraryFunction& function, resp::Reply& reply) {
  reply.Map(3);
  reply.Bulk("name");
  reply.Bulk(function.name);
  reply.Bulk("description");
  function.description ? reply.Bulk(*function.description) : reply.Null();
  reply.Bulk("flags");
  reply.Set(static_cast<size_t>(std::popcount(function.flags)));
  for (const auto& [flag, name] : kScriptFlags) {
    if ((function.flags & flag) != 0) reply.Simple(name);
  }
}

void ReplyWithLibrary(const FunctionLibrary& library, bool with_code, resp::Reply& reply) {
  reply.Map(with_code ? 4 : 3);
  reply.Bulk("library_name");
  reply.Bulk(library.name);
  reply.Bulk("engine");
  reply.Bulk("LUA");
  reply.Bulk("functions");
  reply.Array(library.functions.size());
  for (const LibraryFunction& function : library.functions) ReplyWithFunction(function, reply);
  if (!with_code) return;
  reply.Bulk("library_code");
  reply.Bulk(library.text);
}

void List(Call& call) {
  std::optional<std::string_view> pattern;
  bool with_code = false;
  Options options(call.argv, 2);
  while (options.Next()) {
    if (!with_code && options.Is("withcode")) {
      with_code = true;
    } else if (!pattern && options.Is("libraryname")) {
      if (!options.HasMore()) {
        return call.reply.Error("ERR library name argument was not given");
      }
      pattern = options.Argument();
    } else {
      return call.reply.Error("ERR Unknown argument " + std::string(options.word()));
    }
  }
  const Glob glob(pattern.value_or("*"));
  std::vector<const FunctionLibrary*> chosen;
  for (const auto& [name, library] : call.functions().all()) {
    if (glob.Matches(name)) chosen.push_back(library.get());
  }
  call.reply.Array(chosen.size());
  for (const FunctionLibrary* library : chosen) ReplyWithLibrary(*library, with_code, call.reply);
}

// While a function can be killed, its node answers these two commands itself.
void Stats(Call& call) {
  call.reply.Map(2);
  call.reply.Bulk("running_script");
  call.reply.Null();
  call.reply.Bulk("engines");
  ReplyWithEngines(call.functions(), call.reply);
}

void Kill(Call& call) { call.reply.Error("NOTBUSY No scripts in execution right now."); }

constexpr uint64_t kFlagsChange = kFlagWrite | kFlagNoScript | kFlagAudited;
constexpr std::string_view kAllShards = "request_policy:all_shards response_policy:all_succeeded";

constexpr CommandRow kSubcommands[] = {
    {.name = "function|load",
     .opcode = Opcode::kFunctionLoad,
     .arity = -3,
     .route = Route::kWrite,
     .effect = Effect::kOwn,
     .flags = kFlagsChange | kFlagDenyOom,
     .scope = Scope::kAllShards,
     .docs = {"Stores a Lua library on all nodes and registers its functions.", "7.0.0",
              "scripting", "O(N), for N bytes of code."},
     .syntax = "[REPLACE] function-code",
     .tips = kAllShards,
     .handler = Load,
     .check = CheckLoad},
    {.name = "function|delete",
     .opcode = Opcode::kFunctionDelete,
     .arity = 3,
     .route = Route::kWrite,
     .effect = Effect::kOwn,
     .flags = kFlagsChange,
     .scope = Scope::kAllShards,
     .docs = {"Deletes a library with all its functions.", "7.0.0", "scripting",
              "O(N), for N functions."},
     .syntax = "library-name",
     .tips = kAllShards,
     .handler = Delete},
    {.name = "function|flush",
     .opcode = Opcode::kFunctionFlush,
     .arity = -2,
     .route = Route::kWrite,
     .effect = Effect::kOwn,
     .flags = kFlagsChange,
     .scope = Scope::kAllShards,
     .docs = {"Deletes every library.", "7.0.0", "scripting", "O(N), for N functions."},
     .syntax = "[ASYNC | SYNC]",
     .tips = kAllShards,
     .handler = Flush,
     .check = CheckFlush},
    {.name = "function|dump",
     .arity = 2,
     .route = Route::kRead,
     .flags = kFlagNoScript,
     .scope = Scope::kAllShards,
     .docs = {"Serializes all libraries, for FUNCTION RESTORE.", "7.0.0", "scripting",
              "O(N), for N bytes of code."},
     .handler = Dump},
    {.name = "function|restore",
     .opcode = Opcode::kFunctionRestore,
     .arity = -3,
     .route = Route::kWrite,
     .effect = Effect::kOwn,
     .flags = kFlagsChange | kFlagDenyOom,
     .scope = Scope::kAllShards,
     .docs =
         {"Loads the libraries from FUNCTION DUMP. By default a name conflict restores nothing.",
          "7.0.0", "scripting", "O(N), for N bytes of code."},
     .syntax = "serialized-value [FLUSH | APPEND | REPLACE]",
     .tips = kAllShards,
     .handler = Restore,
     .check = CheckRestore},
    {.name = "function|list",
     .arity = -2,
     .route = Route::kRead,
     .flags = kFlagNoScript,
     .scope = Scope::kAllShards,
     .docs = {"Describes the libraries and their functions, optionally with their code.", "7.0.0",
              "scripting", "O(N), for N functions."},
     .syntax = "[LIBRARYNAME library-name-pattern] [WITHCODE]",
     .tips = "nondeterministic_output_order",
     .handler = List},
    {.name = "function|stats",
     .arity = 2,
     .route = Route::kRead,
     .flags = kFlagNoScript | kFlagAllowBusy,
     .scope = Scope::kNode,
     .docs = {"Counts libraries and functions, and shows one that can be killed.", "7.0.0",
              "scripting", "O(1)"},
     .tips = "nondeterministic_output request_policy:all_shards response_policy:special",
     .handler = Stats},
    {.name = "function|kill",
     .arity = 2,
     .route = Route::kRead,
     .flags = kFlagNoScript | kFlagAllowBusy | kFlagKillsScript,
     .scope = Scope::kNode,
     .docs = {"Stops the read-only function that blocks this node.", "7.0.0", "scripting", "O(1)"},
     .tips = "request_policy:all_shards response_policy:one_succeeded",
     .handler = Kill},
    {.name = "function|help",
     .arity = 2,
     .route = Route::kRead,
     .flags = kFlagNoScript | kFlagLoading | kFlagStale,
     .scope = Scope::kConnection,
     .docs = {"Lists the subcommands.", "7.0.0", "scripting", "O(1)"},
     .handler = StoreHelp},
};
static_assert(ValidRows(kSubcommands));

consteval CommandRow ForAllShards(Opcode local, Opcode shared) {
  CommandRow row = *std::ranges::find(kSubcommands, local, &CommandRow::opcode);
  row.opcode = shared;
  row.level = kStampsLevel;
  return row;
}

constexpr CommandRow kSharedRows[] = {
    ForAllShards(Opcode::kFunctionLoad, Opcode::kSharedFunctionLoad),
    ForAllShards(Opcode::kFunctionDelete, Opcode::kSharedFunctionDelete),
    ForAllShards(Opcode::kFunctionFlush, Opcode::kSharedFunctionFlush),
    ForAllShards(Opcode::kFunctionRestore, Opcode::kSharedFunctionRestore),
};
static_assert(ValidRows(kSharedRows));

constexpr std::string_view kSyntax = "function numkeys [key ...] [arg ...]";

constexpr CommandRow kRows[] = {
    {.name = "fcall",
     .opcode = Opcode::kFcall,
     .arity = -3,
     .route = Route::kWrite,
     .effect = Effect::kNone,
     .flags = kFlagWrite | kFlagNoScript | kFlagStale | kFlagSkipMonitor | kFlagNoMandatoryKeys |
              kAclNoData,
     .key_use = {kKeyRw | kKeyAccess | kKeyUpdate},
     .movable_keys = {.count_at = 2},
     .docs = {"Runs a function of a library atomically.", "7.0.0", "scripting",
              "That of the function."},
     .syntax = kSyntax,
     .handler = Fcall<true>,
     .reach = Reach::kKnownWhenRun,
     .script = ScriptBy::kFunctionName},
    {.name = "fcall_ro",
     .arity = -3,
     .route = Route::kRead,
     .flags = kFlagReadonly | kFlagNoScript | kFlagStale | kFlagSkipMonitor | kFlagNoMandatoryKeys |
              kAclNoData,
     .movable_keys = {.count_at = 2},
     .docs = {"Runs a function that has the flag no-writes, as a read.", "7.0.0", "scripting",
              "That of the function."},
     .syntax = kSyntax,
     .handler = Fcall<false>,
     .reach = Reach::kKnownWhenRun,
     .script = ScriptBy::kFunctionName},
    {.name = "function",
     .arity = -2,
     .route = Route::kRead,
     .docs = {"Manages libraries of Lua functions.", "7.0.0", "scripting",
              "That of the subcommand."},
     .subcommand_rows = kSubcommands,
     .subcommand_count = std::size(kSubcommands)},
};
static_assert(ValidRows(kRows));

}  // namespace

void ReplyWithEngines(const FunctionLibraries& functions, resp::Reply& reply) {
  reply.Map(1);
  reply.Bulk("LUA");
  reply.Map(2);
  reply.Bulk("libraries_count");
  reply.Integer(static_cast<int64_t>(functions.all().size()));
  reply.Bulk("functions_count");
  reply.Integer(static_cast<int64_t>(functions.function_count()));
}

std::span<const CommandRow> FunctionCommands() { return kRows; }

std::span<const CommandRow> SharedFunctionCommands() { return kSharedRows; }

bool CompileLibrary(Call& call, std::string_view text, FunctionLibrary& library) {
  SetLuaLevel(call.feature_level());
  LuaMeter::Begin();
  const LuaMeter::WorkLimit work(call.bounds().limits.work);
  resp::Reply ignored = resp::Reply::Discard();
  return ReadLibrary(text, ignored, library) && LuaInterpreter::Get().RunLibrary(library).empty();
}

}  // namespace kvorum::store
