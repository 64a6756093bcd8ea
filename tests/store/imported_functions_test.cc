// SPDX-License-Identifier: Apache-2.0
//
// Two shards import the functions of one server, each at its own pace, and merge their changes.
#include <string>
#include <string_view>
#include <vector>

#include "store/command/opcode.h"
#include "store/entry/import.h"
#include "store/keyspace/function_libraries.h"
#include "store/keyspace/import_state.h"
#include "store/merge_shared.h"
#include "tests/store/fixture.h"

namespace kvorum::store {
namespace {

constexpr const char* kImportedLibrary =
    "#!lua name=lib\nredis.register_function('one', function() return 1 end)";

class ImportingShard {
 public:
  ImportingShard(uint64_t branch, FeatureLevel level) : store_({}, level) {
    PlaceAsOneOfTwo(store_, branch);
    store_.Log(Opcode::kReplicaof, {"replicaof", "source", "6379"});
    BeginFullSync();
  }

  void BeginFullSync() { Apply({ImportPiece::Kind::kBegin}); }

  // Returns the import's error.
  std::string Import(const std::vector<std::string_view>& command) {
    ImportPiece piece{ImportPiece::Kind::kStream};
    AppendImportStep(piece.steps, 0, 0, command);
    Apply(piece);
    return store_.machine().import().trouble;
  }

  void MergeFrom(ImportingShard& other) {
    store_.Log(Opcode::kMergeShared, MergeCommand(other.store_.machine().shared_changes()));
  }

  size_t Libraries() { return store_.machine().functions().all().size(); }

 private:
  void Apply(const ImportPiece& piece) {
    store_.Advance(1);
    store_.Log(piece);
  }

  Store store_;
};

TEST(ImportedFunctions, ASlowerShardRepeatsEachChange) {
  ImportingShard fast(0, kImportedFunctionsLevel);
  ImportingShard slow(1, kImportedFunctionsLevel);
  const auto import_in_turn = [&](const std::vector<std::string_view>& command) {
    EXPECT_EQ(fast.Import(command), "");
    slow.MergeFrom(fast);
    EXPECT_EQ(slow.Import(command), "");
    fast.MergeFrom(slow);
  };
  import_in_turn({"FUNCTION", "LOAD", kImportedLibrary});
  EXPECT_EQ(fast.Libraries(), 1U);
  EXPECT_EQ(slow.Libraries(), 1U);
  import_in_turn({"FUNCTION", "DELETE", "lib"});
  EXPECT_EQ(fast.Libraries(), 0U);
  EXPECT_EQ(slow.Libraries(), 0U);
}

TEST(ImportedFunctions, AFullSyncDeletesOnlyThoseOfItsShard) {
  ImportingShard first(0, kImportedFunctionsLevel);
  ImportingShard second(1, kImportedFunctionsLevel);
  EXPECT_EQ(first.Import({"FUNCTION", "LOAD", kImportedLibrary}), "");
  EXPECT_EQ(second.Import({"FUNCTION", "LOAD", kImportedLibrary}), "");
  second.BeginFullSync();
  first.MergeFrom(second);
  EXPECT_EQ(first.Libraries(), 1U);
  EXPECT_EQ(second.Libraries(), 0U);
}

TEST(ImportedFunctions, SpreadAtTheLevelOfOlderReleases) {
  ImportingShard first(0, kImportedFunctionsLevel - 1);
  ImportingShard second(1, kImportedFunctionsLevel - 1);
  EXPECT_EQ(first.Import({"FUNCTION", "LOAD", kImportedLibrary}), "");
  second.MergeFrom(first);
  EXPECT_EQ(second.Libraries(), 1U);
}

}  // namespace
}  // namespace kvorum::store
