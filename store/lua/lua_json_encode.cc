// SPDX-License-Identifier: Apache-2.0
#include <algorithm>
#include <array>
#include <charconv>
#include <climits>
#include <cmath>
#include <string>
#include <string_view>

#include "absl/container/inlined_vector.h"
#include "store/lua/lua_json.h"
#include "store/lua/lua_meter.h"

namespace kvorum::store {
namespace {

// By byte: the letter after the backslash; 'u' for "\u00XX"; zero if the byte needs no escape.
constexpr std::array<char, 256> kJsonEscapes = [] {
  std::array<char, 256> letters{};
  std::fill_n(letters.begin(), ' ', 'u');
  letters[0x7F] = 'u';
  for (const std::string_view pair : {"\"\"", "\\\\", "//", "\bb", "\ff", "\nn", "\rr", "\tt"}) {
    letters[pair[0]] = pair[1];
  }
  return letters;
}();

// Lua's stack holds each open table, and above an open object its current key.
class JsonEncoder {
 public:
  JsonEncoder(lua_State* lua, const JsonSettings& settings) : lua_(lua), settings_(settings) {}

  const std::string& Run() {
    do {
      LuaMeter::Charge(4);
      if (lua_istable(lua_, -1)) {
        OpenTable();
      } else {
        WriteScalar();
        PopIfMember();
      }
      while (!open_.empty() && !PushNextMember(open_.back())) {
        Write(open_.back().is_array ? "]" : "}");
        open_.pop_back();
        PopIfMember();
      }
    } while (!open_.empty());
    return out_;
  }

 private:
  struct OpenedTable {
    bool is_array;
    int length;
    int written = 0;
  };

  void PopIfMember() {
    if (!open_.empty()) lua_pop(lua_, 1);
  }
  void Write(std::string_view text) {
    if (out_.size() + text.size() > LuaRegion::most_text_bytes())
      luaL_error(lua_, "not enough memory");
    out_.append(text);
  }
  void Refuse(int at, const char* reason) {
    luaL_error(lua_, "Cannot serialise %s: %s", luaL_typename(lua_, at), reason);
  }

  void WriteScalar() {
    const int type = lua_type(lua_, -1);
    if (type == LUA_TSTRING) return WriteString(TextAt(lua_, -1));
    if (type == LUA_TNUMBER) return WriteNumberAt(-1);
    if (type == LUA_TBOOLEAN) return Write(lua_toboolean(lua_, -1) != 0 ? "true" : "false");
    const bool null = type == LUA_TLIGHTUSERDATA && lua_touserdata(lua_, -1) == nullptr;
    null || type == LUA_TNIL ? Write("null") : Refuse(-1, "type not supported");
  }

  void WriteString(std::string_view text) {
    constexpr std::string_view kDigits = "0123456789abcdef";
    LuaMeter::Charge(text.size() / 4);
    Write("\"");
    for (;;) {
      const auto* const special =
          std::ranges::find_if(text, [](unsigned char byte) { return kJsonEscapes[byte] != '\0'; });
      Write({text.begin(), special});
      if (special == text.end()) break;
      LuaMeter::Charge(4);
      const auto byte = static_cast<unsigned char>(*special);
      const char letter = kJsonEscapes[byte];
      const char escape[] = {'\\', letter, '0', '0', kDigits[byte / 16], kDigits[byte % 16]};
      Write({escape, letter == 'u' ? sizeof(escape) : 2});
      text = {special + 1, text.end()};
    }
    Write("\"");
  }

  void WriteNumberAt(int at) {
    const lua_Number number = lua_tonumber(lua_, at);
    const int8_t invalid = settings_.encode_invalid_numbers;
    if (!std::isfinite(number) && invalid == JsonSettings::kAsNull) return Write("null");
    if (!std::isfinite(number) && invalid == JsonSettings::kOff)
      Refuse(at, "must not be NaN or Inf");
    if (std::isnan(number)) return Write("nan");
    std::array<char, 40> digits;
    Write({digits.data(), std::to_chars(digits.begin(), digits.end(), number,
                                        std::chars_format::general, settings_.precision)
                              .ptr});
  }

  // A table is an array if all its keys are positive integers, and there are not too many gaps.
  int LengthAsArray() {
    int highest = 0;
    int64_t keys = 0;
    lua_pushnil(lua_);
    while (lua_next(lua_, -2) != 0) {
      LuaMeter::Charge(2);
      lua_pop(lua_, 1);
      const lua_Number key = lua_type(lua_, -1) == LUA_TNUMBER ? lua_tonumber(lua_, -1) : 0;
      if (key < 1 || key > INT_MAX || key != std::trunc(key)) {
        lua_pop(lua_, 1);
        return 0;
      }
      highest = std::max(highest, static_cast<int>(key));
      ++keys;
    }
    const int64_t longest = std::max<int64_t>(keys * settings_.sparse_ratio, settings_.sparse_safe);
    if (settings_.sparse_ratio == 0 || highest <= longest) return highest;
    if (settings_.sparse_convert == JsonSettings::kOff) Refuse(-1, "excessively sparse array");
    return 0;
  }

  bool IsMarkedAsArray() {
    if (!HasNewerLibraries() || lua_checkstack(lua_, 2) == 0 ||
        luaL_getmetafield(lua_, -1, kJsonArrayMark) == 0)
      return false;
    const bool marked = lua_toboolean(lua_, -1) != 0;
    lua_pop(lua_, 1);
    return marked;
  }

  void OpenTable() {
    const bool marked = IsMarkedAsArray();
    const int length = marked ? static_cast<int>(lua_objlen(lua_, -1)) : LengthAsArray();
    const bool array = marked || length > 0;
    open_.push_back({array, length});
    const auto depth = static_cast<int>(open_.size());
    if (depth > settings_.encode_max_depth || lua_checkstack(lua_, 3) == 0) {
      luaL_error(lua_, "Cannot serialise, excessive nesting (%d)", depth);
    }
    Write(array ? "[" : "{");
    if (!array) lua_pushnil(lua_);
  }

  // Writes what comes before the value, too. False: the table has no more.
  bool PushNextMember(OpenedTable& table) {
    const bool array = table.is_array;
    if (array ? table.written == table.length : lua_next(lua_, -2) == 0) return false;
    if (table.written++ > 0) Write(",");
    array ? lua_rawgeti(lua_, -1, table.written) : WriteKey();
    return true;
  }

  void WriteKey() {
    const int type = lua_type(lua_, -2);
    if (type == LUA_TSTRING) {
      WriteString(TextAt(lua_, -2));
    } else if (type == LUA_TNUMBER) {
      Write("\"");
      WriteNumberAt(-2);
      Write("\"");
    } else {
      Refuse(-2, "table key must be a number or string");
    }
    Write(":");
  }

  lua_State* lua_;
  const JsonSettings& settings_;
  absl::InlinedVector<OpenedTable, 16> open_;
  std::string out_;
};

}  // namespace

void EncodeJson(lua_State* lua, const JsonSettings& settings) {
  PushText(lua, JsonEncoder(lua, settings).Run());
}

}  // namespace kvorum::store
