// SPDX-License-Identifier: Apache-2.0
//
// Every row of the command table and every function of the Lua sandbox, within small limits. The
// README of this folder says what to do when it fails.
#include <cstdlib>
#include <fstream>
#include <map>
#include <sstream>

#include "store/command/families.h"
#include "store/lua/lua_region.h"
#include "tests/base/paths.h"
#include "tests/bounds/bounded_pair.h"
#include "tests/bounds/calls.h"

namespace kvorum::store {
namespace {

using Outcome = BoundedPair::Outcome;

// They only say that Kvorum lacks the feature, or that the eviction policy does. No generated
// call knows the number of a cursor.
constexpr std::string_view kNeverSucceed[] = {"script|kill", "script|debug",   "function|kill",
                                              "object|freq", "ft.cursor|read", "ft.cursor|del"};

// A cheap call runs a hundred times in each form, a dear one is not repeated, and the others run
// three times.
constexpr uint64_t kCheapNs = 2'000;
constexpr uint64_t kDearNs = 5'000'000;

// What the golden file says of a command or function.
struct Totals {
  int calls = 0;
  int succeeded = 0;
  int refused = 0;
  int64_t growth = 0;
  uint64_t work = 0;

  [[nodiscard]] std::string Line() const {
    return "calls=" + std::to_string(calls) + " refused=" + std::to_string(refused) +
           " growth=" + std::to_string(growth) + " work=" + std::to_string(work);
  }
};

void CompareWithGolden(const std::string& prefix, const std::map<std::string, Totals>& found) {
  const std::string path =
      SourcePath("tests/bounds/level-" + std::to_string(kBoundsLevel) + ".golden");
  std::map<std::string, std::string> golden;
  std::ifstream file(path);
  for (std::string name, line; file >> name >> std::ws && std::getline(file, line);)
    golden[name] = line;
  const bool rewrite = std::getenv("KVORUM_REWRITE") != nullptr;
  for (const auto& [name, totals] : found) {
    if (rewrite) golden[prefix + name] = totals.Line();
    EXPECT_EQ(golden[prefix + name], totals.Line()) << name;
  }
  if (!rewrite) return;
  std::ofstream out(path);
  for (const auto& [name, line] : golden) out << name << ' ' << line << '\n';
}

std::string Describe(const Words& words, const ValueKind& kind) {
  std::string text;
  for (const std::string& word : std::span(words).first(std::min<size_t>(words.size(), 16))) {
    text += word.substr(0, 20) + " ";
  }
  return text + "(" + std::to_string(words.size()) + " words) on " + std::string(kind.name);
}

class GeneratedBounds : public testing::Test {
 protected:
  static BoundedPair& pair() {
    static BoundedPair both;
    return both;
  }

  static bool IsRefusal(const Outcome& outcome) { return outcome.reply.starts_with("-OOM"); }

  // `times`: how often the request was executed.
  static void ExpectWithinBounds(const Outcome& outcome, const Words& words, const ValueKind& kind,
                                 int times, std::string_view form) {
    // Slabs of 256 KiB, and the tables of a new database.
    constexpr int64_t kConstant = 1 << 20;
    int64_t request = 0;
    for (const std::string& word : words) request += static_cast<int64_t>(word.size()) + 16;
    const auto element = static_cast<int64_t>(kind.largest_element);
    const int64_t most = 5 * BoundedPair::kHeadroom + 8 * request + kConstant;
    // A reply takes one element beyond its limit, and reserves space with it.
    const int64_t for_reply = element == 0 ? 0 : element + (1 << 20);
    const bool replies = outcome.reply.size() > kind.largest_element / 4 || form != "alone" ||
                         outcome.reply.starts_with("-ERR reply too large");
    EXPECT_LE(outcome.peak_bytes, most + (replies ? for_reply : 0) + (times > 1 ? most : 0))
        << "allocated too many bytes, " << form << ": " << Describe(words, kind);
    // The weights of keys and elements come on top of the arguments.
    EXPECT_LE(outcome.growth, static_cast<int64_t>(BoundedPair::kHeadroom) + 4 * request)
        << "exceeds the hard limit, " << form << ": " << Describe(words, kind);
    EXPECT_TRUE(outcome.replicas_agree)
        << "replicas differ, " << form << ": " << Describe(words, kind);
  }

  static Outcome RunInScript(const Words& words, int times) {
    Words eval{"EVAL",
               "for i = 1, tonumber(KEYS[1]) do redis.pcall(unpack(ARGV)) end redis.call('PING')",
               "1", std::to_string(times)};
    eval.insert(eval.end(), words.begin(), words.end());
    return pair().Run(eval);
  }

