// SPDX-License-Identifier: Apache-2.0
//
// Arguments that are parsed can need many times their size. This draws their shapes: deep, wide,
// and with repeated names.
#include <format>

#include "base/rng.h"
#include "store/rdb/module_value.h"
#include "store/rdb/rdb.h"
#include "tests/base/environment.h"
#include "tests/bounds/measured_machine.h"

namespace kvorum::store {
namespace {

constexpr int64_t kShapeHeadroom = MeasuredMachine::kHeadroom;

// Many equal items in a row, each nested within `depth` pairs of `open` and `close`.
struct Shape {
  std::string_view open;
  std::string_view close;
  std::string_view item;  // "#" stands for its number
  std::string_view separator;
  size_t most_depth = 1;
};

std::string Numbered(std::string_view pattern, size_t number) {
  std::string text(pattern);
  if (const size_t at = text.find('#'); at != std::string::npos)
    text.replace(at, 1, std::to_string(number));
  return text;
}

// About so many bytes.
std::string Draw(Rng& rng, const Shape& shape, size_t bytes) {
  const size_t depth = rng.OneIn(1, 2) ? shape.most_depth : rng.Below(shape.most_depth + 1);
  std::string text;
  for (size_t number = 0; text.size() < bytes; ++number) {
    if (number > 0) text += shape.separator;
    for (size_t i = 0; i < depth; ++i) text += shape.open;
    text += Numbered(shape.item, number);
    for (size_t i = 0; i < depth; ++i) text += shape.close;
  }
  return text;
}

constexpr Shape kElements[] = {{"[", "]", "[]", ",", 120},
                               {"[", "]", "1", ",", 0},
                               {"[", "]", "1.5", ",", 2},
                               {"{\"\":", "}", "{}", ",", 120},
                               {"[", "]", "\"\\u00e9\"", ",", 1}};
constexpr Shape kMembers[] = {
    {"", "", "\"\":0", ","}, {"", "", "\"#\":0", ","}, {"", "", "\"#\":{\"\":[]}", ","}};
constexpr Shape kPaths[] = {{"", "", ".a", ""},         {"", "", "[*]", ""},
                            {"", "", "..*", ""},        {"", "", "[0,0,0,0]", ""},
                            {"[?@", "]", ".a", "", 60}, {"", "", "[?match(@,'(a|b){99}')]", ""}};
constexpr Shape kQueries[] = {{"(", ")", "w#", " ", 60},    {"(", ")", "w1", "|", 60},
                              {"-(", ")", "w*", " ", 30},   {"", "", "@n:[0 #]", "|"},
                              {"", "", "@c:{c#|c1}", " "},  {"", "", "%%w#%%", "|"},
                              {"", "", "\"w1 w2 w#\"", "|"}};
constexpr Shape kExpressions[] = {
    {"(", ")", "@n", "+", 60}, {"!", "", "@n", "&&", 60}, {"upper(", ")", "@t", "==", 30}};

std::string DrawDocument(Rng& rng, size_t bytes) {
  if (rng.OneIn(1, 2))
    return "[" + Draw(rng, kElements[rng.Below(std::size(kElements))], bytes) + "]";
  return "{" + Draw(rng, kMembers[rng.Below(std::size(kMembers))], bytes) + "}";
}

// An array of nested arrays, or a map with one name again and again, or with ever new ones.
std::string DrawCbor(Rng& rng, size_t bytes) {
  const uint64_t kind = rng.Below(3);
  std::string items;
  uint32_t count = 0;
  for (; items.size() < bytes; ++count) {
    const std::string name = kind == 2 ? std::to_string(count) : "";
    items += kind == 0 ? std::string(100, '\x81') : static_cast<char>(0x60 + name.size()) + name;
    items += '\xF6';
  }
  std::string head(1, kind == 0 ? '\x9A' : '\xBA');
  PutU32(head, std::byteswap(count));
  return head + items;
}

std::string DumpOf(uint16_t module_version, std::string_view bytes) {
  std::string dump(1, static_cast<char>(RdbType::kModule));
  PutRdbLength(dump, ModuleId("ReJSON-RL", module_version).bits());
  BeginModuleString(dump, bytes.size());
  dump += bytes;
  PutModuleField(dump, ModuleField::kEnd);
  PutRdbFooter(dump, kRdbVersion);
  return dump;
}

class DrawnShapes : public testing::TestWithParam<uint64_t> {
 protected:
  // From a thousandth of the largest request that a node accepts, up to that.
  size_t DrawSize() { return kShapeHeadroom / 4 >> (rng_.OneIn(1, 4) ? 10 : rng_.Below(5)); }

