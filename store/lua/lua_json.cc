// SPDX-License-Identifier: Apache-2.0
//
// The library `cjson`, after Mark Pulford's lua-cjson 2.1.0, which Redis has. The original takes
// its buffers from the general allocator and counts nothing. So a script of one line could make
// gigabytes of text in every replica, and an error would leak memory. Here text has the limit of a
// script's memory, and the meter counts it. tests/store/lua_json_test.cc compares the two.
#include <charconv>
#include <climits>
#include <cmath>
#include <cstdint>
#include <cstdlib>
#include <cstring>
#include <limits>
#include <string>
#include <string_view>

#include "resp/format.h"
#include "store/lua/lua_libraries.h"
#include "store/lua/lua_meter.h"

namespace kvorum::store {

namespace {

// The settings of one `cjson` table. cjson.new makes another one.
struct Config {
  int sparse_convert = 0;
  int sparse_ratio = 2;
  int sparse_safe = 10;
  int encode_max_depth = 1000;
  int decode_max_depth = 1000;
  int precision = 14;
  int keep_buffer = 1;             // accepted and shown, without effect
  int encode_invalid_numbers = 0;  // 0: an error, 1: written as they are, 2: null
  int decode_invalid_numbers = 1;
};

Config& ConfigOf(lua_State* lua) {
  return *static_cast<Config*>(lua_touserdata(lua, lua_upvalueindex(1)));
}

// ---- encode ------------------------------------------------------------------------------------

class Encoder {
 public:
  Encoder(lua_State* lua, const Config& config) : lua_(lua), config_(config) {}

  // Encodes the value on top of the stack, and leaves it there.
  void Value(int depth) {
    LuaMeter::Charge(4);
    switch (lua_type(lua_, -1)) {
      case LUA_TSTRING:
        return Text(TextAt(lua_, -1));
      case LUA_TNUMBER:
        return Number(-1);
      case LUA_TBOOLEAN:
        return Put(lua_toboolean(lua_, -1) != 0 ? "true" : "false");
      case LUA_TTABLE:
        return Table(depth + 1);
      case LUA_TNIL:
        return Put("null");
      case LUA_TLIGHTUSERDATA:
        if (lua_touserdata(lua_, -1) == nullptr) return Put("null");
        break;
      default:
        break;
    }
    Fail(-1, "type not supported");
  }

  [[nodiscard]] const std::string& out() const { return out_; }

 private:
  void Put(std::string_view text) {
    if (out_.size() + text.size() > LuaRegion::kBytes) luaL_error(lua_, "not enough memory");
    out_.append(text);
  }
  void Fail(int at, const char* why) {
    luaL_error(lua_, "Cannot serialise %s: %s", luaL_typename(lua_, at), why);
  }

  void Text(std::string_view text) {
    LuaMeter::Charge(text.size() / 4);
    Put("\"");
    size_t plain = 0;  // the start of the characters that need no escape
    for (size_t i = 0; i < text.size(); ++i) {
      const auto byte = static_cast<unsigned char>(text[i]);
      if (byte >= ' ' && byte != '"' && byte != '\\' && byte != '/' && byte != 127) continue;
      Put(text.substr(plain, i - plain));
      plain = i + 1;
      Escape(byte);
    }
    Put(text.substr(plain));
    Put("\"");
  }
  void Escape(unsigned char byte) {
    LuaMeter::Charge(4);
    constexpr std::string_view kBytes = "\b\t\n\f\r\"\\/";
    constexpr std::string_view kLetters = "btnfr\"\\/";
    constexpr std::string_view kDigits = "0123456789abcdef";
    const size_t known = kBytes.find(static_cast<char>(byte));
    if (known != std::string_view::npos) {
      const char escape[] = {'\\', kLetters[known]};
      return Put({escape, sizeof(escape)});
    }
    const char escape[] = {'\\', 'u', '0', '0', kDigits[byte >> 4], kDigits[byte & 15]};
    Put({escape, sizeof(escape)});
  }

