// SPDX-License-Identifier: Apache-2.0
//
// string.find, match, gmatch and gsub, as section 5.4.1 of the Lua 5.1 manual defines them. Lua's
// own functions can take exponential time within one call, which no hook sees, and their recursion
// can use up the stack. These pay for each step.
#include <algorithm>
#include <array>
#include <cstdint>
#include <string>
#include <string_view>
#include <utility>

#include "store/lua/lua_libraries.h"
#include "store/lua/lua_meter.h"

namespace kvorum::store {

namespace {

constexpr size_t kMaxCaptures = 32;
constexpr int kMaxDepth = 2000;

bool IsLower(uint8_t c) { return c >= 'a' && c <= 'z'; }
bool IsUpper(uint8_t c) { return c >= 'A' && c <= 'Z'; }
bool IsDigit(uint8_t c) { return c >= '0' && c <= '9'; }
bool IsSpace(uint8_t c) { return c == ' ' || (c >= '\t' && c <= '\r'); }
bool IsControl(uint8_t c) { return c < 0x20 || c == 0x7F; }
bool IsLetter(uint8_t c) { return IsLower(c) || IsUpper(c); }
bool IsPunctuation(uint8_t c) { return c > 0x20 && c < 0x7F && !IsLetter(c) && !IsDigit(c); }
bool IsHex(uint8_t c) { return IsDigit(c) || (c >= 'a' && c <= 'f') || (c >= 'A' && c <= 'F'); }

// "%a" and similar classes. A capital letter means the opposite. All other characters mean
// themselves.
bool InClass(uint8_t c, uint8_t name) {
  bool in = false;
  switch (name | 0x20) {
    case 'a':
      in = IsLetter(c);
      break;
    case 'c':
      in = IsControl(c);
      break;
    case 'd':
      in = IsDigit(c);
      break;
    case 'l':
      in = IsLower(c);
      break;
    case 'p':
      in = IsPunctuation(c);
      break;
    case 's':
      in = IsSpace(c);
      break;
    case 'u':
      in = IsUpper(c);
      break;
    case 'w':
      in = IsLetter(c) || IsDigit(c);
      break;
    case 'x':
      in = IsHex(c);
      break;
    case 'z':
      in = c == 0;
      break;
    default:
      return name == c;
  }
  if (!IsLetter(name)) return name == c;
  return IsUpper(name) ? !in : in;
}

class Matcher {
 public:
  static constexpr size_t kNone = SIZE_MAX;
  struct Capture {
    size_t from = 0;
    size_t length = 0;
    enum class Kind : uint8_t { kOpen, kText, kPosition } kind = Kind::kOpen;
  };

  Matcher(lua_State* lua, std::string_view text, std::string_view pattern)
      : lua_(lua), text_(text), pattern_(pattern) {}

  // The end of the match that begins at `at`, or kNone.
  size_t MatchAt(size_t at) {
    captures_ = 0;
    return Match(at, 0);
  }

  // Pushes capture number i. If there are no captures and `whole` is set, number 0 is the whole
  // match.
  void Push(size_t i, size_t from, size_t end) const {
    if (i >= captures_) {
      if (i > 0) luaL_error(lua_, "invalid capture index");
      PushText(text_.substr(from, end - from));
      return;
    }
    const Capture& capture = list_[i];
    if (capture.kind == Capture::Kind::kOpen) luaL_error(lua_, "unfinished capture");
    if (capture.kind == Capture::Kind::kPosition) {
      lua_pushinteger(lua_, static_cast<lua_Integer>(capture.from + 1));
    } else {
      PushText(text_.substr(capture.from, capture.length));
    }
  }
  // Pushes all captures. If there are none, pushes the whole match (unless `none_is_fine`).
  int PushAll(size_t from, size_t end, bool none_is_fine) const {
    const size_t count = captures_ == 0 && !none_is_fine ? 1 : captures_;
    luaL_checkstack(lua_, static_cast<int>(count), "too many captures");
    for (size_t i = 0; i < count; ++i) Push(i, from, end);
    return static_cast<int>(count);
  }

