// SPDX-License-Identifier: Apache-2.0
//
// Runs a Lua script, or a function of a library, inside a command. It runs on every replica, when
// its entry is applied, and must do the same everywhere: store/lua/lua_region.h says how.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "store/command/call.h"

namespace kvorum::store {

struct Script {
  std::string_view code;  // behind the first line
  std::string name;       // ScriptName(body)
  Argv keys;
  Argv arguments;
  // ScriptFlag bits. Nothing: the script has no line with flags.
  std::optional<uint8_t> flags = {};
  bool read_only = false;  // a command that reads runs it
};

// For FUNCTION STATS. Writes the value of its field "engines".
void ReplyWithEngines(const FunctionLibraries& functions, resp::Reply& reply);

// Writes the script's reply or its error. As in Redis, the writes of a script that fails stay.
void RunScript(Call& call, const Script& script);

// Whether the code can be compiled; `name` is its name in errors. False: the error was written.
bool CompileScript(std::string_view code, const std::string& name, resp::Reply& error);

// Whether this call of EVAL, EVALSHA or FCALL runs something with the flag no-writes.
[[nodiscard]] bool DeclaresNoWrites(const Call& call);

struct FunctionCall {
  const FunctionLibrary& library;
  const LibraryFunction& function;
  Argv keys;
  Argv arguments;
  bool read_only = false;
};

// Like RunScript.
void RunFunction(Call& call, const FunctionCall& function);

}  // namespace kvorum::store
