// SPDX-License-Identifier: Apache-2.0
//
// The library `cmsgpack`: MessagePack (msgpack.org). It writes the same bytes as the library of
// that name in Redis, because clients read them.
#include <cmath>
#include <cstdint>
#include <cstring>
#include <string>
#include <string_view>

#include "store/lua/lua_libraries.h"
#include "store/lua/lua_meter.h"

namespace kvorum::store {

namespace {

// Deeper values are packed as nil.
constexpr int kMaxNesting = 16;

template <class Number>
void PutBig(std::string& out, uint8_t tag, Number number) {
  out += static_cast<char>(tag);
  for (size_t i = sizeof(Number); i-- > 0;) {
    out += static_cast<char>(static_cast<uint64_t>(number) >> (8 * i));
  }
}

void PackInteger(std::string& out, int64_t number) {
  if (number >= 0) {
    if (number <= 0x7F) {
      out += static_cast<char>(number);
    } else if (number <= UINT8_MAX) {
      PutBig(out, 0xCC, static_cast<uint8_t>(number));
    } else if (number <= UINT16_MAX) {
      PutBig(out, 0xCD, static_cast<uint16_t>(number));
    } else if (number <= UINT32_MAX) {
      PutBig(out, 0xCE, static_cast<uint32_t>(number));
    } else {
      PutBig(out, 0xCF, static_cast<uint64_t>(number));
    }
  } else if (number >= -32) {
    out += static_cast<char>(number);
  } else if (number >= INT8_MIN) {
    PutBig(out, 0xD0, static_cast<uint8_t>(number));
  } else if (number >= INT16_MIN) {
    PutBig(out, 0xD1, static_cast<uint16_t>(number));
  } else if (number >= INT32_MIN) {
    PutBig(out, 0xD2, static_cast<uint32_t>(number));
  } else {
    PutBig(out, 0xD3, static_cast<uint64_t>(number));
  }
}

void PackNumber(std::string& out, double number) {
  if (std::floor(number) == number && std::fabs(number) < 0x1p63) {
    return PackInteger(out, static_cast<int64_t>(number));
  }
  const auto small = static_cast<float>(number);
  if (static_cast<double>(small) == number) {
    uint32_t bits = 0;
    std::memcpy(&bits, &small, sizeof(bits));
    return PutBig(out, 0xCA, bits);
  }
  uint64_t bits = 0;
  std::memcpy(&bits, &number, sizeof(bits));
  PutBig(out, 0xCB, bits);
}

// `small` is the tag of the shortest form, for sizes below `limit`.
void PackSize(std::string& out, size_t size, uint8_t small, size_t limit, uint8_t tag8,
              uint8_t tag16) {
  if (size < limit) {
    out += static_cast<char>(small | size);
  } else if (tag8 != 0 && size <= UINT8_MAX) {
    PutBig(out, tag8, static_cast<uint8_t>(size));
  } else if (size <= UINT16_MAX) {
    PutBig(out, tag16, static_cast<uint16_t>(size));
  } else {
    PutBig(out, static_cast<uint8_t>(tag16 + 1), static_cast<uint32_t>(size));
  }
}

// Whether the keys of the table on top are 1 to n; `size` becomes n.
bool IsArray(lua_State* lua, size_t& size) {
  size_t count = 0;
  double most = 0;
  for (lua_pushnil(lua); lua_next(lua, -2) != 0; ++count) {
    lua_pop(lua, 1);
    const double key = lua_type(lua, -1) == LUA_TNUMBER ? lua_tonumber(lua, -1) : 0;
    if (key < 1 || std::floor(key) != key) {
      lua_pop(lua, 1);
      return false;
    }
    most = std::max(most, key);
  }
  size = count;
  return most == static_cast<double>(count);
}

// Packs the value on top of the stack, and removes it.
void PackTop(lua_State* lua, std::string& out, int nesting) {
  LuaMeter::Charge(1);
  luaL_checkstack(lua, 4, "too deep");
  switch (lua_type(lua, -1)) {
    case LUA_TSTRING: {
      const std::string_view text = TextAt(lua, -1);
      LuaMeter::Charge(text.size() / 16);
      PackSize(out, text.size(), 0xA0, 32, 0xD9, 0xDA);
      out += text;
      break;
    }
    case LUA_TBOOLEAN:
      out += lua_toboolean(lua, -1) != 0 ? '\xC3' : '\xC2';
      break;
    case LUA_TNUMBER:
      PackNumber(out, lua_tonumber(lua, -1));
      break;
    case LUA_TTABLE: {
      size_t size = 0;
      if (nesting == kMaxNesting) {
        out += '\xC0';
      } else if (IsArray(lua, size)) {
        PackSize(out, size, 0x90, 16, 0, 0xDC);
        for (size_t i = 1; i <= size; ++i) {
          lua_rawgeti(lua, -1, static_cast<int>(i));
          PackTop(lua, out, nesting + 1);
        }
      } else {
        size = 0;
        for (lua_pushnil(lua); lua_next(lua, -2) != 0; lua_pop(lua, 1)) ++size;
        PackSize(out, size, 0x80, 16, 0, 0xDE);
        lua_pushnil(lua);
        while (lua_next(lua, -2) != 0) {
          lua_pushvalue(lua, -2);
          PackTop(lua, out, nesting + 1);
          PackTop(lua, out, nesting + 1);
        }
      }
      break;
    }
    default:
      out += '\xC0';
  }
  if (out.size() > LuaRegion::most_text_bytes()) luaL_error(lua, "not enough memory");
  lua_pop(lua, 1);
}

int Pack(lua_State* lua) {
  const int count = lua_gettop(lua);
  if (count == 0) return luaL_argerror(lua, 0, "MessagePack pack needs input.");
  std::string out;
  for (int i = 1; i <= count; ++i) {
    lua_pushvalue(lua, i);
    PackTop(lua, out, 0);
  }
  PushText(lua, out);
  return 1;
}

class Unpacker {
 public:
  Unpacker(lua_State* lua, std::string_view bytes) : lua_(lua), bytes_(bytes) {}

