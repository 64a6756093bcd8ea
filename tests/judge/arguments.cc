// SPDX-License-Identifier: Apache-2.0
#include "tests/judge/arguments.h"

#include <algorithm>
#include <array>
#include <iterator>
#include <span>

#include "resp/format.h"
#include "tests/judge/clock.h"

namespace kvorum::judge {

namespace {

using Choices = std::span<const std::string_view>;

std::string Pick(Rng& rng, Choices from) { return std::string(from[rng.Below(from.size())]); }

std::string Small(Rng& rng, int64_t low, int64_t high) {
  return std::to_string(rng.Between(low, high));
}

// A strict parser reads all numbers in texts of the product and Redis. So there are also numbers
// here that it must refuse.
std::string Integer(Arguments& a) {
  constexpr std::string_view kEdges[] = {"9223372036854775807",
                                         "-9223372036854775808",
                                         "9223372036854775808",
                                         "4294967296",
                                         "007",
                                         "-0",
                                         "+1",
                                         "1 ",
                                         "",
                                         "x",
                                         "1.5"};
  if (a.rng().OneIn(1, 20)) return Pick(a.rng(), kEdges);
  return a.rng().OneIn(1, 4) ? Small(a.rng(), -300, 300) : Small(a.rng(), -5, 12);
}

std::string Count(Arguments& a) { return a.rng().OneIn(1, 8) ? Integer(a) : Small(a.rng(), 0, 10); }

// Numbers that are exact in binary, because other sums end in Redis's rounding errors, where Kvorum
// calculates in decimal. No hexadecimal, which Redis reads and Kvorum does not.
std::string Float(Arguments& a) {
  constexpr std::string_view kFloats[] = {"0.5",   "-.25",   "5.",   "1e3", "0.3125e1", "-0",
                                          "2e-1x", "inf",    "-inf", "nan", "+2",       ".",
                                          "1e",    "1e5000", "+inf", "",    " 1",       "1e5"};
  if (a.rng().OneIn(1, 3)) return Pick(a.rng(), kFloats);
  return Small(a.rng(), -4, 10);
}

// Equal scores are common, so that members decide the order.
std::string Score(Arguments& a) {
  if (a.rng().OneIn(1, 6)) return Float(a);
  return Small(a.rng(), -3, 8) + (a.rng().OneIn(1, 4) ? ".5" : "");
}

// No bound that is empty, begins with a space or is too large for a double: Kvorum refuses them, as
// both refuse such scores.
std::string ScoreBound(Arguments& a) {
  constexpr std::string_view kBounds[] = {"-inf",  "+inf", "inf", "(1", "(3",
                                          "(-inf", "(x",   "-",   "nan"};
  if (a.rng().OneIn(1, 2)) return Pick(a.rng(), kBounds);
  return Small(a.rng(), -3, 8) + (a.rng().OneIn(1, 4) ? ".5" : "");
}

// One of a few words, or (so that small encodings end) of some hundreds; sometimes a long one.
std::string Member(Arguments& a) {
  constexpr std::string_view kMembers[] = {"a", "b", "c", "d", "e", "f", "1", "2", "-3", "", "aa"};
  if (a.rng().OneIn(1, 40)) return std::string(60 + a.rng().Below(10), 'm');
  if (a.rng().OneIn(1, 4)) return Small(a.rng(), 0, 400);
  if (a.rng().OneIn(1, 8)) return "m" + Small(a.rng(), 0, 400);
  return Pick(a.rng(), kMembers);
}

std::string LexBound(Arguments& a) {
  constexpr std::string_view kBounds[] = {"-", "+", "[a", "(a", "[b", "(c", "[", "(", "a", ""};
  return Pick(a.rng(), kBounds);
}

std::string Value(Arguments& a) {
  switch (a.rng().Below(8)) {
    case 0:
      return Integer(a);
    case 1:
      return Float(a);
    case 2:
      return std::string(a.rng().Below(100), 'v');
    case 3:
      return std::string("\r\n\0$5\xff", a.rng().Below(7));
    default:
      return Member(a);
  }
}

std::string Key(Arguments& a) {
  constexpr std::string_view kFamilies[] = {"strings", "hashes", "lists", "sets", "sorted-sets"};
  const uint64_t number = a.rng().Below(Arguments::kKeysOfFamily);
  if (a.rng().OneIn(1, 25)) return Arguments::Key(Pick(a.rng(), kFamilies), number);
  return Arguments::Key(a.family(), number);
}

std::string OwnKey(Arguments& a) {
  return Arguments::Key(a.family(), a.rng().Below(Arguments::kKeysOfFamily));
}

std::string Pattern(Arguments& a) {
  constexpr std::string_view kPatterns[] = {"*",  "?",    "*1*", "[a-b]", "[^a]", "[b-a]", "\\[x",
                                            "[x", "x\\*", "**1", "[^",    "?\\",  "*:*1",  ""};
  return Pick(a.rng(), kPatterns);
}

std::string Database(Arguments& a) {
  return a.rng().OneIn(1, 8) ? Integer(a) : Small(a.rng(), 0, 2);
}

std::string Seconds(Arguments& a) {
  return a.rng().OneIn(1, 6) ? Integer(a) : Small(a.rng(), 1, 4);
}
std::string Milliseconds(Arguments& a) {
  return a.rng().OneIn(1, 6) ? Integer(a) : Small(a.rng(), 1, 4000);
}
// Longer than any sequence lasts. Redis removes idempotent ids at moments of its own.
std::string Hours(Arguments& a) { return a.rng().OneIn(1, 2) ? "3600" : "7200"; }
// Never the present moment of the judge's clock, see clock.h.
std::string UnixSeconds(Arguments& a) {
  return std::to_string(kFirstMs / 1000 + (a.rng().OneIn(1, 6) ? -1 : a.rng().Between(1, 4)));
}
std::string UnixMilliseconds(Arguments& a) {
  return std::to_string(kFirstMs + 2 * a.rng().Between(-50, 2000) + 1);
}

std::string Bit(Arguments& a) { return a.rng().OneIn(1, 20) ? Integer(a) : Small(a.rng(), 0, 1); }
std::string Offset(Arguments& a) {
  constexpr std::string_view kOffsets[] = {"4294967296", "-1", "#1", "#-1", "x", "8192"};
  return a.rng().OneIn(1, 12) ? Pick(a.rng(), kOffsets) : Small(a.rng(), 0, 70);
}
std::string Encoding(Arguments& a) {
  constexpr std::string_view kEncodings[] = {"u8",  "i8",  "u1",  "i5", "u63",
                                             "i64", "u64", "i65", "8",  "u0"};
  return Pick(a.rng(), kEncodings);
}

std::string StreamId(Arguments& a) {
  constexpr std::string_view kIds[] = {"*", "0", "0-0", "0-1",  "-",   "+",
                                       "$", ">", "5-*", "(1-1", "x-1", "1-"};
  if (a.rng().OneIn(1, 4)) return Pick(a.rng(), kIds);
  const std::string ms = Small(a.rng(), 1, 9);
  return a.rng().OneIn(1, 3) ? ms : ms + "-" + Small(a.rng(), 0, 5);
}
std::string NewStreamId(Arguments& a) {
  return a.rng().OneIn(1, 2)   ? "*"
         : a.rng().OneIn(1, 2) ? Small(a.rng(), 1, 60) + "-*"
                               : StreamId(a);
}

// Not 180: near it, Redis does not find what lies at -180, which is the same place.
std::string Longitude(Arguments& a) {
  constexpr std::string_view kEdges[] = {"-180", "181", "x", "0"};
  return a.rng().OneIn(1, 10) ? Pick(a.rng(), kEdges)
                              : Small(a.rng(), 12, 16) + "." + Small(a.rng(), 0, 999999);
}
// Not 85.05112878: Redis finds only from there what lies there.
std::string Latitude(Arguments& a) {
  constexpr std::string_view kEdges[] = {"-85.05112878", "86", "x", "0"};
  return a.rng().OneIn(1, 10) ? Pick(a.rng(), kEdges)
                              : Small(a.rng(), 36, 39) + "." + Small(a.rng(), 0, 999999);
}
std::string Distance(Arguments& a) {
  return a.rng().OneIn(1, 10) ? Float(a) : Small(a.rng(), 1, 400);
}

std::string Group(Arguments& a) { return a.rng().OneIn(1, 2) ? "g1" : "g2"; }
std::string Consumer(Arguments& a) { return a.rng().OneIn(1, 2) ? "c1" : "c2"; }
std::string Type(Arguments& a) {
  constexpr std::string_view kTypes[] = {"string", "String", "list",   "set",
                                         "zset",   "hash",   "stream", ""};
  return Pick(a.rng(), kTypes);
}
std::string Function(Arguments& a) {
  constexpr std::string_view kNames[] = {"one", "two", "ONE", "Two", "three", "a-b", ""};
  return Pick(a.rng(), Choices(kNames, a.rng().OneIn(1, 20) ? 7 : 2));
}
// With one function at most: if two exist already, Redis may name either in its error.
std::string Library(Arguments& a) {
  constexpr std::string_view kFirstLines[] = {
      "#!lua name=a\n", "#!lua name=b\n", "#!LUA name=\"c\"\n", "#!lua name=a name=b\n",
      "#!lua\n",        "#!lua name=a",   "#!perl name=a\n",    "#!lua name=a x=b\n",
      "return\n"};
  constexpr std::string_view kCode[] = {
      "return redis.call('set', keys[1], args[1])",
      "return redis.call('get', keys[1])",
      "return {keys, args}",
      "return redis.call('lpush', keys[1], args[1])",
      "return redis.pcall('lpush', keys[1], args[1])",
      "local ok, e = pcall(redis.call, 'lpush', keys[1]) return e",
      "return unknown",
      "global = 1",
      "error('x')",
      "redis.setresp(3) return redis.call('incrbyfloat', keys[1], 1.5)",
      "return 1 +"};
  std::string text = Pick(a.rng(), Choices(kFirstLines, a.rng().OneIn(1, 8) ? 9 : 3));
  if (a.rng().OneIn(1, 20)) return text;
  text += "redis.register_function{function_name='" + Function(a) +
          "', callback=function(keys, args) " + Pick(a.rng(), kCode) + " end";
  if (a.rng().OneIn(1, 3)) text += ", flags={'no-writes'}";
  if (a.rng().OneIn(1, 6)) text += ", description='what it does'";
  return text + "}";
}
std::string Cursor(Arguments& a) { return a.rng().OneIn(1, 30) ? "x" : "0"; }
// More than any collection has here, so that SCAN needs one step and its cursor is 0 on both sides.
std::string Everything(Arguments&) { return "100000"; }

struct Kind {
  std::string_view name;
  std::string (*draw)(Arguments&);
};

// A new kind of argument is a line here.
constexpr Kind kKinds[] = {
    {"key", Key},
    {"own-key", OwnKey},
    {"value", Value},
    {"element", Value},
    {"pivot", Member},
    {"field", Member},
    {"member", Member},
    {"string", Value},
    {"integer", Integer},
    {"increment", Integer},
    {"decrement", Integer},
    {"start", Integer},
    {"stop", Integer},
    {"end", Integer},
    {"index", Integer},
    {"rank", Integer},
    {"count", Count},
    {"maxlen", Count},
    {"float", Float},
    {"score", Score},
    {"weight", Score},
    {"min-score", ScoreBound},
    {"max-score", ScoreBound},
    {"min-lex", LexBound},
    {"max-lex", LexBound},
    {"pattern", Pattern},
    {"db", Database},
    {"seconds", Seconds},
    {"hours", Hours},
    {"milliseconds", Milliseconds},
    {"unix-time-seconds", UnixSeconds},
    {"unix-time-milliseconds", UnixMilliseconds},
    {"type", Type},
    {"cursor", Cursor},
    {"everything", Everything},
    {"bit", Bit},
    {"offset", Offset},
    {"encoding", Encoding},
    {"id", StreamId},
    {"new-id", NewStreamId},
    {"undelivered", [](Arguments&) { return std::string(">"); }},
    {"group", Group},
    {"consumer", Consumer},
    {"longitude", Longitude},
    {"latitude", Latitude},
    {"distance", Distance},
    {"function", Function},
    {"library", Library},
};

const Kind* Find(std::string_view name) {
  const auto* const found = std::ranges::find(kKinds, name, &Kind::name);
  return found == std::end(kKinds) ? nullptr : found;
}

}  // namespace

bool Arguments::Knows(std::string_view kind) { return Find(kind) != nullptr; }

std::string Arguments::Draw(std::string_view kind) { return Find(kind)->draw(*this); }

std::string Arguments::Spelled(std::string_view word) {
  std::string out(word);
  if (rng_.OneIn(1, 8)) std::ranges::transform(out, out.begin(), resp::ToLower);
  return out;
}

size_t Arguments::Repeats() {
  if (rng_.OneIn(1, 60)) return 100 + rng_.Below(100);
  return rng_.Below(4);
}

std::string Arguments::Key(std::string_view family, uint64_t number) {
  return std::string(family) + ":" + std::to_string(number);
}

}  // namespace kvorum::judge
