// SPDX-License-Identifier: Apache-2.0
//
// The two halves of the library `cjson`. Scripts can see addresses, so the order of their calls
// into Lua is replicated behaviour, like their charges and errors. Neither recurses.
#pragma once

#include <string_view>

#include "store/lua/lua_libraries.h"

namespace kvorum::store {

// Of one `cjson` table.
struct JsonSettings {
  static constexpr int8_t kOff = 0;
  static constexpr int8_t kAsNull = 2;
  // It takes so much of Lua's memory, at every feature level.
  static constexpr size_t kBytes = 36;

  int sparse_ratio = 2;
  int sparse_safe = 10;
  int encode_max_depth = 1000;
  int decode_max_depth = 1000;
  int precision = 14;
  int8_t sparse_convert = kOff;
  int8_t keep_buffer = 1;                // accepted and shown, without effect
  int8_t encode_invalid_numbers = kOff;  // or 1: written as they are; or kAsNull
  int8_t decode_invalid_numbers = 1;
  int8_t marks_arrays = kOff;  // decoded arrays get a metatable with kJsonArrayMark
};
static_assert(sizeof(JsonSettings) <= JsonSettings::kBytes);

// A table whose metatable has this field is an array, even if it is empty.
inline constexpr const char* kJsonArrayMark = "__is_cjson_array";

// Pushes the text for the value on top of the stack.
void EncodeJson(lua_State* lua, const JsonSettings& settings);
// Pushes the value of the text.
void DecodeJson(lua_State* lua, const JsonSettings& settings, std::string_view json);

}  // namespace kvorum::store
