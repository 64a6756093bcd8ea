// SPDX-License-Identifier: Apache-2.0
#include "store/lua/script.h"

#include <xxhash.h>
#include <algorithm>

#include "base/check.h"
#include "resp/format.h"
#include "store/lua/lua_interpreter.h"
#include "store/lua/lua_meter.h"
#include "store/lua/lua_redis.h"
#include "store/lua/lua_replies.h"
#include "store/lua/script_limits.h"
#include "store/lua/shebang.h"

namespace kvorum::store {

namespace {

constexpr std::string_view kFunctionChunk = "user_function";

// The light userdata on the stack of a Start function points to this.
template <class What>
struct Starting {
  const What& what;
  Call& call;
  std::optional<size_t> result_at{};  // where the result begins in the reply
};

uint64_t ScriptId(std::string_view name) { return XXH3_64bits(name.data(), name.size()); }

void PushList(lua_State* lua, Argv texts) {
  lua_createtable(lua, static_cast<int>(texts.size()), 0);
  for (size_t i = 0; i < texts.size(); ++i) {
    PushText(lua, texts[i]);
    lua_rawseti(lua, -2, static_cast<int>(i + 1));
  }
}

void SetGlobal(lua_State* lua, const char* name, Argv texts) {
  lua_pushstring(lua, name);
  PushList(lua, texts);
  lua_rawset(lua, LUA_GLOBALSINDEX);
}

// The result on top may have what the script has removed, or what a later step of its transaction
// removes. After a write it is too late for a refusal. False: the error was written.
bool ReserveResult(lua_State* lua, const ScriptRun& run) {
  Call& call = run.call;
  Bounds& bounds = call.bounds();
  if (!bounds.owed.exists() || !(run.has_written || call.OwesReply())) return true;
  const uint64_t most = run.has_written ? bounds.limits.lua_bytes : bounds.owed.left();
  const uint64_t bytes = ReplyBytesOfTop(lua, most);
  if (bytes <= most) {
    bounds.owed.AddResult(run.id, bytes);
    call.reply.Guarantee(bytes);
    return true;
  }
  bounds.has_refused = true;
  if (run.has_written) return true;
  call.stats().replies_too_large.Add();
  call.reply.Error(resp::kErrReplyTooLarge);
  return false;
}

template <class What>
void TakeResult(lua_State* lua, Starting<What>& starting) {
  resp::Reply& reply = starting.call.reply;
  const LuaMeter::WorkLimit unmetered(kNoLimit);  // only the client's node writes the result
  if (!ReserveResult(lua, *ScriptRun::current) || !reply.wanted()) return;
  starting.result_at = reply.size();
  ReplyWithTop(lua, reply);
}

// The stack has the compiled script and a pointer to Starting. This runs protected, because memory
// may run out.
int StartScript(lua_State* lua) {
  auto& starting = *static_cast<Starting<Script>*>(lua_touserdata(lua, 2));
  SetGlobal(lua, "KEYS", starting.what.keys);
  SetGlobal(lua, "ARGV", starting.what.arguments);
  SeedRandom(lua, starting.call.ArbitraryNumber());
  lua_settop(lua, 1);
  lua_call(lua, 0, 1);
  TakeResult(lua, starting);
  return 0;
}

// The same for a function. The stack has the table of its library's functions.
int StartFunction(lua_State* lua) {
  auto& starting = *static_cast<Starting<FunctionCall>*>(lua_touserdata(lua, 2));
  SeedRandom(lua, starting.call.ArbitraryNumber());
  std::string name = starting.what.function.name;
  std::transform(name.begin(), name.end(), name.begin(), resp::ToLower);
  PushText(lua, name);
  lua_rawget(lua, 1);
  PushList(lua, starting.what.keys);
  PushList(lua, starting.what.arguments);
  lua_call(lua, 2, 1);
  TakeResult(lua, starting);
  return 0;
}

// The error object on top of the stack may have metamethods, and they may fail.
std::string ErrorOf(lua_State* lua, const ScriptRun& run, std::string_view name,
                    std::string_view chunk) {
  std::string text = "ERR not enough memory";
  lua_Integer line = 0;
  if (!LuaMeter::Exhausted() && lua_type(lua, -1) == LUA_TTABLE) {
    text = "ERR unknown error";
    LuaInterpreter::Get().Protect([&] {
      lua_getfield(lua, -1, "line");
      line = lua_tointeger(lua, -1);
      lua_getfield(lua, -2, "err");
      if (const char* const why = lua_tostring(lua, -1)) text = why;
    });
    if (text.starts_with('-')) text.erase(0, 1);
  }
  if (run.is_killed) {
    text = chunk == kFunctionChunk ? "ERR Script killed by user with FUNCTION KILL..."
                                   : "ERR Script killed by user with SCRIPT KILL...";
  } else if (run.out_of_memory) {
    text = std::string(kErrMaxmemoryHard) + ". The script was stopped. What it wrote before stays";
  } else if (LuaMeter::Exhausted()) {
    text = "ERR the script took too long and was stopped. What it wrote before stays";
  }
  text.append(" script: ").append(name).append(", on @").append(chunk).append(":");
  return text + std::to_string(line) + ".";
}

// Sets what the flags of a script or function allow now. False: it must not start, and the error
// was written.
bool Permit(Call& call, std::optional<uint8_t> flags, bool read_only, ScriptRun& run) {
  const uint8_t bits = flags.value_or(0);
  run.may_write = !read_only && (bits & kScriptNoWrites) == 0;
  run.may_grow = (bits & kScriptAllowOom) != 0 || !call.short_of_memory();
  if (!flags.has_value() || (bits & kScriptNoWrites) != 0) return true;
  if (read_only) {
    call.reply.Error("ERR Can not execute a script with write flag using *_ro command.");
  } else if (!run.may_grow) {
    call.bounds().has_refused = true;
    call.reply.Error(
        "OOM allow-oom flag is not set on the script, can not run it when used memory > "
        "'maxmemory'");
  }
  return !read_only && run.may_grow;
}

// A client that times out sends its script again, and all its tries may share an entry. Each of
// them would hold up the shard until the limit. False: the error was written.
bool MayStart(const ScriptRun& run, std::string_view name) {
  Bounds& bounds = run.call.bounds();
  const bool was_stopped = std::ranges::count(bounds.stopped_scripts, name) > 0;
  if (!was_stopped && bounds.owed.MayStart(run.id)) return true;
  bounds.has_refused = true;
  run.call.reply.Error(was_stopped
                           ? "ERR the script was not started, because it has just taken too long"
                           : kErrOwedReply);
  return false;
}

void NoteWork(const ScriptRun& run, std::string_view name) {
  MachineStats& stats = run.call.stats();
  const auto worked = static_cast<int64_t>(LuaMeter::worked());
  if (worked > stats.script_work_peak_ns.Get()) stats.script_work_peak_ns.Set(worked);
  if (run.out_of_memory) stats.refused_for_memory.Add();
  if (!LuaMeter::Exhausted() || run.out_of_memory || run.needs_log || run.is_killed) return;
  stats.scripts_stopped.Add();
  if (HasEffortLimit(run)) run.call.bounds().stopped_scripts.emplace_back(name);
}

// The stack has the error handler, and what `start` needs.
template <class What>
void Run(ScriptRun& run, const What& what, lua_CFunction start, std::string_view name,
         std::string_view chunk) {
  KV_CHECK(ScriptRun::current == nullptr);
  Call& call = run.call;
  if (!MayStart(run, name)) return;
  const uint64_t lua_bytes = call.bounds().limits.lua_bytes;
  LuaRegion::Extend(lua_bytes);
  const LuaMeter::WorkLimit work(call.bounds().limits.work);
  ScriptRun::current = &run;
  BeginLimits(run);
  Starting<What> starting{what, call};
  lua_State* const lua = LuaInterpreter::Get().lua();
  int status = LUA_ERRMEM;
  LuaInterpreter::Get().Protect([&] {
    lua_pushcfunction(lua, start);
    lua_insert(lua, 2);
    lua_pushlightuserdata(lua, &starting);
    status = lua_pcall(lua, 2, 0, 1);
  });
  ScriptRun::current = nullptr;
  LuaMeter::SetCheckpoint(nullptr);
  if (status != 0 || LuaMeter::Exhausted()) {
    if (starting.result_at) call.reply.Truncate(*starting.result_at);
    const std::string error = ErrorOf(lua, run, name, chunk);
    call.reply.Error(error);
    if (run.is_killed) {
      call.MakeReplyFinal();
    } else if (lua_bytes != 0 && LuaMeter::WouldExhaust(0) && !run.is_long_read) {
      run.needs_log = call.GivesUpAsRead();
    }
    const bool at_limit = LuaMeter::Exhausted() ||
                          error.starts_with("ERR not enough memory script") ||
                          error.find(": not enough memory script") != error.npos ||
                          error.starts_with(kErrMaxmemoryHard);
    // Only the client's node can run out of memory for the result.
    call.bounds().has_refused |= LuaMeter::Exhausted() || (at_limit && !starting.result_at);
    if (at_limit && run.has_written && call.is_in_log()) {
      call.stats().scripts_half_done.Add();
      call.stats().last_half_done = name;
    }
  }
  EndLimits();
  LuaRegion::Get().Release();
  NoteWork(run, name);
}

}  // namespace

void RunScript(Call& call, const Script& script) {
  SetLuaLevel(call.feature_level());
  ScriptRun run{.call = call,
                .database = call.database(),
                .code = script.code,
                .arguments = script.arguments,
                .id = ScriptId(script.name)};
  if (!Permit(call, script.flags, script.read_only, run)) return;
  if (!LuaInterpreter::Get().LoadScript(script.name, script.code, call.reply)) return;
  Run(run, script, StartScript, script.name, "user_script");
}

bool CompileScript(std::string_view code, const std::string& name, resp::Reply& error) {
  LuaInterpreter& interpreter = LuaInterpreter::Get();
  return interpreter.HasImage(name) || interpreter.LoadScript(name, code, error);
}

void RunFunction(Call& call, const FunctionCall& function) {
  SetLuaLevel(call.feature_level());
  ScriptRun run{.call = call,
                .database = call.database(),
                .code = function.library.text,
                .arguments = function.arguments,
                .id = ScriptId(function.library.id) ^ ScriptId(function.function.name)};
  if (!Permit(call, function.function.flags, function.read_only, run)) return;
  if (!LuaInterpreter::Get().LoadLibrary(function.library, call.reply)) return;
  Run(run, function, StartFunction, function.function.name, kFunctionChunk);
}

}  // namespace kvorum::store