  void Number(int at) {
    const lua_Number number = lua_tonumber(lua_, at);
    if (!std::isfinite(number)) {
      if (config_.encode_invalid_numbers == 0) Fail(at, "must not be NaN or Inf");
      if (config_.encode_invalid_numbers == 2) return Put("null");
      if (std::isnan(number)) return Put("nan");
    }
    char digits[40];
    const auto end = std::to_chars(digits, digits + sizeof(digits), number,
                                   std::chars_format::general, config_.precision);
    Put({digits, static_cast<size_t>(end.ptr - digits)});
  }

  // The length of the table on top if it is an array; 0: it is an object.
  int ArrayLength() {
    lua_Number longest = 0;
    int items = 0;
    for (lua_pushnil(lua_); lua_next(lua_, -2) != 0; lua_pop(lua_, 1), ++items) {
      LuaMeter::Charge(2);
      const lua_Number key = lua_type(lua_, -2) == LUA_TNUMBER ? lua_tonumber(lua_, -2) : 0;
      if (key < 1 || std::floor(key) != key || key > INT_MAX) {
        lua_pop(lua_, 2);
        return 0;
      }
      longest = std::fmax(longest, key);
    }
    if (config_.sparse_ratio > 0 &&
        longest > static_cast<lua_Number>(items) * config_.sparse_ratio &&
        longest > config_.sparse_safe) {
      if (config_.sparse_convert == 0) Fail(-1, "excessively sparse array");
      return 0;
    }
    return static_cast<int>(longest);
  }

  void Table(int depth) {
    const int length = ArrayLength();
    if (depth > config_.encode_max_depth || lua_checkstack(lua_, 3) == 0) {
      luaL_error(lua_, "Cannot serialise, excessive nesting (%d)", depth);
    }
    length > 0 ? Array(length, depth) : Object(depth);
  }
  void Array(int length, int depth) {
    Put("[");
    for (int i = 1; i <= length; ++i) {
      if (i > 1) Put(",");
      lua_rawgeti(lua_, -1, i);
      Value(depth);
      lua_pop(lua_, 1);
    }
    Put("]");
  }
  void Object(int depth) {
    Put("{");
    bool first = true;
    for (lua_pushnil(lua_); lua_next(lua_, -2) != 0; lua_pop(lua_, 1)) {
      if (!first) Put(",");
      first = false;
      switch (lua_type(lua_, -2)) {
        case LUA_TNUMBER:
          Put("\"");
          Number(-2);
          Put("\"");
          break;
        case LUA_TSTRING:
          Text(TextAt(lua_, -2));
          break;
        default:
          Fail(-2, "table key must be a number or string");
      }
      Put(":");
      Value(depth);
    }
    Put("}");
  }

  lua_State* lua_;
  const Config& config_;
  std::string out_;
};

int Encode(lua_State* lua) {
  luaL_argcheck(lua, lua_gettop(lua) == 1, 1, "expected 1 argument");
  Encoder encoder(lua, ConfigOf(lua));
  encoder.Value(0);
  PushText(lua, encoder.out());
  return 1;
}

// ---- decode ------------------------------------------------------------------------------------

class Decoder {
 public:
  // Lua's strings end with a zero byte. A zero byte within a string also ends the text here.
  Decoder(lua_State* lua, const Config& config, std::string_view text)
      : lua_(lua),
        config_(config),
        text_(text.data()),
        end_(text.data() + text.size()),
        at_(text.data()) {}

  void Whole() {
    Next();
    Value(0);
    Next();
    if (kind_ != Kind::kEnd) Fail("the end");
  }

 private:
  enum class Kind : uint8_t {
    kObjectBegin,
    kObjectEnd,
    kArrayBegin,
    kArrayEnd,
    kString,
    kNumber,
    kBoolean,
    kNull,
    kColon,
    kComma,
    kEnd,
    kError,
  };

  [[noreturn]] void Fail(const char* expected) {
    constexpr const char* kNames[] = {"T_OBJ_BEGIN", "T_OBJ_END", "T_ARR_BEGIN", "T_ARR_END",
                                      "T_STRING",    "T_NUMBER",  "T_BOOLEAN",   "T_NULL",
                                      "T_COLON",     "T_COMMA",   "T_END"};
    luaL_error(lua_, "Expected %s but found %s at character %d", expected,
               kind_ == Kind::kError ? error_ : kNames[static_cast<size_t>(kind_)],
               static_cast<int>(token_ - text_) + 1);
    std::abort();
  }
  void Refuse(const char* why) {
    kind_ = Kind::kError;
    error_ = why;
    token_ = at_;
  }
  void Take(Kind kind, size_t bytes) {
    kind_ = kind;
    at_ += bytes;
  }

