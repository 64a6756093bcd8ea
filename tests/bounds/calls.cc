// SPDX-License-Identifier: Apache-2.0
#include "tests/bounds/calls.h"

#include <algorithm>
#include <set>
#include <sstream>
#include <string>

#include "base/coding.h"
#include "resp/format.h"
#include "store/command/index.h"
#include "store/command/syntax.h"
#include "store/keyspace/script_cache.h"
#include "store/rdb/listpack.h"
#include "store/rdb/rdb.h"
#include "tests/bounds/bounded_pair.h"

namespace kvorum::store {
namespace {

constexpr int kRepeats = 1000;
constexpr std::string_view kExtremes[] = {"0", "-1", "1048576", "-1048576", "4294967295"};
// Stands for numkeys or numfields until the arguments after it are known.
constexpr std::string_view kCount = "(count)";

// Calls that the syntax does not lead to. "$name" is a payload: see Payload.
constexpr std::string_view kExamples[] = {
    "bf.insert {t}new CAPACITY 1 EXPANSION 1 ITEMS a b",
    "bf.loadchunk {t}a 2 x",
    "bf.reserve {t}new 0.01 1",
    "bitop OR {t}new {t}a {t}b",
    "bitop XOR {t}a {t}a {t}b",
    "copy {t}a {t}new",
    "evalsha $sha 0",
    "evalsha_ro $sha 0",
    "ft.aggregate name * LOAD * SORTBY 1 @1",
    "ft.aggregate name * GROUPBY 1 @2 REDUCE TOLIST 1 @1",
    "ft.aliasadd new name",
    "ft.alter name SCHEMA ADD 3 TEXT",
    "ft.create new PREFIX 1 {t} SCHEMA 1 TAG",
    "ft.explain name a",
    "ft.explaincli name a",
    "ft.hybrid name SEARCH * VSIM @v a LOAD *",
    "ft.search name * SORTBY 1",
    "ft.search name 1* SUMMARIZE HIGHLIGHT",
    "ft.spellcheck name a DISTANCE 4",
    "ft.syndump name",
    "ft.synupdate name group a b",
    "ft.tagvals name 2",
    "function restore $functions REPLACE",
    "function restore $compressed-functions",
    "function load REPLACE $library",
    "geosearch {t}a FROMMEMBER 1 BYRADIUS 9 km DESC COUNT 1",
    "geosearchstore {t}new {t}a FROMMEMBER 1 BYRADIUS 9 km COUNT 900",
    "hexpire {t}a 1 FIELDS 2 1 2",
    "hpersist {t}a FIELDS 1 2",
    "json.arrappend {t}a ..* 1",
    "json.arrindex {t}a .a 0",
    "json.clear {t}a .a[*]",
    "json.del {t}a .a[::2]",
    "json.get {t}a ..*",
    "json.get {t}a .a[?match(@,'.*2x*')]",
    "json.merge {t}a . {\"a\":null}",
    "json.mset {t}new . 1 {t}a .a[*] 1",
    "json.numincrby {t}a .a[*] 1",
    "json.nummultby {t}a .a[0] 1",
    "json.numpowby {t}a .a[0] 1",
    "json.objkeys {t}a",
    "json.objlen {t}a",
    "json.set {t}a .a[*] "
    "[1,2,3,4,5,6,7,8,9,10,11,12,13,14,15,16,17,18,19,20,21,22,23,24,25,26,27,28,29,30]",
    "json.strappend {t}a .a[*] \"x\"",
    "json.strlen {t}a .a[1]",
    "json.toggle {t}a .t",
    "keys *?:*",
    "keys key:1?",
    "lmove {t}a {t}new RIGHT LEFT",
    "lpos {t}a none",
    "lrem {t}a -1 1",
    "ltrim {t}a 1 -2",
    "pfcount {t}a {t}b",
    "pfmerge {t}new {t}a {t}b",
    "renamenx {t}a {t}new",
    "restore {t}new 0 $string",
    "restore {t}new 0 $compressed-string",
    "restore {t}new 0 $compressed-list",
    "restore {t}new 0 $stream",
    "restore-asking {t}new 0 $string",
    "scan 0 COUNT 1 MATCH *",
    "script show $sha",
    "sdiff {t}a {t}new",
    "sdiffstore {t}b {t}a {t}new",
    "sintercard 2 {t}a {t}b LIMIT 1",
    "sort {t}a ALPHA BY key:* GET key:* GET # STORE {t}new",
    "sort {t}a BY nosort LIMIT 0 100 STORE {t}new",
    "sort {t}a BY nosort",
    "swapdb 0 1",
    "xadd {t}a MAXLEN ~ 1 * field value",
    "xackdel {t}a name DELREF IDS 1 1-1",
    "xdelex {t}a ACKED IDS 1 1-1",
    "xnack {t}a name FAIL IDS 1 1-1 FORCE",
    "xcfgset {t}a IDMP-MAXSIZE 5",
    "xidmprecord {t}a producer id 1-1",
    "xadd {t}a IDMPAUTO producer * field value",
    "xtrim {t}a MAXLEN 1 DELREF",
    "xtrim {t}a MAXLEN 1 ACKED",
    "xreadgroup GROUP name other COUNT 100 CLAIM 0 STREAMS {t}a >",
    "geosearch {t}a BYPOLYGON 3 -90 -60 90 -60 0 80",
    "xautoclaim {t}a name other 0 0 COUNT 1",
    "xgroup create {t}a other 0",
    "xgroup createconsumer {t}a name other",
    "xpending {t}a name - + 1",
    "xread COUNT 1 STREAMS {t}a 0",
    "xreadgroup GROUP name name COUNT 1 STREAMS {t}a >",
    "xreadgroup GROUP name other COUNT 100 STREAMS {t}a {t}b > >",
    "xreadgroup GROUP name name COUNT 1000 STREAMS {t}a {t}b > >",
    "xsetid {t}a 99999-1",
    "zdiffstore {t}b 2 {t}a {t}new",
    "zintercard 2 {t}a {t}b LIMIT 1",
};

// The value of an argument with one of these names. Integers are otherwise 1, and strings "1".
struct Named {
  std::string_view names;  // each between blanks
  std::string_view value;
};
constexpr Named kNamed[] = {
    {" group groupname consumer consumername function library-name ", "name"},
    {" numkeys numfields ", kCount},
    {" id last-id max-deleted-entry-id ", "1-1"},
    {" encoding ", "u8"},
    {" script ", "return 1"},
    {" type ", "string"},
    {" path ", "$.a"},
    {" cursor min-idle-time ", "0"},
    {" radius width height ", "900"},
};

std::string WithFooter(std::string payload) {
  PutRdbFooter(payload, kRdbVersion);
  return payload;
}

// LZF: `head`, and then its last two bytes again and again.
void PutCompressed(std::string& out, std::string_view head, size_t copies) {
  constexpr size_t kLongestCopy = 264;
  std::string packed(1, static_cast<char>(head.size() - 1));
  packed += head;
  for (size_t i = 0; i < copies; ++i) packed += "\xE0\xFF\x01";
  out += '\xC3';
  PutRdbLength(out, packed.size());
  PutRdbLength(out, head.size() + copies * kLongestCopy);
  out += packed;
}

// A thousand entries that share a field name of 10 KB.
std::string StreamPayload() {
  constexpr int kEntries = 1000;
  ListpackWriter block;
  const std::string name(10'000, 'n');
  for (const std::string& word : Words{std::to_string(kEntries), "0", "1", name, "0"})
    block.Add(word);
  for (int i = 1; i <= kEntries; ++i) {
    for (const std::string& word : Words{"2", std::to_string(i), "0", "v", "4"}) block.Add(word);
  }
  std::string out(1, static_cast<char>(RdbType::kStreamListpacks));
  PutRdbLength(out, 1);
  PutRdbString(out, std::string(16, '\0'));
  PutRdbString(out, block.Finish());
  for (const int number : {kEntries, kEntries, 0, 0}) PutRdbLength(out, number);
  return WithFooter(out);
}

std::string Payload(std::string_view name) {
  if (name == "$sha") return ScriptName("return 1");
  if (name == "$functions") return WithFooter("");
  if (name == "$library")
    return "#!lua name=other\nredis.register_function('other', function() end)";
  if (name == "$stream") return StreamPayload();
  std::string out(1, static_cast<char>(RdbType::kString));
  if (name == "$string") {
    PutRdbString(out, "value");
  } else if (name == "$compressed-list") {
    out[0] = static_cast<char>(RdbType::kList);
    PutRdbLength(out, kRepeats);
    for (int i = 0; i < kRepeats; ++i) PutCompressed(out, "ab", 40);
  } else {
    if (name == "$compressed-functions") out[0] = static_cast<char>(kRdbFunction);
    PutCompressed(out, "ab", 10'000);
  }
  return WithFooter(out);
}

// Bounds that span a whole collection.
std::string RangeBound(const CommandRow& row, const Argument& argument) {
  const bool low = argument.name == "start" || argument.name == "min";
  if (row.topic() == store::Topic::kStream) return low ? "-" : "+";
  if (argument.type == ArgumentType::kDouble) return low ? "-inf" : "+inf";
  if (row.name.ends_with("lex") || row.name == "zlexcount") return low ? "-" : "+";
  return low ? "0" : "-1";
}

// Writes one call. It takes the path to `wanted`, and otherwise only what is required.
class CallWriter {
 public:
  CallWriter(const CommandRow& row, const Argument* wanted, int repeats)
      : row_(row), wanted_(wanted), repeats_(repeats) {}

  Words Write(const std::vector<Argument>& arguments) && {
    std::istringstream names{std::string(row_.name)};
    for (std::string name; std::getline(names, name, '|');) words_.push_back(name);
    for (const Argument& argument : arguments) Add(argument);
    std::ranges::replace(words_, std::string(kCount), std::to_string(counted_));
    return std::move(words_);
  }

 private:
  [[nodiscard]] bool Leads(const Argument& argument) const {
    return &argument == wanted_ ||
           std::ranges::any_of(argument.arguments,
                               [this](const Argument& one) { return Leads(one); });
  }

  void Add(const Argument& argument) {
    if (argument.optional && !Leads(argument)) return;
    // Ids and weights come once for each key.
    const bool follows = argument.multiple && repeated_ && argument.type != ArgumentType::kBlock;
    const int times = (&argument == wanted_ && argument.multiple) || follows ? repeats_ : 1;
    if (counts_) counted_ = times;
    counts_ = false;
    for (int i = 0; i < times; ++i) {
      if (!argument.token.empty() && (i == 0 || argument.multiple_token))
        words_.push_back(argument.token);
      AddOnce(argument);
    }
    repeated_ =
        times > 1 && row_.topic() == store::Topic::kStream && argument.type == ArgumentType::kKey;
  }

  void AddOnce(const Argument& argument) {
    if (argument.type == ArgumentType::kOneOf) {
      const auto leads = [this](const Argument& one) { return Leads(one); };
      const auto chosen = std::ranges::find_if(argument.arguments, leads);
      Add(chosen == argument.arguments.end() ? argument.arguments.front() : *chosen);
    } else if (argument.type == ArgumentType::kBlock) {
      for (const Argument& part : argument.arguments) Add(part);
    } else if (argument.type != ArgumentType::kPureToken) {
      words_.push_back(ValueOf(argument));
      counts_ = words_.back() == kCount;
    }
  }

  std::string ValueOf(const Argument& argument) {
    if (argument.type == ArgumentType::kKey)
      return std::string(keys_++ == 0 ? kFirstKey : kSecondKey);
    if (argument.type == ArgumentType::kPattern) return "*";
    if (argument.type == ArgumentType::kUnixTime) return std::to_string(BoundedPair::kNow + 1000);
    const std::string name = " " + argument.name + " ";
    if (std::string_view(" start stop end min max ").find(name) != std::string_view::npos) {
      return RangeBound(row_, argument);
    }
    for (const Named& named : kNamed) {
      if (named.names.find(name) != std::string_view::npos) return std::string(named.value);
    }
    return "1";
  }

  const CommandRow& row_;
  const Argument* wanted_;
  int repeats_;
  Words words_;
  int keys_ = 0;
  bool counts_ = false;  // the last word counts the next argument
  int counted_ = 0;
  bool repeated_ = false;
};

void Collect(const std::vector<Argument>& arguments, std::vector<const Argument*>& all) {
  for (const Argument& argument : arguments) {
    all.push_back(&argument);
    Collect(argument.arguments, all);
  }
}

std::vector<Words> ExamplesOf(const CommandRow& row) {
  std::string name(row.name);
  std::ranges::replace(name, '|', ' ');
  std::vector<Words> calls;
  for (const std::string_view example : kExamples) {
    if (!example.starts_with(name + " ")) continue;
    Words& words = calls.emplace_back();
    std::istringstream line{std::string(example)};
    for (std::string word; line >> word;) words.push_back(word[0] == '$' ? Payload(word) : word);
  }
  return calls;
}

}  // namespace

std::vector<Words> CallsOf(const CommandRow& row) {
  const std::vector<Argument> arguments = ParseSyntax(row.syntax);
  std::vector<const Argument*> all{nullptr};
  Collect(arguments, all);
  std::set<Words> calls;
  // A number of the shortest call gets its extremes there, and not again with each option.
  const Words shortest = CallWriter(row, nullptr, 1).Write(arguments);
  const auto add_with_extremes = [&](const Words& words, bool all_numbers) {
    if (!calls.insert(words).second) return;
    const auto first = std::ranges::mismatch(words, shortest).in1 - words.begin();
    for (size_t i = all_numbers ? 1 : first; i < words.size(); ++i) {
      if (!resp::ParseInteger(words[i])) continue;
      for (const std::string_view extreme : kExtremes) {
        Words changed = words;
        changed[i] = extreme;
        calls.insert(std::move(changed));
      }
    }
  };
  for (const Argument* const wanted : all) {
    add_with_extremes(CallWriter(row, wanted, 1).Write(arguments), wanted == nullptr);
    if (wanted != nullptr && wanted->multiple)
      calls.insert(CallWriter(row, wanted, kRepeats).Write(arguments));
  }
  for (const Words& example : ExamplesOf(row)) add_with_extremes(example, true);
  std::erase_if(calls, [&](const Words& words) { return !CheckArity(row, words.size()); });
  return {calls.begin(), calls.end()};
}

}  // namespace kvorum::store
