// SPDX-License-Identifier: Apache-2.0
//
// string.find, match, gmatch and gsub, as section 5.4 of the Lua 5.1 manual defines them. Lua's own
// functions can take exponential time within one call, which no hook sees. These pay for each step.
//
// Scripts can see addresses, so the order of the calls into Lua is replicated behaviour.
#include <algorithm>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <utility>

#include "store/lua/lua_libraries.h"
#include "store/lua/lua_meter.h"
#include "store/lua/pattern_matcher.h"

namespace kvorum::store {

namespace {

using MatchSpan = PatternMatcher::Span;

PatternMatcher MatcherWithAnchor(lua_State* lua, std::string_view subject,
                                 std::string_view pattern) {
  const bool anchored = pattern.starts_with('^');
  return {lua, subject, pattern.substr(anchored ? 1 : 0), anchored};
}

// A pattern without captures has the whole match as its capture 0.
void PushCapture(lua_State* lua, const PatternMatcher& matcher, MatchSpan match, size_t number) {
  using State = PatternMatcher::Capture::State;
  if (number == 0 && matcher.captures().empty()) return PushText(lua, matcher.TextOf(match));
  if (number >= matcher.captures().size()) luaL_error(lua, "invalid capture index");
  const auto& [state, span] = matcher.captures()[number];
  if (state == State::kOpen) luaL_error(lua, "unfinished capture");
  if (state == State::kClosed) return PushText(lua, matcher.TextOf(span));
  lua_pushinteger(lua, static_cast<lua_Integer>(span.begin + 1));
}

// Returns their number, which is at least `least`.
int PushCaptures(lua_State* lua, const PatternMatcher& matcher, MatchSpan match, size_t least = 1) {
  const size_t count = std::max(matcher.captures().size(), least);
  luaL_checkstack(lua, static_cast<int>(count), "too many captures");
  for (size_t number = 0; number < count; ++number) PushCapture(lua, matcher, match, number);
  return static_cast<int>(count);
}

int PushBorders(lua_State* lua, MatchSpan match) {
  lua_pushinteger(lua, static_cast<lua_Integer>(match.begin + 1));
  lua_pushinteger(lua, static_cast<lua_Integer>(match.end));
  return 2;
}

int PushNoMatch(lua_State* lua) {
  lua_pushnil(lua);
  return 1;
}

// The arguments of string.find and string.match.
struct SearchArguments {
  explicit SearchArguments(lua_State* lua) : subject(TextAt(lua, 1)), pattern(TextAt(lua, 2)) {
    const lua_Integer given = luaL_optinteger(lua, 3, 1);
    const auto size = static_cast<lua_Integer>(subject.size());
    from = std::clamp<lua_Integer>(given < 0 ? given + size : given - 1, 0, size);
    LuaMeter::ChargeWork(price::Walks(pattern.size()) / 4);
  }

  std::string_view subject;
  std::string_view pattern;
  size_t from;
};

// Pays for each place with the right first byte, because a text of equal bytes has many.
std::optional<MatchSpan> SearchPlainText(const SearchArguments& search) {
  const auto& [subject, text, from] = search;
  for (size_t at = from; at + text.size() <= subject.size(); ++at) {
    const size_t found = text.empty() ? at : subject.find(text[0], at);
    LuaMeter::AddWork(2 + price::Bytes(std::min(found, subject.size()) - at) / 2);
    LuaMeter::Charge(1);
    if (found == std::string_view::npos) break;
    at = found;
    LuaMeter::Charge(text.size() / 16);
    if (subject.substr(at).starts_with(text)) return MatchSpan{at, at + text.size()};
  }
  return std::nullopt;
}

int StringFind(lua_State* lua) {
  const SearchArguments search(lua);
  if (lua_toboolean(lua, 4) != 0 ||
      search.pattern.find_first_of("$%(*+-.?[^") == std::string_view::npos) {
    const std::optional<MatchSpan> match = SearchPlainText(search);
    return match ? PushBorders(lua, *match) : PushNoMatch(lua);
  }
  PatternMatcher matcher = MatcherWithAnchor(lua, search.subject, search.pattern);
  const std::optional<MatchSpan> match = matcher.Search(search.from);
  if (!match) return PushNoMatch(lua);
  const int borders = PushBorders(lua, *match);
  return borders + PushCaptures(lua, matcher, *match, /*least=*/0);
}

int StringMatch(lua_State* lua) {
  const SearchArguments search(lua);
  PatternMatcher matcher = MatcherWithAnchor(lua, search.subject, search.pattern);
  const std::optional<MatchSpan> match = matcher.Search(search.from);
  return match ? PushCaptures(lua, matcher, *match) : PushNoMatch(lua);
}

// An empty match must not be found again.
size_t NextSearchAfter(MatchSpan match) { return std::max(match.end, match.begin + 1); }

// The iterator of string.gmatch.
int NextMatch(lua_State* lua) {
  constexpr int kSubject = lua_upvalueindex(1);
  constexpr int kPattern = lua_upvalueindex(2);
  constexpr int kFrom = lua_upvalueindex(3);
  PatternMatcher matcher(lua, TextAt(lua, kSubject), TextAt(lua, kPattern), /*anchored=*/false);
  const std::optional<MatchSpan> match = matcher.Search(lua_tointeger(lua, kFrom));
  if (!match) return 0;
  lua_pushinteger(lua, static_cast<lua_Integer>(NextSearchAfter(*match)));
  lua_replace(lua, kFrom);
  return PushCaptures(lua, matcher, *match);
}

int StringGmatch(lua_State* lua) {
  for (const int argument : {1, 2}) luaL_checkstring(lua, argument);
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
    if (size_ <= LuaRegion::most_text_bytes()) text_ += more;
    size_ += more.size();
  }
  void operator+=(char byte) {
    if (size_++ <= LuaRegion::most_text_bytes()) text_ += byte;
  }
  [[nodiscard]] size_t size() const { return size_; }
  [[nodiscard]] const std::string& text() const { return text_; }
  // A replacement function may call gsub again. With a work limit, all of them share the size.
  [[nodiscard]] bool TooLarge() const {
    return size_ + (LuaMeter::limits_work() ? outer_bytes_ : 0) > LuaRegion::most_text_bytes();
  }