  [[nodiscard]] bool AtEnd() const { return at_ == bytes_.size(); }
  [[nodiscard]] size_t at() const { return at_; }

  // Pushes one value.
  void Next() {
    LuaMeter::Charge(1);
    luaL_checkstack(lua_, 4, "too deep");
    const auto tag = static_cast<uint8_t>(Take(1)[0]);
    if (tag <= 0x7F) return lua_pushnumber(lua_, tag);
    if (tag >= 0xE0) return lua_pushnumber(lua_, static_cast<int8_t>(tag));
    if (tag <= 0x8F) return Map(tag & 15U);
    if (tag <= 0x9F) return Array(tag & 15U);
    if (tag <= 0xBF) return PushText(lua_, Take(tag & 31U));
    switch (tag) {
      case 0xC0:
        return lua_pushnil(lua_);
      case 0xC2:
      case 0xC3:
        return lua_pushboolean(lua_, tag == 0xC3);
      case 0xC4:
      case 0xD9:
        return PushText(lua_, Take(Number<uint8_t>()));
      case 0xC5:
      case 0xDA:
        return PushText(lua_, Take(Number<uint16_t>()));
      case 0xC6:
      case 0xDB:
        return PushText(lua_, Take(Number<uint32_t>()));
      case 0xCA:
        return PushFloat<float, uint32_t>();
      case 0xCB:
        return PushFloat<double, uint64_t>();
      case 0xCC:
        return lua_pushnumber(lua_, Number<uint8_t>());
      case 0xCD:
        return lua_pushnumber(lua_, Number<uint16_t>());
      case 0xCE:
        return lua_pushnumber(lua_, Number<uint32_t>());
      case 0xCF:
        return lua_pushnumber(lua_, static_cast<double>(Number<uint64_t>()));
      case 0xD0:
        return lua_pushnumber(lua_, static_cast<int8_t>(Number<uint8_t>()));
      case 0xD1:
        return lua_pushnumber(lua_, static_cast<int16_t>(Number<uint16_t>()));
      case 0xD2:
        return lua_pushnumber(lua_, static_cast<int32_t>(Number<uint32_t>()));
      case 0xD3:
        return lua_pushnumber(lua_, static_cast<double>(static_cast<int64_t>(Number<uint64_t>())));
      case 0xDC:
        return Array(Number<uint16_t>());
      case 0xDD:
        return Array(Number<uint32_t>());
      case 0xDE:
        return Map(Number<uint16_t>());
      case 0xDF:
        return Map(Number<uint32_t>());
      default:
        luaL_error(lua_, "Bad data format in input.");
    }
  }

