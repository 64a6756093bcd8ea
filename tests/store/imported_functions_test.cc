// SPDX-License-Identifier: Apache-2.0
//
// Shards import the functions of one server, each at its own pace, and merge their changes.
#include <array>
#include <string>
#include <string_view>
#include <vector>

#include "base/rng.h"
#include "store/command/opcode.h"
#include "store/entry/import.h"
#include "store/keyspace/function_libraries.h"
#include "store/keyspace/import_state.h"
#include "store/merge_shared.h"
#include "tests/store/fixture.h"

namespace kvorum::store {
namespace {

std::string LibraryCode(uint64_t name, uint64_t function, uint64_t result) {
  return "#!lua name=l" + std::to_string(name) + "\nredis.register_function('f" +
         std::to_string(function) + "', function() return " + std::to_string(result) + " end)";
}

Words CodeIn(Store& store) {
  Words code;
  for (const auto& [name, library] : store.machine().functions().all())
    code.push_back(library->text);
  return code;
}

void MergeInto(Store& to, Store& from) {
  to.Log(Opcode::kMergeShared, MergeCommand(from.machine().shared_changes()));
}

// A server whose few names of libraries and functions collide often.
class FunctionSource {
 public:
  void Change(Rng& rng) {
    const std::string code = LibraryCode(rng.Below(3), rng.Below(4), stream_.size());
    const std::string dump = dumps_[rng.Below(dumps_.size())];
    const Words commands[] = {{"FUNCTION", "LOAD", code},
                              {"FUNCTION", "LOAD", code},
                              {"FUNCTION", "LOAD", "REPLACE", code},
                              {"FUNCTION", "DELETE", "l" + std::to_string(rng.Below(3))},
                              {"FUNCTION", "RESTORE", dump},
                              {"FUNCTION", "RESTORE", dump, rng.OneIn(1, 4) ? "FLUSH" : "REPLACE"},
                              {"FUNCTION", "FLUSH"}};
    const Words& command = commands[rng.Below(std::size(commands))];
    if (store_.Bytes(command).starts_with('-')) return;
    stream_.push_back(command);
    dumps_.push_back(Dump());
  }

  [[nodiscard]] const std::vector<Words>& stream() const { return stream_; }
  Words Code() { return CodeIn(store_); }

 private:
  std::string Dump() {
    const std::string bulk = store_.Bytes({"FUNCTION", "DUMP"});
    const size_t start = bulk.find('\n') + 1;
    return bulk.substr(start, bulk.size() - start - 2);
  }

  Store store_;
  std::vector<Words> stream_;
  Words dumps_{Dump()};
};

class ImportingShard {
 public:
  explicit ImportingShard(uint64_t branch, FeatureLevel level = kImportedFunctionsLevel)
      : store_({}, level) {
    PlaceAsOneOfTwo(store_, branch);
    store_.Log(Opcode::kReplicaof, {"replicaof", "source", "6379"});
  }

  void Import(const Words& command) {
    ImportPiece piece{ImportPiece::Kind::kStream};
    AppendImportStep(piece.steps, 0, 0,
                     std::vector<std::string_view>(command.begin(), command.end()));
    store_.Log(piece);
  }

  void SyncFully(FunctionSource& source) {
    store_.Log(ImportPiece{ImportPiece::Kind::kBegin});
    for (const std::string& code : source.Code()) Import({"FUNCTION", "LOAD", code});
    position_ = source.stream().size();
  }

  // False: it has caught up.
  bool ImportNext(const FunctionSource& source) {
    if (position_ == source.stream().size()) return false;
    Import(source.stream()[position_++]);
    return true;
  }

  Store& store() { return store_; }
  const std::string& trouble() { return store_.machine().import().trouble; }

 private:
  Store store_;
  size_t position_ = 0;
};

TEST(ImportedFunctions, EndAsAtTheSourceWhateverThePace) {
  for (uint64_t seed = 1; seed <= 60; ++seed) {
    SCOPED_TRACE("seed " + std::to_string(seed));
    Rng rng(seed);
    FunctionSource source;
    std::array shards{ImportingShard(0), ImportingShard(1)};
    for (int step = 0; step < 80; ++step) {
      const size_t at = rng.Below(2);
      ImportingShard& shard = shards[at];
      shard.store().Advance(rng.Between(0, 3));
      if (rng.OneIn(1, 2)) source.Change(rng);
      if (rng.OneIn(1, 30)) shard.SyncFully(source);
      if (rng.OneIn(at == 0 ? 9 : 4, 10)) shard.ImportNext(source);
      if (rng.OneIn(1, 2)) MergeInto(shard.store(), shards[1 - at].store());
      ASSERT_EQ(shard.trouble(), "");
    }
    for (const size_t at : {0U, 1U}) {
      while (shards[at].ImportNext(source)) {
        if (rng.OneIn(1, 2)) MergeInto(shards[1 - at].store(), shards[at].store());
      }
      ASSERT_EQ(shards[at].trouble(), "");
    }
    for (const size_t at : {0U, 1U, 0U}) MergeInto(shards[at].store(), shards[1 - at].store());
    for (ImportingShard& shard : shards) ASSERT_EQ(CodeIn(shard.store()), source.Code());

    Store restored;  // from a backup that is older than the import
    PlaceAsOneOfTwo(restored, 1);
    MergeInto(restored, shards[0].store());
    ASSERT_EQ(CodeIn(restored), source.Code());
  }
}

TEST(ImportedFunctions, OutliveAnOlderFlushThatArrivesLate) {
  ImportingShard flushed(0);
  flushed.Import({"FUNCTION", "FLUSH"});
  ImportingShard shard(1);
  shard.store().Advance(1);
  shard.Import({"FUNCTION", "LOAD", LibraryCode(1, 1, 1)});
  MergeInto(shard.store(), flushed.store());
  EXPECT_EQ(CodeIn(shard.store()), Words{LibraryCode(1, 1, 1)});
}

TEST(ImportedFunctions, ConflictAtTheLevelOfOlderReleases) {
  const Words load{"FUNCTION", "LOAD", LibraryCode(1, 1, 1)};
  ImportingShard fast(0, kImportedFunctionsLevel - 1);
  ImportingShard slow(1, kImportedFunctionsLevel - 1);
  fast.Import(load);
  MergeInto(slow.store(), fast.store());
  slow.Import(load);
  EXPECT_TRUE(slow.trouble().ends_with("Library 'l1' already exists")) << slow.trouble();
}

}  // namespace
}  // namespace kvorum::store
