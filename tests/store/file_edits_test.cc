// SPDX-License-Identifier: Apache-2.0
#include "store/entry/file_edits.h"

#include <gtest/gtest.h>

#include "store/command/opcode.h"
#include "tests/store/fixture.h"

namespace kvorum::store {
namespace {

class FileEditsTest : public StoreTest {
 protected:
  void Edit(uint64_t node, uint64_t seen, const LineValue& value) {
    store_.Log(Opcode::kFileEdits, FileEditsCommand(NodeId(node), {{"maxmemory", seen, value}}));
  }
  uint64_t TimeOf(const LineValue& value) {
    const Machine& machine = store_.machine();
    return machine.edit_history().Find(machine.shared_changes(), "maxmemory", value).time;
  }
  int64_t Limit() { return store_.machine().settings().Get(Setting::kMaxmemory); }
};

TEST_F(FileEditsTest, ApplyOnceAlsoAfterASnapshot) {
  Edit(1, 0, "5");
  EXPECT_EQ(Limit(), 5);
  store_.Configure("maxmemory", "6");
  store_.Reload();
  Edit(2, 0, "5");
  EXPECT_EQ(Limit(), 6);
  Edit(1, TimeOf("5"), std::nullopt);
  EXPECT_EQ(Limit(), 0);
  Edit(1, TimeOf(std::nullopt), "5");
  EXPECT_EQ(Limit(), 5);
}

TEST_F(FileEditsTest, TheHistoryIsBounded) {
  for (size_t i = 0; i <= kMaxEditsPerLine; ++i) Edit(1, 0, std::to_string(i));
  EXPECT_EQ(TimeOf("0"), 0U);
  EXPECT_NE(TimeOf("1"), 0U);
}

TEST_F(FileEditsTest, AMalformedCommandChangesNothing) {
  for (const Words& rest : std::vector<Words>{{"port", "0", "=1"},
                                              {"maxmemory", "0", "=x"},
                                              {"user ", "0", "=on"},
                                              {"user a", "-1", "=on"},
                                              {"user a"}}) {
    Words words{"file-edits", "1", "maxmemory", "0", "=5"};
    words.insert(words.end(), rest.begin(), rest.end());
    store_.Log(Opcode::kFileEdits, words);
  }
  EXPECT_EQ(Limit(), 0);
  EXPECT_FALSE(store_.machine().edit_history().exists());
}

TEST_F(FileEditsTest, AclLoadHasNoHistoryAtLevel9) {
  Store old({}, kFileEditsLevel - 1);
  for (Store* const store : {&old, &store_}) {
    store->Log(Opcode::kAclLoad, {"acl", "load", "1", "shop", "on"});
    EXPECT_EQ(store->machine().edit_history().exists(), store == &store_);
  }
}

TEST_F(FileEditsTest, GoldenBytes) {
  using std::string_literals::operator""s;
  EditHistory history;
  SharedChanges shared;
  history.Add(shared, {5, 0}, "user a", std::nullopt, NodeId(3));
  history.Add(shared, {5, 0}, "user a", "", NodeId(4));
  std::string bytes;
  history.Save(bytes);
  EXPECT_EQ(bytes,
            "\6\0\0\1\13edit user a\0\0\2"
            "\5\0\0\2\0\0013"
            "\6\0\0\2\10\xC2\x94\xD3\x38\x05\x80\x06\x2D\0014"s);
}

}  // namespace
}  // namespace kvorum::store