 private:
  static inline Replaced* innermost = nullptr;

  Replaced* outer_;
  size_t outer_bytes_ = 0;
  size_t size_ = 0;
  std::string text_;
};

constexpr int kReplacementArgument = 3;

// "%0" is the whole match, "%1" to "%9" are captures, and any other byte after '%' is itself.
void ExpandTemplate(lua_State* lua, const PatternMatcher& matcher, MatchSpan match, Replaced& out) {
  std::string_view rest = TextAt(lua, kReplacementArgument);
  LuaMeter::ChargeWork(price::Walks(rest.size()) / 2);
  for (;;) {
    const size_t percent = std::min(rest.find('%'), rest.size());
    out += rest.substr(0, percent);
    if (percent + 1 >= rest.size()) return;
    const char escaped = rest[percent + 1];
    rest.remove_prefix(percent + 2);
    if (escaped == '0') {
      out += matcher.TextOf(match);
    } else if (escaped >= '1' && escaped <= '9') {
      PushCapture(lua, matcher, match, escaped - '1');
      LuaMeter::ChargeWork(0);
      out += TextAt(lua, -1);
      lua_pop(lua, 1);
    } else {
      out += escaped;
    }
  }
}

// Takes what a function or table gave off the stack. With false or nil, the match stays.
void AppendAnswer(lua_State* lua, std::string_view matched, Replaced& out) {
  const bool replaces = lua_toboolean(lua, -1) != 0;
  if (replaces && lua_isstring(lua, -1) == 0) {
    luaL_error(lua, "invalid replacement value (a %s)", luaL_typename(lua, -1));
  }
  out += replaces ? TextAt(lua, -1) : matched;
  lua_pop(lua, 1);
}

void AppendFromFunction(lua_State* lua, const PatternMatcher& matcher, MatchSpan match,
                        Replaced& out) {
  lua_pushvalue(lua, kReplacementArgument);
  lua_call(lua, PushCaptures(lua, matcher, match), 1);
  AppendAnswer(lua, matcher.TextOf(match), out);
}

void AppendFromTable(lua_State* lua, const PatternMatcher& matcher, MatchSpan match,
                     Replaced& out) {
  PushCapture(lua, matcher, match, 0);
  lua_gettable(lua, kReplacementArgument);
  AppendAnswer(lua, matcher.TextOf(match), out);
}

int StringGsub(lua_State* lua) {
  const std::string_view subject = TextAt(lua, 1);
  PatternMatcher matcher = MatcherWithAnchor(lua, subject, TextAt(lua, 2));
  auto* append = ExpandTemplate;
  if (lua_isfunction(lua, kReplacementArgument)) {
    append = AppendFromFunction;
  } else if (lua_istable(lua, kReplacementArgument)) {
    append = AppendFromTable;
  } else if (lua_isstring(lua, kReplacementArgument) == 0) {
    luaL_argerror(lua, kReplacementArgument, "string/function/table expected");
  }
  lua_Integer most = luaL_optinteger(lua, 4, static_cast<lua_Integer>(subject.size() + 1));
  if (matcher.anchored()) most = std::min<lua_Integer>(most, 1);
  Replaced out;
  lua_Integer count = 0;
  size_t copied = 0;
  for (size_t from = 0; count < most; ++count) {
    const std::optional<MatchSpan> match = matcher.Search(from);
    if (!match) break;
    out += matcher.TextOf({copied, match->begin});
    const size_t before = out.size();
    append(lua, matcher, *match, out);
    LuaMeter::Charge((out.size() - before) / 16);
    if (out.TooLarge()) luaL_error(lua, "not enough memory");
    copied = match->end;
    from = NextSearchAfter(*match);
  }
  out += subject.substr(copied);
  PushText(lua, out.text());
  lua_pushinteger(lua, count);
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