  // A write may take the headroom for its growth, and again for temporary memory.
  void Check(const Words& words, bool must_fit) {
    store_.Settle();
    const MeasuredMachine::Outcome outcome = store_.Run(words);
    const auto longest = std::ranges::max_element(words, {}, &std::string::size);
    const std::string call = std::format("{} with {} bytes like {}: {}", words[0], longest->size(),
                                         longest->substr(0, 40), outcome.reply.substr(0, 60));
    EXPECT_LE(outcome.peak_bytes, 2 * kShapeHeadroom) << "allocated too many bytes: " << call;
    EXPECT_FALSE(must_fit && outcome.reply.starts_with("-OOM")) << "it fits: " << call;
  }

  Rng rng_{GetParam()};
  MeasuredMachine store_;
};

TEST_P(DrawnShapes, Documents) {
  const size_t bytes = DrawSize();
  const std::string text = DrawDocument(rng_, bytes);
  for (const Words& words :
       std::vector<Words>{{"JSON.SET", "k", "$", text},
                          {"JSON.SET", "k", "$.new", text},
                          {"JSON.SET", "k", "$.a", text},
                          {"JSON.MERGE", "k", "$.a", text},
                          {"JSON.MSET", "k", "$.a", text, "other", "$", text},
                          {"JSON.ARRAPPEND", "k", "$.a", text, text},
                          {"JSON.ARRINDEX", "k", "$.a", text},
                          {"JSON.NUMINCRBY", "k", "$.a[0]", text},
                          {"RESTORE", "k", "0", DumpOf(3, text), "REPLACE"},
                          {"RESTORE", "k", "0", DumpOf(4, DrawCbor(rng_, bytes)), "REPLACE"}}) {
    store_.Write({"DEL", "k", "other"});
    store_.Write({"JSON.SET", "k", "$", R"({"a":[1]})"});
    Check(words, /*must_fit=*/bytes < kShapeHeadroom / 1000);
  }
}

TEST_P(DrawnShapes, Paths) {
  const size_t bytes = size_t{60} << rng_.Below(11);
  const std::string path = "$" + Draw(rng_, kPaths[rng_.Below(std::size(kPaths))], bytes);
  const std::string document = "[" + Draw(rng_, {"[", "]", "{\"a\":#}", ",", 40}, 100'000) + "]";
  for (const Words& words : std::vector<Words>{
           {"JSON.GET", "k", path}, {"JSON.SET", "k", path, "[1]"}, {"JSON.DEL", "k", path}}) {
    store_.Write({"JSON.SET", "k", "$", document});
    Check(words, /*must_fit=*/false);
  }
}

// The reply copies the text, so the peak is twice the limit.
TEST_P(DrawnShapes, ReadsOfDocumentsAroundTheLimit) {
  const size_t element = kShapeHeadroom >> (1 + rng_.Below(8));
  const size_t bytes = kShapeHeadroom / 2 + rng_.Below(kShapeHeadroom);
  store_.Write({"JSON.SET", "k", "$", R"({"a":[]})"});
  for (size_t held = 0; held < bytes; held += element)
    store_.Write({"JSON.ARRAPPEND", "k", "$.a", '"' + std::string(element, 'x') + '"'});
  for (const std::string path : {"$", "$.a", "$.a[*]", "$..*"}) {
    const MeasuredMachine::Outcome outcome = store_.Run({"JSON.GET", "k", path});
    EXPECT_LE(outcome.peak_bytes, kShapeHeadroom / 4 * 10) << path << " of " << bytes;
    const bool fits = bytes + element < kShapeHeadroom / (path == "$..*" ? 2 : 1) - 1000;
    EXPECT_FALSE(fits && outcome.reply.starts_with('-')) << path << " of " << bytes;
  }
}

TEST_P(DrawnShapes, QueriesAndExpressions) {
  store_.Write({"FT.CREATE", "i", "SCHEMA", "t", "TEXT", "c", "TAG", "n", "NUMERIC"});
  store_.Write({"EVAL",
                "for i = 1, 100 do redis.call('HSET', i, 't', 'w1 w' .. i, 'c', 'c' .. i, 'n', i) "
                "end",
                "0"});
  const size_t bytes = size_t{60} << rng_.Below(12);
  const std::string query = Draw(rng_, kQueries[rng_.Below(std::size(kQueries))], bytes);
  const std::string expression =
      Draw(rng_, kExpressions[rng_.Below(std::size(kExpressions))], bytes);
  const bool is_small = bytes < 1000;
  Check({"FT.SEARCH", "i", query, "DIALECT", "2"}, is_small);
  Check({"FT.AGGREGATE", "i", "*", "APPLY", expression, "AS", "x", "SORTBY", "1", "@x"}, is_small);
}

INSTANTIATE_TEST_SUITE_P(Seeds, DrawnShapes,
                         testing::Range<uint64_t>(1, 1 + NumberFromEnvironment("SHAPE_SEEDS", 40)));

}  // namespace
}  // namespace kvorum::store
