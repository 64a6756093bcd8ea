// SPDX-License-Identifier: Apache-2.0
#include "store/lua/lua_interpreter.h"

#include <utility>

#include "base/check.h"
#include "store/keyspace/script_cache.h"
#include "store/lua/lua_meter.h"
#include "store/lua/lua_redis.h"
#include "store/lua/lua_register.h"
#include "store/lua/shebang.h"

// Lua's own try and catch. Unlike lua_cpcall it allocates nothing, so it works when the region is
// full, and moves no address that a script can see.
// NOLINTNEXTLINE(readability-identifier-naming)
int luaD_rawrunprotected(lua_State* lua, void (*function)(lua_State*, void*), void* argument);

namespace kvorum::store {

namespace {

constexpr int kInstructions = 100;  // the meter is read after so many instructions
// The images of recently compiled scripts may take so much memory together. They only save time,
// and each node has its own.
constexpr size_t kMaxImageBytes = size_t{32} << 20;
// Part of the replicated behaviour. Each call of a function copies its library's image.
constexpr size_t kMaxLibraryImageBytes = size_t{8} << 20;

// Turns every error into a table that also says where it was raised.
int OnError(lua_State* lua) {
  if (lua_type(lua, 1) != LUA_TTABLE) {
    const char* const text = lua_tostring(lua, 1);
    PushError(lua, "ERR " + std::string(text == nullptr ? "unknown error" : text));
    lua_replace(lua, 1);
  }
  lua_Debug place{};
  for (int level = 1; lua_getstack(lua, level, &place) != 0 && level <= 2; ++level) {
    lua_getinfo(lua, "Sl", &place);
    if (place.currentline > 0) break;
  }
  lua_pushinteger(lua, place.currentline);
  lua_setfield(lua, 1, "line");
  lua_settop(lua, 1);
  return 1;
}

void OnInstructions(lua_State* lua, lua_Debug* /*unused*/) {
  constexpr uint64_t kMemoryUnit = 64 << 10;
  LuaRegion::CollectIfDue(lua);
  // The garbage collector works more when there is more memory to look at.
  const uint64_t cost = kInstructions * (1 + LuaRegion::Get().live_bytes() / kMemoryUnit / 16);
  // If the script catches the error, the next instruction raises it again.
  LuaMeter::AddWork(price::Walks(kInstructions));
  if (LuaMeter::WouldExhaust(cost) || LuaMeter::WorkExhausted()) {
    lua_sethook(lua, OnInstructions, LUA_MASKCOUNT, 1);
  }
  LuaMeter::ChargeBudget(cost);
  LuaMeter::ChargeWork(0);
}

int OnPanic(lua_State* /*lua*/) {
  KV_CHECK_MSG(false, "a Lua error outside LuaInterpreter::Protect");
}

int Prepare(lua_State* lua) {
  OpenLibraries(lua);
  OpenRedis(lua);
  lua_pushvalue(lua, LUA_GLOBALSINDEX);
  ProtectTable(lua);
  return 0;
}

// Returns an error, or an empty string with the compiled code on the stack.
std::string Compile(lua_State* lua, std::string_view code, const char* chunk) {
  // No garbage collection while a script is parsed (CVE-2025-49844).
  lua_gc(lua, LUA_GCSTOP, 0);
  const int status = luaL_loadbuffer(lua, code.data(), code.size(), chunk);
  lua_gc(lua, LUA_GCRESTART, 0);
  if (status == 0) return {};
  const char* const why = lua_tostring(lua, -1);
  return why == nullptr ? "not enough memory" : why;
}

std::string RegistrationError(lua_State* lua) {
  if (LuaMeter::Exhausted()) return "ERR FUNCTION LOAD timeout";
  if (lua_type(lua, -1) != LUA_TTABLE) return "ERR not enough memory";
  lua_getfield(lua, -1, "err");
  const char* const why = lua_tostring(lua, -1);
  return why == nullptr ? "ERR unknown error" : why;
}

}  // namespace

LuaInterpreter& LuaInterpreter::Get() {
  static LuaInterpreter interpreter;
  return interpreter;
}

LuaInterpreter::LuaInterpreter() : empty_(region_.Image()) {}

LuaInterpreter::Images& LuaInterpreter::images() {
  Images& images = images_[HasNewerLibraries() ? 1 : 0];
  if (images.base.empty()) images.base = MakeBase();
  return images;
}

// The state is the first block of the region, so it has the same address in all images.
std::string LuaInterpreter::MakeBase() {
  const LuaMeter::WorkLimit unmetered(kNoLimit);  // the first script of a process comes here
  region_.Restore(empty_);
  lua_ = lua_newstate(LuaRegion::Allocate, nullptr);
  KV_CHECK(lua_ != nullptr);
  lua_atpanic(lua_, OnPanic);
  lua_pushcfunction(lua_, Prepare);
  KV_CHECK_MSG(lua_pcall(lua_, 0, 0, 0) == 0, lua_tostring(lua_, -1));
  lua_sethook(lua_, OnInstructions, LUA_MASKCOUNT, kInstructions);
  lua_pushcfunction(lua_, OnError);
  lua_gc(lua_, LUA_GCCOLLECT, 0);
  return region_.Image();
}

bool LuaInterpreter::Protect(absl::FunctionRef<void()> work) {
  const auto run = [](lua_State* /*lua*/, void* argument) {
    (*static_cast<absl::FunctionRef<void()>*>(argument))();
  };
  return luaD_rawrunprotected(lua_, run, &work) == 0;
}

void LuaInterpreter::Keep(const std::string& name) {
  std::string image = region_.Image();
  if (image_bytes_ + image.size() > kMaxImageBytes) {
    for (Images& some : images_) some.by_name.clear();
    image_bytes_ = 0;
  }
  std::string& kept = images().by_name[name];
  image_bytes_ += image.size() - kept.size();
  kept = std::move(image);
}

bool LuaInterpreter::LoadScript(const std::string& name, std::string_view code,
                                resp::Reply& error) {
  const auto known = images().by_name.find(name);
  if (known != images().by_name.end()) {
    region_.Restore(known->second);
    return true;
  }
  region_.Restore(images().base);
  if (const std::string why = Compile(lua_, code, "@user_script"); !why.empty()) {
    error.Error("ERR Error compiling script (new function): " + why);
    return false;
  }
  Keep(name);
  return true;
}

std::string LuaInterpreter::RunLibrary(FunctionLibrary& library) {
  region_.Restore(images().base);
  std::string error = "ERR Error registering functions: ERR not enough memory";
  Protect([&] { error = Register(library); });
  // Only now: inside Protect, the image would hold a pointer into this thread's stack.
  if (error.empty()) Keep(ScriptName(library.text));
  return error;
}

std::string LuaInterpreter::Register(FunctionLibrary& library) {
  lua_newtable(lua_);  // the table of functions
  PushLibraryGlobals(lua_);
  const std::optional<Shebang> shebang = ReadShebang(library.text);
  if (!shebang) return "ERR Missing library metadata";
  if (const std::string why = Compile(lua_, shebang->code, "@user_function"); !why.empty()) {
    return "ERR Error compiling function: " + why;
  }
  // Keep the globals on the stack, below the code.
  lua_pushvalue(lua_, -2);
  lua_setfenv(lua_, -2);
  Registration registration;
  if (lua_pcall(lua_, 0, 0, 1) != 0 || LuaMeter::Exhausted()) {
    return "ERR Error registering functions: " + RegistrationError(lua_);
  }
  library.functions = std::move(registration.functions);
  if (library.functions.empty()) return "ERR No functions registered";
  if (region_.used_bytes() > kMaxLibraryImageBytes) {
    return "ERR the library needs more than 8 MiB of memory";
  }
  OpenLibraryGlobals(lua_);
  lua_pop(lua_, 1);
  lua_gc(lua_, LUA_GCCOLLECT, 0);
  return {};
}

bool LuaInterpreter::LoadLibrary(const FunctionLibrary& library, resp::Reply& error) {
  const auto known = images().by_name.find(library.id);
  if (known != images().by_name.end()) {
    region_.Restore(known->second);
    return true;
  }
  FunctionLibrary again{library.name, library.text, {}};
  LuaMeter::Begin();
  const std::string why = RunLibrary(again);
  if (!why.empty()) error.Error(why);
  return why.empty();
}

}  // namespace kvorum::store