  // Reads the next token into kind_, and its value into string_ or number_.
  void Next() {
    while (*at_ == ' ' || *at_ == '\t' || *at_ == '\n' || *at_ == '\r') ++at_;
    token_ = at_;
    constexpr std::string_view kMarks = "{}[]";
    if (*at_ == '\0') return Take(Kind::kEnd, 0);
    if (const size_t mark = kMarks.find(*at_); mark != std::string_view::npos) {
      return Take(static_cast<Kind>(mark), 1);
    }
    if (*at_ == ':') return Take(Kind::kColon, 1);
    if (*at_ == ',') return Take(Kind::kComma, 1);
    if (*at_ == '"') return String();
    const bool digits = *at_ == '-' || (*at_ >= '0' && *at_ <= '9');
    if (digits || (config_.decode_invalid_numbers != 0 && IsInvalidNumber())) {
      const bool refused = config_.decode_invalid_numbers == 0 && IsInvalidNumber();
      return refused ? Refuse("invalid number") : Number();
    }
    const std::string_view rest(at_, strnlen(at_, std::string_view("false").size()));
    if (rest.starts_with("true") || rest.starts_with("false")) {
      number_ = *at_ == 't' ? 1 : 0;
      return Take(Kind::kBoolean, *at_ == 't' ? 4 : 5);
    }
    if (rest.starts_with("null")) return Take(Kind::kNull, 4);
    Refuse("invalid token");
  }

  // Numbers that strtod accepts and JSON does not: a plus, leading zeroes, 0x, infinity, nan.
  [[nodiscard]] bool IsInvalidNumber() const {
    const char* p = at_;
    if (*p == '+') return true;
    if (*p == '-') ++p;
    if (*p == '0') return (p[1] | 0x20) == 'x' || (p[1] >= '0' && p[1] <= '9');
    const auto is = [p](std::string_view name) {
      for (size_t i = 0; i < name.size(); ++i) {
        if (resp::ToLower(p[i]) != name[i]) return false;
      }
      return true;
    };
    return is("inf") || is("nan");
  }
  // Reads a number as C's strtod does in its plain locale.
  void Number() {
    const char* const digits = at_ + (*at_ == '-' || *at_ == '+' ? 1 : 0);
    // A second sign makes no number. "0x" without digits is a zero.
    const bool hex = digits[0] == '0' && (digits[1] | 0x20) == 'x';
    const char* const from = hex ? digits + 2 : digits;
    double value = 0;
    std::from_chars_result read = {from, std::errc::invalid_argument};
    if (*from != '-') {
      read = std::from_chars(from, end_, value,
                             hex ? std::chars_format::hex : std::chars_format::general);
    }
    if (read.ec == std::errc::result_out_of_range) value = IsHuge({from, read.ptr}) ? HUGE_VAL : 0;
    if (read.ec == std::errc::invalid_argument) {
      if (!hex) return Refuse("invalid number");
      read.ptr = digits + 1;
    }
    number_ = *at_ == '-' ? -value : value;
    Take(Kind::kNumber, static_cast<size_t>(read.ptr - at_));
  }
  // Whether a number outside the range of a double is too large, not too small. The exponent says
  // it, unless there are hundreds of digits.
  static bool IsHuge(std::string_view number) {
    const size_t exponent = number.find_first_of("eEpP");
    if (exponent != std::string_view::npos) return number[exponent + 1] != '-';
    return number.find_first_not_of("0.") < number.find('.');
  }