 private:
  void PushText(std::string_view text) const { lua_pushlstring(lua_, text.data(), text.size()); }
  [[nodiscard]] uint8_t PatternAt(size_t p) const {
    return p < pattern_.size() ? static_cast<uint8_t>(pattern_[p]) : 0;
  }

  // Returns the place behind the single-character class at p.
  size_t ClassEnd(size_t p) const {
    const uint8_t c = PatternAt(p++);
    if (c == '%') {
      if (p >= pattern_.size()) luaL_error(lua_, "malformed pattern (ends with '%%')");
      return p + 1;
    }
    if (c != '[') return p;
    if (PatternAt(p) == '^') ++p;
    do {  // a ']' at the very beginning belongs to the class
      if (p >= pattern_.size()) luaL_error(lua_, "malformed pattern (missing ']')");
      const bool escapes = PatternAt(p) == '%';
      ++p;
      if (escapes && p < pattern_.size()) ++p;
    } while (PatternAt(p) != ']' || p >= pattern_.size());
    return p + 1;
  }

  // `p` is at '[', `end` behind ']'.
  [[nodiscard]] bool InSet(uint8_t c, size_t p, size_t end) const {
    bool wanted = true;
    ++p;
    if (PatternAt(p) == '^') {
      wanted = false;
      ++p;
    }
    for (--end; p < end; ++p) {
      if (PatternAt(p) == '%') {
        ++p;
        if (InClass(c, PatternAt(p))) return wanted;
      } else if (PatternAt(p + 1) == '-' && p + 2 < end) {
        if (PatternAt(p) <= c && c <= PatternAt(p + 2)) return wanted;
        p += 2;
      } else if (PatternAt(p) == c) {
        return wanted;
      }
    }
    return !wanted;
  }

  [[nodiscard]] bool SingleMatch(size_t s, size_t p, size_t end) const {
    if (s >= text_.size()) return false;
    const auto c = static_cast<uint8_t>(text_[s]);
    switch (PatternAt(p)) {
      case '.':
        return true;
      case '%':
        return InClass(c, PatternAt(p + 1));
      case '[':
        return InSet(c, p, end);
      default:
        return PatternAt(p) == c;
    }
  }

  size_t Match(size_t s, size_t p) {
    if (++depth_ > kMaxDepth) luaL_error(lua_, "pattern too complex");
    const size_t end = MatchHere(s, p);
    --depth_;
    return end;
  }

  size_t MatchHere(size_t s, size_t p) {
    while (p < pattern_.size()) {
      LuaMeter::Charge(1);
      const uint8_t c = PatternAt(p);
      const uint8_t next = PatternAt(p + 1);
      if (c == '(') return Open(s, p);
      if (c == ')') return Close(s, p + 1);
      if (c == '$' && p + 1 == pattern_.size()) return s == text_.size() ? s : kNone;
      if (c == '%' && next == 'b') {
        s = Balance(s, p + 2);
        if (s == kNone) return kNone;
        p += 4;
        continue;
      }
      if (c == '%' && next == 'f') {
        p += 2;
        if (PatternAt(p) != '[') luaL_error(lua_, "missing '[' after '%%f' in pattern");
        const size_t end = ClassEnd(p);
        const uint8_t before = s == 0 ? 0 : static_cast<uint8_t>(text_[s - 1]);
        const uint8_t here = s == text_.size() ? 0 : static_cast<uint8_t>(text_[s]);
        if (InSet(before, p, end) || !InSet(here, p, end)) return kNone;
        p = end;
        continue;
      }
      if (c == '%' && IsDigit(next)) {
        s = Again(s, next);
        if (s == kNone) return kNone;
        p += 2;
        continue;
      }
      const size_t end = ClassEnd(p);
      const uint8_t suffix = PatternAt(end);
      if (suffix == '*' || suffix == '+') return Longest(s, p, end, suffix == '+' ? 1 : 0);
      if (suffix == '-') return Shortest(s, p, end);
      const bool fits = SingleMatch(s, p, end);
      if (suffix == '?') {
        if (fits) {
          const size_t with = Match(s + 1, end + 1);
          if (with != kNone) return with;
        }
        p = end + 1;
        continue;
      }
      if (!fits) return kNone;
      ++s;
      p = end;
    }
    return s;
  }