  // Runs a call in all forms. Returns at once if the call does not apply to this kind of value.
  static void Check(const CommandRow& row, const Words& words, const ValueKind& kind,
                    Totals& totals) {
    const bool writes = row.route == Route::kWrite;
    const auto reset = [&] {
      if (writes) pair().Reset(kind);
    };
    const Outcome alone = pair().Run(words);
    ExpectWithinBounds(alone, words, kind, 1, "alone");
    const bool limited = IsRefusal(alone) || alone.reply.starts_with("-ERR reply too large");
    if (alone.reply.starts_with('-') && !limited) return;
    ++totals.calls;
    totals.succeeded += limited ? 0 : 1;
    totals.refused += limited ? 1 : 0;
    totals.growth += alone.growth;
    reset();
    if (writes && IsRefusal(alone)) {
      const uint64_t before = pair().DigestOfKeys();
      pair().Run(words);
      EXPECT_EQ(pair().DigestOfKeys(), before) << "refused, but changed: " << Describe(words, kind);
    }
    uint64_t work = kCheapNs;
    if (!row.Has(kFlagNoScript)) {
      const Outcome once = RunInScript(words, 1);
      ExpectWithinBounds(once, words, kind, 1, "in a script");
      totals.work += work = once.work;
      reset();
    }
    if (work >= kDearNs) return;
    const int times = work < kCheapNs ? 100 : 3;
    if (writes) ExpectWithinBounds(pair().Run(words, times), words, kind, times, "in one entry");
    reset();
    ExpectWithinBounds(pair().RunInExec(words, times), words, kind, times, "in a transaction");
    reset();
    if (!row.Has(kFlagNoScript)) {
      ExpectWithinBounds(RunInScript(words, times), words, kind, times, "in a loop");
    }
    reset();
  }

