// SPDX-License-Identifier: Apache-2.0
//
// The two halves of the library `cjson`. Scripts can see addresses, so the order of their calls
// into Lua is replicated behaviour, like their charges and errors. Neither recurses.
#pragma once

#include <string_view>

#include "store/lua/lua_libraries.h"

namespace kvorum::store {

// Of one `cjson` table. It lies in Lua's memory, so its size must not change.
struct JsonSettings {
  static constexpr int kOff = 0;
  static constexpr int kAsNull = 2;

  int sparse_convert = kOff;
  int sparse_ratio = 2;
  int sparse_safe = 10;
  int encode_max_depth = 1000;
  int decode_max_depth = 1000;
  int precision = 14;
  int keep_buffer = 1;                // accepted and shown, without effect
  int encode_invalid_numbers = kOff;  // or 1: written as they are; or kAsNull
  int decode_invalid_numbers = 1;
};
static_assert(sizeof(JsonSettings) == 36);

// Pushes the text for the value on top of the stack.
void EncodeJson(lua_State* lua, const JsonSettings& settings);
// Pushes the value of the text.
void DecodeJson(lua_State* lua, const JsonSettings& settings, std::string_view json);

}  // namespace kvorum::store