  size_t Longest(size_t s, size_t p, size_t end, size_t least) {
    size_t count = 0;
    while (SingleMatch(s + count, p, end)) ++count;
    LuaMeter::Charge(count);
    for (;; --count) {
      if (count < least) return kNone;
      const size_t rest = Match(s + count, end + 1);
      if (rest != kNone) return rest;
      if (count == 0) return kNone;
    }
  }

  size_t Shortest(size_t s, size_t p, size_t end) {
    for (;; ++s) {
      const size_t rest = Match(s, end + 1);
      if (rest != kNone) return rest;
      if (!SingleMatch(s, p, end)) return kNone;
    }
  }

  size_t Open(size_t s, size_t p) {
    if (captures_ >= kMaxCaptures) luaL_error(lua_, "too many captures");
    const bool position = PatternAt(p + 1) == ')';
    list_[captures_++] = {s, 0, position ? Capture::Kind::kPosition : Capture::Kind::kOpen};
    const size_t end = Match(s, p + (position ? 2 : 1));
    if (end == kNone) --captures_;
    return end;
  }

  size_t Close(size_t s, size_t p) {
    size_t i = captures_;
    while (i > 0 && list_[i - 1].kind != Capture::Kind::kOpen) --i;
    if (i == 0) luaL_error(lua_, "invalid pattern capture");
    Capture& capture = list_[i - 1];
    capture.length = s - capture.from;
    capture.kind = Capture::Kind::kText;
    const size_t end = Match(s, p);
    if (end == kNone) capture.kind = Capture::Kind::kOpen;
    return end;
  }

  size_t Balance(size_t s, size_t p) const {
    if (p + 1 >= pattern_.size()) luaL_error(lua_, "unbalanced pattern");
    if (s >= text_.size() || text_[s] != pattern_[p]) return kNone;
    size_t open = 1;
    while (++s < text_.size()) {
      LuaMeter::Charge(1);
      if (text_[s] == pattern_[p + 1]) {
        if (--open == 0) return s + 1;
      } else if (text_[s] == pattern_[p]) {
        ++open;
      }
    }
    return kNone;
  }

  // Matches "%1": the same text as that capture.
  size_t Again(size_t s, uint8_t digit) const {
    const size_t i = digit - '1';
    if (i >= captures_ || list_[i].kind == Capture::Kind::kOpen) {
      luaL_error(lua_, "invalid capture index");
    }
    if (list_[i].kind == Capture::Kind::kPosition) return kNone;
    const std::string_view text = text_.substr(list_[i].from, list_[i].length);
    LuaMeter::Charge(text.size());
    return text_.substr(s).starts_with(text) ? s + text.size() : kNone;
  }