  void String() {
    string_.clear();
    for (++at_; *at_ != '"';) {
      if (*at_ == '\0') return Refuse("unexpected end of string");
      if (*at_ != '\\') {
        string_.push_back(*at_++);
        continue;
      }
      constexpr std::string_view kLetters = "btnfr\"\\/";
      constexpr std::string_view kBytes = "\b\t\n\f\r\"\\/";
      if (at_[1] == 'u') {
        if (!Unicode()) return Refuse("invalid unicode escape code");
        continue;
      }
      const size_t letter = at_[1] == '\0' ? std::string_view::npos : kLetters.find(at_[1]);
      if (letter == std::string_view::npos) return Refuse("invalid escape code");
      string_.push_back(kBytes[letter]);
      at_ += 2;
    }
    Take(Kind::kString, 1);
  }
  // -1: not four hexadecimal digits.
  static int Hex(const char* digits) {
    int number = 0;
    for (int i = 0; i < 4; ++i) {
      const char digit = resp::ToLower(digits[i]);
      const bool letter = digit >= 'a' && digit <= 'f';
      if (!letter && (digit < '0' || digit > '9')) return -1;
      number = number * 16 + (letter ? digit - 'a' + 10 : digit - '0');
    }
    return number;
  }
  bool Unicode() {
    constexpr size_t kEscape = 6;  // \u and four digits
    int code = Hex(at_ + 2);
    if (code < 0) return false;
    at_ += kEscape;
    if ((code & 0xF800) == 0xD800) {  // the first half of a pair
      const int low = at_[0] == '\\' && at_[1] == 'u' ? Hex(at_ + 2) : -1;
      if ((code & 0x400) != 0 || low < 0 || (low & 0xFC00) != 0xDC00) {
        at_ -= kEscape;
        return false;
      }
      code = ((code & 0x3FF) << 10 | (low & 0x3FF)) + 0x10000;
      at_ += kEscape;
    }
    AppendUtf8(code);
    return true;
  }
  void AppendUtf8(int code) {
    if (code < 0x80) return string_.push_back(static_cast<char>(code));
    const int more = code < 0x800 ? 1 : code < 0x10000 ? 2 : 3;
    constexpr int kFirst[] = {0, 0xC0, 0xE0, 0xF0};
    string_.push_back(static_cast<char>(kFirst[more] | code >> (6 * more)));
    for (int i = more - 1; i >= 0; --i) {
      string_.push_back(static_cast<char>(0x80 | ((code >> (6 * i)) & 0x3F)));
    }
  }

  // Pushes the value that begins with the token.
  void Value(int depth) {
    LuaMeter::Charge(8);
    switch (kind_) {
      case Kind::kString:
        return PushText(lua_, string_);
      case Kind::kNumber:
        return lua_pushnumber(lua_, number_);
      case Kind::kBoolean:
        return lua_pushboolean(lua_, static_cast<int>(number_));
      case Kind::kNull:
        return lua_pushlightuserdata(lua_, nullptr);
      case Kind::kObjectBegin:
        return Object(depth + 1);
      case Kind::kArrayBegin:
        return Array(depth + 1);
      default:
        Fail("value");
    }
  }
  void Descend(int depth, int slots) {
    if (depth <= config_.decode_max_depth && lua_checkstack(lua_, slots) != 0) return;
    luaL_error(lua_, "Found too many nested data structures (%d) at character %d", depth,
               static_cast<int>(at_ - text_));
  }
  void Object(int depth) {
    Descend(depth, 3);
    lua_newtable(lua_);
    Next();
    if (kind_ == Kind::kObjectEnd) return;
    for (;; Next()) {
      if (kind_ != Kind::kString) Fail("object key string");
      PushText(lua_, string_);
      Next();
      if (kind_ != Kind::kColon) Fail("colon");
      Next();
      Value(depth);
      lua_rawset(lua_, -3);
      Next();
      if (kind_ == Kind::kObjectEnd) return;
      if (kind_ != Kind::kComma) Fail("comma or object end");
    }
  }
  void Array(int depth) {
    Descend(depth, 2);
    lua_newtable(lua_);
    Next();
    if (kind_ == Kind::kArrayEnd) return;
    for (int i = 1;; ++i, Next()) {
      Value(depth);
      lua_rawseti(lua_, -2, i);
      Next();
      if (kind_ == Kind::kArrayEnd) return;
      if (kind_ != Kind::kComma) Fail("comma or array end");
    }
  }