 private:
  std::string_view Take(size_t size) {
    if (size > bytes_.size() - at_) luaL_error(lua_, "Missing bytes in input.");
    const std::string_view taken = bytes_.substr(at_, size);
    at_ += size;
    return taken;
  }
  template <class Unsigned>
  Unsigned Number() {
    uint64_t number = 0;
    for (const char byte : Take(sizeof(Unsigned)))
      number = number << 8 | static_cast<uint8_t>(byte);
    return static_cast<Unsigned>(number);
  }
  template <class Float, class Bits>
  void PushFloat() {
    const Bits bits = Number<Bits>();
    Float value = 0;
    std::memcpy(&value, &bits, sizeof(value));
    lua_pushnumber(lua_, value);
  }
  void Array(size_t size) {
    ++depth_;
    if (depth_ > 200) luaL_error(lua_, "Bad data format in input.");
    lua_newtable(lua_);
    for (size_t i = 1; i <= size; ++i) {
      Next();
      lua_rawseti(lua_, -2, static_cast<int>(i));
    }
    --depth_;
  }
  void Map(size_t size) {
    ++depth_;
    if (depth_ > 200) luaL_error(lua_, "Bad data format in input.");
    lua_newtable(lua_);
    for (; size > 0; --size) {
      Next();
      Next();
      lua_settable(lua_, -3);
    }
    --depth_;
  }

  lua_State* lua_;
  std::string_view bytes_;
  size_t at_ = 0;
  int depth_ = 0;
};

// Unpacks at most `limit` values (0: all) from `offset` on. If `tell_place`, the offset of the next
// value comes first; -1: the end.
int UnpackSome(lua_State* lua, lua_Integer limit, lua_Integer offset, bool tell_place) {
  const std::string_view bytes = TextAt(lua, 1);
  if (offset < 0 || limit < 0) {
    return luaL_error(lua, "Invalid request to unpack with offset of %d and limit of %d.",
                      static_cast<int>(offset), static_cast<int>(bytes.size()));
  }
  if (static_cast<size_t>(offset) > bytes.size()) {
    return luaL_error(lua, "Start offset %d greater than input length %d.",
                      static_cast<int>(offset), static_cast<int>(bytes.size()));
  }
  const std::string_view from = bytes.substr(static_cast<size_t>(offset));
  Unpacker unpacker(lua, from);
  int count = 0;
  lua_settop(lua, 1);
  while (!unpacker.AtEnd() && (limit == 0 || count < limit)) {
    unpacker.Next();
    ++count;
  }
  if (!tell_place) return count;
  const lua_Integer place =
      unpacker.AtEnd() ? -1 : offset + static_cast<lua_Integer>(unpacker.at());
  luaL_checkstack(lua, 1, "too many results");
  lua_pushinteger(lua, place);
  lua_insert(lua, 2);
  return count + 1;
}

int Unpack(lua_State* lua) { return UnpackSome(lua, 0, 0, false); }
int UnpackOne(lua_State* lua) { return UnpackSome(lua, 1, luaL_optinteger(lua, 2, 0), true); }
int UnpackLimit(lua_State* lua) {
  const lua_Integer offset = luaL_optinteger(lua, 3, 0);  // checked first, on every CPU
  return UnpackSome(lua, luaL_checkinteger(lua, 2), offset, true);
}

}  // namespace

void OpenMsgpack(lua_State* lua) {
  constexpr luaL_Reg kFunctions[] = {{"pack", Pack},
                                     {"unpack", Unpack},
                                     {"unpack_one", UnpackOne},
                                     {"unpack_limit", UnpackLimit},
                                     {nullptr, nullptr}};
  luaL_register(lua, "cmsgpack", kFunctions);
  lua_pop(lua, 1);
}

}  // namespace kvorum::store
