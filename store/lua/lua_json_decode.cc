// SPDX-License-Identifier: Apache-2.0
#include <string_view>

#include "absl/container/inlined_vector.h"
#include "store/lua/json_scanner.h"
#include "store/lua/lua_json.h"
#include "store/lua/lua_meter.h"

namespace kvorum::store {
namespace {

// As the error messages of Redis's cjson call a token. Each name ends with a zero byte.
std::string_view NameInErrors(const JsonToken& token) {
  constexpr std::string_view kMarks = "{}[]:,";
  constexpr std::string_view kMarkNames[] = {"T_OBJ_BEGIN", "T_OBJ_END", "T_ARR_BEGIN",
                                             "T_ARR_END",   "T_COLON",   "T_COMMA"};
  switch (token.type) {
    case JsonToken::Type::kMark:
      return kMarkNames[kMarks.find(token.text)];
    case JsonToken::Type::kString:
      return "T_STRING";
    case JsonToken::Type::kNumber:
      return "T_NUMBER";
    case JsonToken::Type::kTrue:
    case JsonToken::Type::kFalse:
      return "T_BOOLEAN";
    case JsonToken::Type::kNull:
      return "T_NULL";
    case JsonToken::Type::kEnd:
      return "T_END";
    case JsonToken::Type::kInvalid:
      break;
  }
  return token.text;
}

// Lua's stack holds each open table, and above an open object the key whose value comes next.
class JsonDecoder {
 public:
  JsonDecoder(lua_State* lua, const JsonSettings& settings, std::string_view json)
      : lua_(lua),
        settings_(settings),
        scanner_(json, settings.decode_invalid_numbers != JsonSettings::kOff),
        token_(scanner_.Next()) {}

  void Run() {
    do {
      LuaMeter::Charge(8);
      const bool whole = token_.IsMark('{') || token_.IsMark('[') ? OpenTable() : PushScalar();
      if (whole) StoreAndCloseTables();
      if (!open_.empty() && open_.back().is_object) PushKey();
    } while (!open_.empty());
    Expect(token_.type == JsonToken::Type::kEnd, "the end");
  }

 private:
  struct OpenedTable {
    bool is_object;
    int elements = 0;

    [[nodiscard]] char closing() const { return is_object ? '}' : ']'; }
  };

  void Advance() { token_ = scanner_.Next(); }
  void Expect(bool found, const char* what) const {
    if (found) return;
    luaL_error(lua_, "Expected %s but found %s at character %d", what, NameInErrors(token_).data(),
               static_cast<int>(token_.offset + 1));
  }

  // These two return whether the value is whole. Then its last token is still the current one.
  bool PushScalar() {
    using Type = JsonToken::Type;
    if (token_.type == Type::kString) {
      PushText(lua_, token_.text);
    } else if (token_.type == Type::kNumber) {
      lua_pushnumber(lua_, token_.number);
    } else if (token_.type == Type::kNull) {
      lua_pushlightuserdata(lua_, nullptr);
    } else {
      Expect(token_.type == Type::kTrue || token_.type == Type::kFalse, "value");
      lua_pushboolean(lua_, token_.type == Type::kTrue ? 1 : 0);
    }
    return true;
  }
  bool OpenTable() {
    const OpenedTable table{.is_object = token_.IsMark('{')};
    const int depth = static_cast<int>(open_.size()) + 1;
    if (depth > settings_.decode_max_depth || lua_checkstack(lua_, table.is_object ? 3 : 2) == 0) {
      luaL_error(lua_, "Found too many nested data structures (%d) at character %d", depth,
                 static_cast<int>(scanner_.offset()));
    }
    lua_newtable(lua_);
    if (!table.is_object && settings_.marks_arrays != JsonSettings::kOff) MarkAsArray();
    Advance();
    if (token_.IsMark(table.closing())) return true;
    open_.push_back(table);
    return false;
  }

  void MarkAsArray() {
    luaL_checkstack(lua_, 2, "too many nested data structures");
    lua_createtable(lua_, 0, 1);
    lua_pushboolean(lua_, 1);
    lua_setfield(lua_, -2, kJsonArrayMark);
    lua_setmetatable(lua_, -2);
  }

  void PushKey() {
    Expect(token_.type == JsonToken::Type::kString, "object key string");
    PushText(lua_, token_.text);
    Advance();
    Expect(token_.IsMark(':'), "colon");
    Advance();
  }

  // Stores the value in its table. If that table ends here, it is such a value, too.
  void StoreAndCloseTables() {
    for (; !open_.empty(); open_.pop_back()) {
      OpenedTable& table = open_.back();
      table.is_object ? lua_rawset(lua_, -3) : lua_rawseti(lua_, -2, ++table.elements);
      Advance();
      if (token_.IsMark(table.closing())) continue;
      Expect(token_.IsMark(','), table.is_object ? "comma or object end" : "comma or array end");
      break;
    }
    Advance();
  }

  lua_State* lua_;
  const JsonSettings& settings_;
  JsonScanner scanner_;
  JsonToken token_;
  absl::InlinedVector<OpenedTable, 16> open_;
};

}  // namespace

void DecodeJson(lua_State* lua, const JsonSettings& settings, std::string_view json) {
  if (json.size() >= 2 && json.substr(0, 2).find('\0') != std::string_view::npos) {
    luaL_error(lua, "JSON parser does not support UTF-16 or UTF-32");
  }
  LuaMeter::Charge(json.size() / 4);
  JsonDecoder(lua, settings, json).Run();
}

}  // namespace kvorum::store
