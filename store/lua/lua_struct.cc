// SPDX-License-Identifier: Apache-2.0
//
// Redis's library `struct` (after Roberto Ierusalimschy's): numbers and strings as the bytes of a C
// struct.
//
//   > <  big and little endian      x    a byte of padding    f d   float, double
//   !n   alignment                  b B h H l L i<n> I<n>     integers; a capital has no sign
//   s    ends with a zero           c<n> n bytes; c0: the whole string, or as many bytes as the
//                                        number that was read before it
#include <algorithm>
#include <cstdint>
#include <cstring>
#include <string>
#include <string_view>

#include "base/truncate.h"
#include "store/lua/lua_libraries.h"
#include "store/lua/lua_meter.h"

namespace kvorum::store {

namespace {

class Format {
 public:
  Format(lua_State* lua, std::string_view text) : lua_(lua), text_(text) {
    LuaMeter::ChargeWork(price::Walks(text.size()) / 2);
  }

  // Moves to the next item that takes bytes. False: there is none.
  bool Next(size_t offset) {
    while (at_ < text_.size()) {
      kind = text_[at_++];
      size = 0;
      padding = 0;
      switch (kind) {
        case ' ':
          continue;
        case '>':
          big_endian = true;
          continue;
        case '<':
          big_endian = false;
          continue;
        case '!':
          align_ = Number(8);
          if (align_ == 0 || (align_ & (align_ - 1)) != 0) {
            luaL_error(lua_, "alignment is not a power of 2");
          }
          continue;
        default:
          TakeSize();
          if (size > 1 && kind != 'c' && kind != 's') {
            const size_t align = std::min(size, align_);
            if ((align & (align - 1)) == 0) padding = (align - offset % align) % align;
          }
          return true;
      }
    }
    return false;
  }

  char kind = 0;
  size_t size = 0;
  size_t padding = 0;  // before the item
  bool big_endian = false;
  [[nodiscard]] bool IsInteger() const {
    return std::string_view("bBhHlLiIT").find(kind) != std::string_view::npos;
  }
  [[nodiscard]] bool IsSigned() const { return kind >= 'a' && kind != 'T'; }

 private:
  size_t Number(size_t by_default) {
    if (at_ >= text_.size() || text_[at_] < '0' || text_[at_] > '9') return by_default;
    size_t number = 0;
    while (at_ < text_.size() && text_[at_] >= '0' && text_[at_] <= '9') {
      number = number * 10 + static_cast<size_t>(text_[at_++] - '0');
      if (number > LuaRegion::kBytes) luaL_error(lua_, "integral size overflow");
    }
    return number;
  }
  void TakeSize() {
    switch (kind) {
      case 'b':
      case 'B':
      case 'x':
        size = 1;
        return;
      case 'h':
      case 'H':
        size = 2;
        return;
      case 'l':
      case 'L':
      case 'T':
      case 'd':
        size = 8;
        return;
      case 'f':
        size = 4;
        return;
      case 'i':
      case 'I':
        size = Number(4);
        if (size == 0 || size > 32) {
          luaL_error(lua_, "integral size %d is larger than limit of %d", static_cast<int>(size),
                     32);
        }
        return;
      case 'c':
        size = Number(1);
        return;
      case 's':
        return;
      default:
        luaL_error(lua_, "invalid format option '%c'", kind);
    }
  }

