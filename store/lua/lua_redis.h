// SPDX-License-Identifier: Apache-2.0
//
// The library `redis` for scripts and functions: redis.call and similar functions.
#pragma once

#include <cstdint>
#include <optional>
#include <string_view>

#include "store/command/call.h"
#include "store/lua/lua_libraries.h"

namespace kvorum::store {

// The context of a running script or function. Scripts do not nest, so there is one at most.
struct ScriptRun {
  Call& call;
  uint8_t database;  // for this run; SELECT changes it
  bool may_write = false;
  bool may_grow =
      false;  // may run commands that need memory; stays true once the script has written
  resp::Protocol protocol = resp::Protocol::kResp2;
  uint64_t calls = 0;
  bool has_written = false;
  bool out_of_memory = false;  // a call has grown the data beyond the hard limit
  bool needs_log = false;      // it was tried as a read, and stopped at its first write
  // These are for store/lua/script_intent.h.
  struct Names {
    bool write = false;
    bool logged_call = false;
  };
  std::string_view code{};  // of the script, or of the function's library
  Argv arguments{};
  uint64_t id = 0;  // a hash that tells scripts and functions apart
  std::optional<Names> names{};
  bool has_own_seed = false;  // it has called math.randomseed
  // These are for store/lua/script_limits.h.
  uint64_t checkpoints = 0;
  bool is_long_read = false;  // it is tried as a read, with the limits of a script in the log
  bool is_killed = false;

  static inline ScriptRun* current = nullptr;
};

void OpenRedis(lua_State* lua);
// Fills the table on top of the stack with the constants and the log function of `redis`. The code
// of a library may use them, too.
void AddConstants(lua_State* lua);

// A table with the field `err`: redis.pcall returns it, and lua_error raises it.
int PushError(lua_State* lua, std::string_view text);
int RaiseError(lua_State* lua, std::string_view text);

}  // namespace kvorum::store
