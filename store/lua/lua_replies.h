// SPDX-License-Identifier: Apache-2.0
//
// Converts Redis's replies to Lua's values and back, by the rules of Redis's manual ("Lua API",
// data type conversion).
#pragma once

#include <cstdint>
#include <string_view>

#include "resp/reply.h"
#include "store/lua/lua_libraries.h"

namespace kvorum::store {

// Pushes the value of a whole reply in RESP2 or RESP3. An error becomes a table with the field
// `err`.
void PushReply(lua_State* lua, std::string_view reply);

// About the size of the reply for the value on top. That is no more than it takes in Lua's
// memory, unless it repeats its parts. kNoLimit: it is above `most`, or repeats very many.
[[nodiscard]] uint64_t ReplyBytesOfTop(lua_State* lua, uint64_t most);
// Writes the value on top of the stack as a reply, and removes it.
void ReplyWithTop(lua_State* lua, resp::Reply& reply);

}  // namespace kvorum::store