  lua_State* lua_;
  std::string_view text_;
  size_t at_ = 0;
  size_t align_ = 1;
};

void AppendInteger(std::string& out, const Format& format, double number) {
  const uint64_t bits = TruncateToUnsigned(number);
  const char fill = number < 0 ? '\xFF' : '\0';
  std::string bytes(format.size, fill);
  for (size_t i = 0; i < std::min<size_t>(format.size, 8); ++i) {
    bytes[i] = static_cast<char>(bits >> (8 * i));
  }
  if (format.big_endian) std::reverse(bytes.begin(), bytes.end());
  out += bytes;
}

template <class Float>
void AppendFloat(std::string& out, bool big_endian, double number) {
  const auto value = static_cast<Float>(number);
  char bytes[sizeof(Float)];
  std::memcpy(bytes, &value, sizeof(Float));
  if (big_endian) std::reverse(bytes, bytes + sizeof(Float));
  out.append(bytes, sizeof(Float));
}

int Pack(lua_State* lua) {
  Format format(lua, TextAt(lua, 1));
  std::string out;
  int argument = 2;
  while (format.Next(out.size())) {
    out.append(format.padding, '\0');
    if (format.IsInteger()) {
      AppendInteger(out, format, luaL_checknumber(lua, argument++));
    } else if (format.kind == 'x') {
      out += '\0';
    } else if (format.kind == 'f') {
      AppendFloat<float>(out, format.big_endian, luaL_checknumber(lua, argument++));
    } else if (format.kind == 'd') {
      AppendFloat<double>(out, format.big_endian, luaL_checknumber(lua, argument++));
    } else {
      const std::string_view text = TextAt(lua, argument++);
      const size_t size = format.kind == 's' || format.size == 0 ? text.size() : format.size;
      luaL_argcheck(lua, text.size() >= size, argument - 1, "string too short");
      out += text.substr(0, size);
      if (format.kind == 's') out += '\0';
    }
    if (out.size() > LuaRegion::most_text_bytes()) return luaL_error(lua, "not enough memory");
  }
  LuaMeter::Charge(out.size() / 16);
  PushText(lua, out);
  return 1;
}

double IntegerFrom(std::string bytes, const Format& format) {
  if (format.big_endian) std::reverse(bytes.begin(), bytes.end());
  uint64_t bits = 0;
  for (size_t i = std::min<size_t>(bytes.size(), 8); i-- > 0;) {
    bits = bits << 8 | static_cast<uint8_t>(bytes[i]);
  }
  if (!format.IsSigned()) return static_cast<double>(bits);
  if (bytes.size() < 8) {
    const uint64_t sign = uint64_t{1} << (8 * bytes.size() - 1);
    bits = (bits ^ sign) - sign;
  }
  return static_cast<double>(static_cast<int64_t>(bits));
}

template <class Float>
double FloatFrom(std::string bytes, bool big_endian) {
  if (big_endian) std::reverse(bytes.begin(), bytes.end());
  Float value = 0;
  std::memcpy(&value, bytes.data(), sizeof(Float));
  return value;
}

int Unpack(lua_State* lua) {
  Format format(lua, TextAt(lua, 1));
  const std::string_view data = TextAt(lua, 2);
  const lua_Integer from = luaL_optinteger(lua, 3, 1);
  luaL_argcheck(lua, from >= 1, 3, "offset must be 1 or greater");
  auto at = static_cast<size_t>(from - 1);
  int results = 0;
  const auto take = [&](size_t size) {
    if (at > data.size() || size > data.size() - at) luaL_argerror(lua, 2, "data string too short");
    const std::string_view bytes = data.substr(at, size);
    at += size;
    return bytes;
  };
  while (format.Next(at)) {
    take(format.padding);
    luaL_checkstack(lua, 2, "too many results");
    if (format.kind == 'x') {
      take(1);
      continue;
    }
    if (format.IsInteger()) {
      lua_pushnumber(lua, IntegerFrom(std::string(take(format.size)), format));
    } else if (format.kind == 'f') {
      lua_pushnumber(lua, FloatFrom<float>(std::string(take(4)), format.big_endian));
    } else if (format.kind == 'd') {
      lua_pushnumber(lua, FloatFrom<double>(std::string(take(8)), format.big_endian));
    } else if (format.kind == 's') {
      const size_t end = at > data.size() ? std::string_view::npos : data.find('\0', at);
      if (end == std::string_view::npos) LuaMeter::AddWork(price::Bytes(data.size()) / 2);
      if (end == std::string_view::npos) return luaL_error(lua, "unfinished string in data");
      PushText(lua, take(end - at));
      take(1);
    } else {
      size_t size = format.size;
      if (size == 0) {
        if (results == 0 || lua_isnumber(lua, -1) == 0) {
          return luaL_error(lua, "format 'c0' needs a previous size");
        }
        const lua_Number wanted = lua_tonumber(lua, -1);
        if (!(wanted >= 0) || wanted > static_cast<lua_Number>(data.size())) {
          return luaL_argerror(lua, 2, "data string too short");
        }
        size = static_cast<size_t>(wanted);
        lua_pop(lua, 1);
        --results;
      }
      PushText(lua, take(size));
    }
    ++results;
  }
  lua_pushinteger(lua, static_cast<lua_Integer>(at + 1));
  return results + 1;
}

int Size(lua_State* lua) {
  Format format(lua, TextAt(lua, 1));
  size_t size = 0;
  while (format.Next(size)) {
    if (format.kind == 's' || (format.kind == 'c' && format.size == 0)) {
      return luaL_argerror(lua, 1, "variable-length format");
    }
    size += format.padding + format.size;
  }
  lua_pushinteger(lua, static_cast<lua_Integer>(size));
  return 1;
}

}  // namespace

void OpenStruct(lua_State* lua) {
  constexpr luaL_Reg kFunctions[] = {
      {"pack", Pack}, {"unpack", Unpack}, {"size", Size}, {nullptr, nullptr}};
  luaL_register(lua, "struct", kFunctions);
  lua_pop(lua, 1);
}

}  // namespace kvorum::store