  lua_State* lua_;
  std::string_view text_;
  std::string_view pattern_;
  std::array<Capture, kMaxCaptures> list_{};
  size_t captures_ = 0;
  int depth_ = 0;
};

std::string_view Text(lua_State* lua, int at) {
  size_t size = 0;
  const char* const text = luaL_checklstring(lua, at, &size);
  return {text, size};
}

int Find(lua_State* lua, bool find) {
  const std::string_view text = Text(lua, 1);
  std::string_view pattern = Text(lua, 2);
  const lua_Integer given = luaL_optinteger(lua, 3, 1);
  const auto size = static_cast<lua_Integer>(text.size());
  const auto first =
      static_cast<size_t>(std::clamp<lua_Integer>(given < 0 ? given + size : given - 1, 0, size));
  LuaMeter::ChargeWork(price::Walks(pattern.size()) / 4);
  if (find && (lua_toboolean(lua, 4) != 0 ||
               pattern.find_first_of("^$*+?.([%-") == std::string_view::npos)) {
    // Plain text. A search text of many equal bytes costs as much as a pattern.
    for (size_t at = first; at + pattern.size() <= text.size(); ++at) {
      const size_t from = at;
      at = pattern.empty() ? at : text.find(pattern[0], at);
      LuaMeter::AddWork(2 + price::Bytes(std::min(at, text.size()) - from) / 2);
      LuaMeter::Charge(1);
      if (at == std::string_view::npos) break;
      LuaMeter::Charge(pattern.size() / 16);
      if (text.substr(at).starts_with(pattern)) {
        lua_pushinteger(lua, static_cast<lua_Integer>(at + 1));
        lua_pushinteger(lua, static_cast<lua_Integer>(at + pattern.size()));
        return 2;
      }
    }
    lua_pushnil(lua);
    return 1;
  }
  const bool anchored = pattern.starts_with('^');
  if (anchored) pattern.remove_prefix(1);
  Matcher matcher(lua, text, pattern);
  for (size_t at = first; at <= text.size(); ++at) {
    const size_t end = matcher.MatchAt(at);
    if (end != Matcher::kNone) {
      if (!find) return matcher.PushAll(at, end, false);
      lua_pushinteger(lua, static_cast<lua_Integer>(at + 1));
      lua_pushinteger(lua, static_cast<lua_Integer>(end));
      return 2 + matcher.PushAll(at, end, true);
    }
    if (anchored) break;
  }
  lua_pushnil(lua);
  return 1;
}

int StringFind(lua_State* lua) { return Find(lua, true); }
int StringMatch(lua_State* lua) { return Find(lua, false); }

// The upvalues are the text, the pattern, and where to continue.
int NextMatch(lua_State* lua) {
  const std::string_view text = Text(lua, lua_upvalueindex(1));
  Matcher matcher(lua, text, Text(lua, lua_upvalueindex(2)));
  for (auto at = static_cast<size_t>(lua_tointeger(lua, lua_upvalueindex(3))); at <= text.size();
       ++at) {
    const size_t end = matcher.MatchAt(at);
    if (end == Matcher::kNone) continue;
    lua_pushinteger(lua, static_cast<lua_Integer>(end == at ? end + 1 : end));
    lua_replace(lua, lua_upvalueindex(3));
    return matcher.PushAll(at, end, false);
  }
  return 0;
}

int StringGmatch(lua_State* lua) {
  Text(lua, 1);
  Text(lua, 2);
  lua_settop(lua, 2);
  lua_pushinteger(lua, 0);
  lua_pushcclosure(lua, NextMatch, 3);
  return 1;
}

// The result of string.gsub, which lies outside of Lua's region. Beyond the size of the region it
// is only counted, because a single replacement can repeat a long match a million times.
class Replaced {
 public:
  Replaced() : outer_(std::exchange(innermost, this)) {
    outer_bytes_ = outer_ == nullptr ? 0 : outer_->outer_bytes_ + outer_->text_.size();
  }
  Replaced(const Replaced&) = delete;
  Replaced& operator=(const Replaced&) = delete;
  ~Replaced() { innermost = outer_; }

  void operator+=(std::string_view more) {
    if (size_ <= LuaRegion::kBytes) text_ += more;
    size_ += more.size();
  }
  void operator+=(char byte) {
    if (size_++ <= LuaRegion::kBytes) text_ += byte;
  }
  [[nodiscard]] size_t size() const { return size_; }
  [[nodiscard]] const std::string& text() const { return text_; }
  // A replacement function may call gsub again. With a work limit, all of them share the size.
  [[nodiscard]] bool TooLarge() const {
    return size_ + (LuaMeter::limits_work() ? outer_bytes_ : 0) > LuaRegion::kBytes;
  }