  static Totals CheckRow(const CommandRow& row) {
    const std::vector<Words> calls = CallsOf(row);
    Totals totals;
    for (const ValueKind& kind : BoundedPair::Kinds(row)) {
      pair().Reset(kind);
      for (const Words& words : calls) Check(row, words, kind, totals);
    }
    EXPECT_TRUE(pair().DigestsAgree()) << "replicas differ after " << row.name;
    return totals;
  }
};

TEST_F(GeneratedBounds, EveryCommandStaysWithinThem) {
  std::map<std::string, Totals> found;
  for (const CommandRow* const top : StoreIndex().rows()) {
    for (const CommandRow& row :
         top->subcommand_count > 0 ? top->subcommands() : std::span(top, 1)) {
      // REPLICAOF starts an import, whose entries have no limits.
      if (row.Has(kFlagAdmin)) continue;
      const Totals totals = found[std::string(row.name)] = CheckRow(row);
      EXPECT_TRUE(totals.succeeded > 0 || std::ranges::count(kNeverSucceed, row.name) > 0)
          << "no generated call succeeds: " << row.name;
    }
  }
  CompareWithGolden("command:", found);
}

// Reservations and charges that need data which no ValueKind has.
struct Corner {
  std::string_view name;
  std::string_view setup;  // a script without limits; k is a missing key
  std::string_view call;   // the arguments of redis.pcall
};
constexpr Corner kCorners[] = {
    {"restore-collection", "call('SADD', k, 1, 2)", "'RESTORE', k, 0, call('DUMP', k), 'REPLACE'"},
    {"restore-small-elements",
     "for i = 1, 15000 do call('SADD', k, i) end call('SET', k, call('DUMP', k))",
     "'RESTORE', k, 0, call('GET', k), 'REPLACE'"},
    {"persist-large-string", "call('SETRANGE', k, 2^21, 'x') call('EXPIRE', k, 99)",
     "'PERSIST', k"},
    {"lmove-large-element", "call('RPUSH', k, 1, string.rep('x', 2^15))",
     "'LMOVE', k, k, 'RIGHT', 'LEFT'"},
    {"lpos-equal-elements", "for i = 1, 2000 do call('RPUSH', k, 1) end",
     "'LPOS', k, 1, 'COUNT', 0"},
    {"xinfo-many-groups", "for i = 1, 2000 do call('XGROUP', 'CREATE', k, i, 0, 'MKSTREAM') end",
     "'XINFO', 'GROUPS', k"},
    {"xtrim-huge-nodes", "for i = 1, 2000 do call('XADD', k, '*', 1, 1) end",
     "'XTRIM', k, 'MAXLEN', '~', 1"},
    {"pfadd-padded", "call('PFADD', k, 1) call('SETRANGE', k, 2^21, 'x')", "'PFADD', k, 2"},
    {"dump-json", "call('SELECT', 9) call('COPY', 'json', k, 'DB', 0)", "'DUMP', k"},
    {"restore-json",
     "call('JSON.SET', k, '$', '[' .. string.rep('[],', 9000) .. '1]') call('SET', k, call('DUMP', "
     "k))",
     "'RESTORE', k, 0, call('GET', k), 'REPLACE'"},
    {"bf-next-layer", "call('BF.INSERT', k, 'CAPACITY', 1, 'EXPANSION', 1e6, 'ITEMS', 1)",
     "'BF.ADD', k, 2"},
    {"randomkey-all-expired", "call('FLUSHDB') for i = 1, 20000 do call('PSETEX', i, 1, 1) end",
     "'RANDOMKEY'"},
};

TEST(CornerBounds, StayWithinThem) {
  BoundedPair pair;
  pair.Configure("stream-node-max-entries", "0");
  const std::string head = "local call, k = redis.call, KEYS[1] ";
  const std::string key(kMissingKey);
  std::map<std::string, Totals> found;
  for (const Corner& corner : kCorners) {
    pair.Write({"DEL", key});
    pair.Write({"EVAL", head + std::string(corner.setup), "1", key});
    pair.AdvanceTime(10);
    const std::string script = head + "local reply = redis.pcall(" + std::string(corner.call) +
                               ") call('PING') return reply";
    const Outcome outcome = pair.Run({"EVAL", script, "1", key});
    EXPECT_TRUE(outcome.replicas_agree) << "replicas differ: " << corner.name;
    found[std::string(corner.name)] = {.calls = 1,
                                       .refused = outcome.reply.starts_with("-OOM") ? 1 : 0,
                                       .growth = outcome.growth,
                                       .work = outcome.work};
  }
  CompareWithGolden("corner:", found);
}

// The names of the sandbox's functions, and then operators.
std::vector<std::string> LuaCalls(BoundedPair& pair) {
  const Outcome listed = pair.Run({"EVAL", R"(
    local names = {}
    for name, value in pairs(_G) do
      if type(value) == 'function' then names[#names + 1] = name end
      if type(value) == 'table' and name ~= '_G' then
        for field, member in pairs(value) do
          if type(member) == 'function' then names[#names + 1] = name .. '.' .. field end
        end
      end
    end
    return {ok = table.concat(names, ' ')})",
                                   "0"});
  std::istringstream words(listed.reply.substr(1));
  std::vector<std::string> calls;
  for (std::string name; words >> name;) calls.push_back(name + "(...)");
  calls.insert(calls.end(), {"a..b", "a<b", "a==b", "a+0", "a^b", "#a", "{a,b,c}"});
  return calls;
}

TEST_F(GeneratedBounds, EveryLuaFunctionStaysWithinThem) {
  // Long strings, a large table, large numbers, and a replacement that repeats its match.
  constexpr std::string_view kValues =
      "local s, z, t = string.rep('x', 2^15), string.rep('0', 2^15), {} "
      "for i = 1, 2000 do t[i] = i end ";
  constexpr std::string_view kArguments[] = {"s",
                                             "z, 16",
                                             "s, s",
                                             "s, 1, 2000",
                                             "'', 2^31 - 1",
                                             "s, 'y', 1",
                                             "s, '.+', string.rep('%0', 2^14)",
                                             "t",
                                             "t, 1, 1",
                                             "t, -2^31, 1",
                                             "t, s",
                                             "string.rep(' ', 2^15)",
                                             "function() end",
                                             "2^32 - 1, 2^20"};
  constexpr uint64_t kWorkLimit = 5'000'000;
  std::map<std::string, Totals> found;
  for (const std::string& call : LuaCalls(pair())) {
    Totals& totals = found[call];
    for (const std::string_view arguments : kArguments) {
      const std::string script = std::string(kValues) +
                                 "pcall(function(...) local a, b, c = ... return " + call +
                                 " end, " + std::string(arguments) + ") redis.call('PING')";
      const Outcome outcome = pair().Run({"EVAL", script, "0"}, 1, kWorkLimit);
      // A result is built in a buffer that doubles, up to the size of Lua's region. Images of
      // scripts are cached.
      EXPECT_LE(outcome.peak_bytes, 4 * static_cast<int64_t>(LuaRegion::kBytes)) << script;
      EXPECT_TRUE(outcome.replicas_agree) << "replicas differ: " << script;
      ++totals.calls;
      totals.refused += outcome.reply.starts_with("-ERR the script took too long") ? 1 : 0;
      totals.work += outcome.work;
    }
  }
  EXPECT_GT(found.size(), 100U);
  CompareWithGolden("lua:", found);
}

}  // namespace
}  // namespace kvorum::store
