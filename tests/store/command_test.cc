// SPDX-License-Identifier: Apache-2.0
#include "store/command/command.h"

#include <gtest/gtest.h>

#include <fstream>
#include <map>
#include <sstream>
#include <string>
#include <vector>

#include "store/command/description.h"
#include "store/command/families.h"
#include "store/command/keys.h"
#include "tests/base/paths.h"
#include "tests/store/printable.h"

namespace kvorum::store {
namespace {

using Views = std::vector<std::string_view>;

std::string Error(const Views& argv) {
  std::string out;
  resp::Reply reply(&out);
  EXPECT_EQ(StoreIndex().Resolve(argv, reply), nullptr);
  return Printable(out);
}

// A number in the log must mean the same command for ever.
TEST(Commands, OpcodesAreGolden) {
  std::ifstream file(SourcePath("tests/store/opcodes.golden"));
  uint16_t number = 0;
  std::string name;
  uint16_t expected = 1;
  for (; file >> number >> name; ++expected) {
    EXPECT_EQ(number, expected);
    const CommandRow* const row = StoreIndex().Find(static_cast<Opcode>(number));
    EXPECT_TRUE(row == nullptr || row->name == name) << number;
  }
  EXPECT_EQ(expected, kOpcodeEnd);
}

TEST(Commands, FoundInAnyCase) {
  ASSERT_NE(StoreIndex().Find("get"), nullptr);
  EXPECT_EQ(StoreIndex().Find("GeT"), StoreIndex().Find("get"));
  EXPECT_EQ(StoreIndex().Find(""), nullptr);
  EXPECT_EQ(StoreIndex().Find("gets"), nullptr);
  EXPECT_EQ(StoreIndex().Find(std::string(1000, 'g')), nullptr);
  EXPECT_EQ(StoreIndex().Find(Opcode::kSet), StoreIndex().Find("set"));
  EXPECT_EQ(StoreIndex().Find(Opcode::kNone), nullptr);
  EXPECT_EQ(StoreIndex().Find(static_cast<Opcode>(60000)), nullptr);
  EXPECT_EQ(CommandIndex::FindSubcommand(*StoreIndex().Find("object"), "ENCODING")->name,
            "object|encoding");
}

TEST(Commands, BadInput21UnknownCommand) {
  EXPECT_EQ(Error({"FOO", "a", "b"}),
            "(error) ERR unknown command 'FOO', with args beginning with: 'a' 'b' ");
  EXPECT_EQ(Error({"FOO"}), "(error) ERR unknown command 'FOO', with args beginning with: ");
  const std::string longer(200, 'x');
  EXPECT_EQ(Error({longer, longer, "b"}), "(error) ERR unknown command '" + longer.substr(0, 128) +
                                              "', with args beginning with: '" +
                                              longer.substr(0, 128) + "' ");
}

TEST(Commands, BadInput22NoLineBreaksInErrors) {
  EXPECT_EQ(Error({"FOO\r\n+OK\r\n", "a\r\nb"}),
            "(error) ERR unknown command 'FOO  +OK  ', with args beginning with: 'a  b' ");
}

TEST(Commands, BadInput23Arity) {
  EXPECT_EQ(Error({"GET"}), "(error) ERR wrong number of arguments for 'get' command");
  EXPECT_EQ(Error({"GET", "a", "b"}), "(error) ERR wrong number of arguments for 'get' command");
  EXPECT_EQ(Error({"OBJECT"}), "(error) ERR wrong number of arguments for 'object' command");
  EXPECT_EQ(Error({"OBJECT", "ENCODING"}),
            "(error) ERR wrong number of arguments for 'object|encoding' command");
}

TEST(Commands, BadInput24Subcommand) {
  EXPECT_EQ(Error({"OBJECT", "FOO"}), "(error) ERR unknown subcommand 'FOO'. Try OBJECT HELP.");
}

TEST(Commands, Keys) {
  const auto keys = [](const Views& argv) {
    std::string out;
    resp::Reply reply(&out);
    KeyList list;
    KeysOf(*StoreIndex().Resolve(argv, reply), argv, list);
    return Views(list.begin(), list.end());
  };
  EXPECT_EQ(keys({"GET", "a"}), (Views{"a"}));
  EXPECT_EQ(keys({"DEL", "a", "b", "c"}), (Views{"a", "b", "c"}));
  EXPECT_EQ(keys({"MSET", "a", "1", "b", "2"}), (Views{"a", "b"}));
  EXPECT_EQ(keys({"MSET", "a", "1", "b"}), (Views{"a", "b"}));
  EXPECT_EQ(keys({"RENAME", "a", "b"}), (Views{"a", "b"}));
  EXPECT_EQ(keys({"OBJECT", "ENCODING", "a"}), (Views{"a"}));
  EXPECT_EQ(keys({"DBSIZE"}), Views{});
}

// "SORT key ... STORE destination".
void LastWord(Argv argv, KeyList& keys) { keys.push_back(argv.back()); }

struct KeysAndFlags {
  Views keys;
  std::vector<KeyFlags> flags;
};

KeysAndFlags MovedKeys(const CommandRow& row, const Views& argv) {
  KeyList keys;
  KeyFlagsList flags;
  KeysOf(row, argv, keys);
  KeyFlagsOf(row, argv, flags);
  return {Views(keys.begin(), keys.end()), std::vector<KeyFlags>(flags.begin(), flags.end())};
}

constexpr KeyFlags kOverwrites = kKeyOw | kKeyUpdate;
constexpr KeyFlags kReads = kKeyRo | kKeyAccess;

TEST(Commands, CountedKeys) {
  const CommandRow row = {.name = "zunionstore",
                          .arity = -4,
                          .keys = {1, 1, 1},
                          .key_use = {kOverwrites, kReads},
                          .movable_keys = {.count_at = 2}};
  const KeysAndFlags found = MovedKeys(row, {"ZUNIONSTORE", "to", "2", "a", "b", "WEIGHTS", "1"});
  EXPECT_EQ(found.keys, (Views{"to", "a", "b"}));
  EXPECT_EQ(found.flags, (std::vector<KeyFlags>{kOverwrites, kReads, kReads}));
  for (const std::string_view count : {"3", "0", "-1", "x", "9223372036854775807"}) {
    EXPECT_EQ(MovedKeys(row, {"ZUNIONSTORE", "to", count, "a", "b"}).keys, Views{"to"}) << count;
  }
  EXPECT_EQ(MovedKeys(row, {"ZUNIONSTORE", "to"}).keys, Views{"to"});
}

TEST(Commands, KeysBehindAWord) {
  const CommandRow row = {
      .name = "xreadgroup", .arity = -7, .movable_keys = {.word = "STREAMS", .word_from = 4}};
  EXPECT_EQ(
      MovedKeys(row, {"XREADGROUP", "GROUP", "streams", "c", "streams", "a", "b", "1", "2"}).keys,
      (Views{"a", "b"}));
  EXPECT_EQ(MovedKeys(row, {"XREADGROUP", "GROUP", "g", "c", "STREAMS", "a", "b", "1"}).keys,
            Views{});
  EXPECT_EQ(MovedKeys(row, {"XREADGROUP", "GROUP", "g", "c", "STREAMS"}).keys, Views{});
  EXPECT_TRUE(row.TakesKeys());
}

TEST(Commands, KeysThatAFunctionFinds) {
  const CommandRow row = {.name = "sort", .arity = -2, .keys = {1, 1, 1}, .find_keys = LastWord};
  EXPECT_EQ(MovedKeys(row, {"SORT", "a", "STORE", "b"}).keys, (Views{"a", "b"}));
}

TEST(Commands, KeyFlagsFollowTheOptions) {
  const CommandRow& set = *StoreIndex().Find("set");
  const KeyFlags reads_too = kKeyRw | kKeyAccess | kKeyUpdate;
  EXPECT_EQ(MovedKeys(set, {"SET", "a", "get"}).flags, std::vector<KeyFlags>{kOverwrites});
  EXPECT_EQ(MovedKeys(set, {"SET", "a", "b", "Get"}).flags, std::vector<KeyFlags>{reads_too});
}

TEST(Commands, FlagsAndCategories) {
  const auto flags = [](std::string_view name) {
    NameList list;
    FlagNames(*StoreIndex().Find(name), list);
    return Views(list.begin(), list.end());
  };
  const auto categories = [](std::string_view name) {
    NameList list;
    AclCategories(*StoreIndex().Find(name), list);
    return Views(list.begin(), list.end());
  };
  EXPECT_EQ(flags("get"), (Views{"readonly", "fast"}));
  EXPECT_EQ(flags("set"), (Views{"write", "denyoom"}));
  EXPECT_EQ(categories("get"), (Views{"@string", "@read", "@fast"}));
  EXPECT_EQ(categories("del"), (Views{"@keyspace", "@write", "@slow"}));
  EXPECT_EQ(categories("flushall"), (Views{"@keyspace", "@write", "@dangerous", "@slow"}));
  EXPECT_EQ(categories("keys"), (Views{"@keyspace", "@read", "@dangerous", "@slow"}));
}

TEST(Commands, FaultyRowsAreRefused) {
  CommandRow row = *StoreIndex().Find("set");
  EXPECT_EQ(RowFault(row), nullptr);
  row.opcode = Opcode::kNone;
  EXPECT_NE(RowFault(row), nullptr);
  row = *StoreIndex().Find("get");
  row.docs.summary = {};
  EXPECT_NE(RowFault(row), nullptr);
  row = *StoreIndex().Find("get");
  row.arity = 0;
  EXPECT_NE(RowFault(row), nullptr);
  row = *StoreIndex().Find("get");
  row.name = "GET";
  EXPECT_NE(RowFault(row), nullptr);
}

}  // namespace
}  // namespace kvorum::store