 private:
  static inline Replaced* innermost = nullptr;

  Replaced* outer_;
  size_t outer_bytes_ = 0;
  size_t size_ = 0;
  std::string text_;
};

// Appends the replacement of the match to `out`.
void Substitute(lua_State* lua, const Matcher& matcher, std::string_view text, size_t from,
                size_t end, Replaced& out) {
  const int type = lua_type(lua, 3);
  const std::string_view whole = text.substr(from, end - from);
  if (type == LUA_TSTRING || type == LUA_TNUMBER) {
    const std::string_view with = Text(lua, 3);
    LuaMeter::ChargeWork(price::Walks(with.size()) / 2);
    for (size_t i = 0; i < with.size(); ++i) {
      if (with[i] != '%') {
        out += with[i];
        continue;
      }
      if (++i == with.size()) break;
      const char behind = with[i];
      if (behind == '0') {
        out += whole;
      } else if (IsDigit(static_cast<uint8_t>(behind))) {
        matcher.Push(static_cast<size_t>(behind - '1'), from, end);
        LuaMeter::ChargeWork(0);
        out += Text(lua, -1);
        lua_pop(lua, 1);
      } else {
        out += behind;
      }
    }
    return;
  }
  if (type == LUA_TFUNCTION) {
    lua_pushvalue(lua, 3);
    const int count = matcher.PushAll(from, end, false);
    lua_call(lua, count, 1);
  } else {
    matcher.Push(0, from, end);
    lua_gettable(lua, 3);
  }
  if (lua_toboolean(lua, -1) == 0) {
    out += whole;
  } else if (lua_isstring(lua, -1) == 0) {
    luaL_error(lua, "invalid replacement value (a %s)", luaL_typename(lua, -1));
  } else {
    out += Text(lua, -1);
  }
  lua_pop(lua, 1);
}

int StringGsub(lua_State* lua) {
  const std::string_view text = Text(lua, 1);
  std::string_view pattern = Text(lua, 2);
  const int type = lua_type(lua, 3);
  luaL_argcheck(
      lua,
      type == LUA_TNUMBER || type == LUA_TSTRING || type == LUA_TFUNCTION || type == LUA_TTABLE, 3,
      "string/function/table expected");
  const lua_Integer most = luaL_optinteger(lua, 4, static_cast<lua_Integer>(text.size() + 1));
  const bool anchored = pattern.starts_with('^');
  if (anchored) pattern.remove_prefix(1);
  Matcher matcher(lua, text, pattern);
  Replaced out;
  lua_Integer done = 0;
  for (size_t at = 0; done < most;) {
    const size_t end = matcher.MatchAt(at);
    if (end != Matcher::kNone) {
      ++done;
      const size_t before = out.size();
      Substitute(lua, matcher, text, at, end, out);
      LuaMeter::Charge((out.size() - before) / 16);
      if (out.TooLarge()) luaL_error(lua, "not enough memory");
    }
    if (end != Matcher::kNone && end > at) {
      at = end;
    } else if (at < text.size()) {
      out += text[at++];
    } else {
      at = text.size();
      break;
    }
    if (anchored || done >= most) {
      out += text.substr(at);
      break;
    }
  }
  if (most <= 0) out += text;
  lua_pushlstring(lua, out.text().data(), out.text().size());
  lua_pushinteger(lua, done);
  return 2;
}

}  // namespace

void OpenPatterns(lua_State* lua) {
  constexpr luaL_Reg kFunctions[] = {{"find", StringFind},
                                     {"match", StringMatch},
                                     {"gmatch", StringGmatch},
                                     {"gsub", StringGsub},
                                     {nullptr, nullptr}};
  luaL_register(lua, "string", kFunctions);
  lua_pop(lua, 1);
}

}  // namespace kvorum::store