  lua_State* lua_;
  const Config& config_;
  const char* text_;
  const char* end_;
  const char* at_;
  const char* token_ = nullptr;
  Kind kind_ = Kind::kEnd;
  const char* error_ = nullptr;
  std::string string_;
  double number_ = 0;
};

int Decode(lua_State* lua) {
  luaL_argcheck(lua, lua_gettop(lua) == 1, 1, "expected 1 argument");
  const std::string_view text = TextAt(lua, 1);
  if (text.size() >= 2 && (text[0] == '\0' || text[1] == '\0')) {
    return luaL_error(lua, "JSON parser does not support UTF-16 or UTF-32");
  }
  LuaMeter::Charge(text.size() / 4);
  Decoder(lua, ConfigOf(lua), text).Whole();
  return 1;
}

// ---- settings: each function sets what it is given, and tells what is in force -----------------

void TakeArguments(lua_State* lua, int most) {
  luaL_argcheck(lua, lua_gettop(lua) <= most, most + 1, "found too many arguments");
  lua_settop(lua, most);
}

void Integer(lua_State* lua, int at, int& setting, int least, int most) {
  if (!lua_isnil(lua, at)) {
    const lua_Integer value = luaL_checkinteger(lua, at);
    if (value < least || value > most) {
      const std::string why =
          "expected integer between " + std::to_string(least) + " and " + std::to_string(most);
      luaL_argerror(lua, 1, why.c_str());
    }
    setting = static_cast<int>(value);
  }
  lua_pushinteger(lua, setting);
}

void Choice(lua_State* lua, int at, int& setting, const char* const* names) {
  if (!lua_isnil(lua, at)) {
    setting =
        lua_isboolean(lua, at) ? lua_toboolean(lua, at) : luaL_checkoption(lua, at, nullptr, names);
  }
  setting <= 1 ? lua_pushboolean(lua, setting) : lua_pushstring(lua, names[setting]);
}
constexpr const char* kSwitch[] = {"off", "on", nullptr};
constexpr const char* kSwitchOrNull[] = {"off", "on", "null", nullptr};

int SparseArray(lua_State* lua) {
  TakeArguments(lua, 3);
  Config& config = ConfigOf(lua);
  Choice(lua, 1, config.sparse_convert, kSwitch);
  Integer(lua, 2, config.sparse_ratio, 0, INT_MAX);
  Integer(lua, 3, config.sparse_safe, 0, INT_MAX);
  return 3;
}

template <int Config::* kSetting, int kMost>
int Number(lua_State* lua) {
  TakeArguments(lua, 1);
  Integer(lua, 1, ConfigOf(lua).*kSetting, 1, kMost);
  return 1;
}
template <int Config::* kSetting, const char* const* kNames>
int Switch(lua_State* lua) {
  TakeArguments(lua, 1);
  Choice(lua, 1, ConfigOf(lua).*kSetting, kNames);
  return 1;
}

// Pushes a `cjson` table with settings of its own.
int New(lua_State* lua) {
  constexpr luaL_Reg kFunctions[] = {
      {"encode", Encode},
      {"decode", Decode},
      {"encode_sparse_array", SparseArray},
      {"encode_max_depth", Number<&Config::encode_max_depth, INT_MAX>},
      {"decode_max_depth", Number<&Config::decode_max_depth, INT_MAX>},
      {"encode_number_precision", Number<&Config::precision, 14>},
      {"encode_keep_buffer", Switch<&Config::keep_buffer, kSwitch>},
      {"encode_invalid_numbers", Switch<&Config::encode_invalid_numbers, kSwitchOrNull>},
      {"decode_invalid_numbers", Switch<&Config::decode_invalid_numbers, kSwitch>},
      {"new", New}};
  lua_newtable(lua);
  *static_cast<Config*>(lua_newuserdata(lua, sizeof(Config))) = Config();
  for (const luaL_Reg& function : kFunctions) {
    lua_pushvalue(lua, -1);
    lua_pushcclosure(lua, function.func, 1);
    lua_setfield(lua, -3, function.name);
  }
  lua_pop(lua, 1);
  lua_pushlightuserdata(lua, nullptr);
  lua_setfield(lua, -2, "null");
  lua_pushliteral(lua, "cjson");
  lua_setfield(lua, -2, "_NAME");
  lua_pushliteral(lua, "2.1.0");
  lua_setfield(lua, -2, "_VERSION");
  return 1;
}

}  // namespace

void OpenJson(lua_State* lua) {
  New(lua);
  lua_setglobal(lua, "cjson");
}

}  // namespace kvorum::store
