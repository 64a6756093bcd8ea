// SPDX-License-Identifier: Apache-2.0
//
// Random changes of a document, beside a plain tree and a replica that gets their effects.
#include <functional>
#include <ranges>
#include <set>

#include "resp/reply_reader.h"
#include "store/command/opcode.h"
#include "store/json/document.h"
#include "store/keyspace/record.h"
#include "tests/store/fixture.h"
#include "tests/store/json_model.h"

namespace kvorum::store::json_model {
namespace {

using Kind = Plain::Kind;

class ModelRun {
 public:
  explicit ModelRun(uint64_t seed) : rng_(seed) {
    store_.Log(Opcode::kKeepStream, {"keep-stream", std::string(40, 'a')});
    offset_ = store_.machine().replication().offset();
    Reset();
  }

  void Step() {
    if (model_.Text().size() > 60'000 || model_.children.empty()) Reset();
    const RandomPath path(rng_, model_);
    std::string found;
    for (const Way& way : path.ways) found += (found.empty() ? "" : ",") + At(model_, way).Text();
    ASSERT_EQ(Get(store_, path.text), "[" + found + "]") << path.text;
    const Words command = Change(path);
    const std::string reply = store_.Bytes(command);
    ASSERT_EQ(Get(store_, "."), model_.Text()) << command[0] << " " << path.text << ": " << reply;
    for (const Words& effect : EffectsFrom(store_.machine(), offset_)) {
      if (effect[0] == "SELECT" || effect[0] == "MULTI" || effect[0] == "EXEC") continue;
      ASSERT_NE(replica_.Bytes(effect)[0], '-') << effect[0] << " " << effect[2];
    }
    offset_ = store_.machine().replication().offset();
    ASSERT_EQ(Get(replica_, "."), model_.Text()) << command[0] << " " << path.text;
    const Record& record = *store_.machine().Find(0, "k");
    ASSERT_EQ(static_cast<const json::Document*>(record.collection())->text_bytes(),
              model_.Text().size());
    ASSERT_EQ(record.DataBytes(), replica_.machine().Find(0, "k")->DataBytes());
    Disturb();
  }

 private:
  static std::string Get(Store& store, const std::string& path) {
    return resp::ValuesIn(store.Bytes({"JSON.GET", "k", path}))[0];
  }

  void Reset() {
    do {
      model_ = RandomValue(rng_, 4);
    } while (model_.children.empty());
    store_.Bytes({"JSON.SET", "k", "$", model_.Text()});
  }

  void Disturb() {
    Machine& machine = store_.machine();
    machine.MoveEverything();
    machine.Housekeep(rng_.Below(10));
    if (!machine.snapshot_running() && rng_.OneIn(1, 60)) return store_.Reload();
    if (!machine.snapshot_running() && rng_.OneIn(1, 30)) {
      digest_at_cut_ = machine.Digest();
      snapshot_.clear();
      machine.BeginSnapshot();
    }
    if (!machine.snapshot_running() || machine.SnapshotStep(2000, snapshot_)) return;
    Machine loaded;
    ASSERT_TRUE(Load(loaded, snapshot_, Index(1)).ok());
    ASSERT_EQ(loaded.Digest(), digest_at_cut_);
  }

  // Each match of this kind once, from the last to the first.
  void ForEach(const RandomPath& path, std::optional<Kind> kind,
               const std::function<void(Plain&)>& change) {
    for (const Way& way : std::set<Way, std::greater<>>(path.ways.begin(), path.ways.end())) {
      if (!kind || At(model_, way).kind == kind) change(At(model_, way));
    }
  }

  void Put(const RandomPath& path, Plain value, bool merges) {
    ForEach(path, {}, [&](Plain& old) { merges ? old.Merge(value) : old.Become(value); });
    if (!path.ways.empty() || !path.is_singular || path.new_name.empty()) return;
    value.name = path.new_name;
    At(model_, path.parents[0]).children.push_back(value);
  }

  // Changes the model, and returns the command that does the same.
  Words Change(const RandomPath& path) {
    const Plain value = RandomValue(rng_, 2);
    switch (rng_.Below(path.text == "$" ? 3 : 9)) {
      case 0:
        Put(path, value, /*merges=*/true);
        return {"JSON.MERGE", "k", path.text, value.Text()};
      case 1:
      case 2:
      case 3:
        return ChangeArrays(path, value);
      case 4:
      case 5:
        Put(path, value, /*merges=*/false);
        return {rng_.OneIn(1, 2) ? "JSON.SET" : "JSON.MSET", "k", path.text, value.Text()};
      case 6:
        for (Way way : std::set<Way, std::greater<>>(path.ways.begin(), path.ways.end())) {
          const auto index = static_cast<ptrdiff_t>(way.back());
          way.pop_back();
          At(model_, way).children.erase(At(model_, way).children.begin() + index);
        }
        return {"JSON.DEL", "k", path.text};
      default:
        return ChangeScalars(path);
    }
  }

  Words ChangeArrays(const RandomPath& path, const Plain& value) {
    switch (rng_.Below(6)) {
      case 0:
        ForEach(path, Kind::kArray,
                [&](Plain& array) { array.children.insert(array.children.begin(), 2, value); });
        return {"JSON.ARRINSERT", "k", path.text, "0", value.Text(), value.Text()};
      case 1:
        ForEach(path, Kind::kArray, [](Plain& array) {
          if (!array.children.empty())
            array.children.erase(array.children.begin() + (array.children.size() > 1 ? 1 : 0));
        });
        return {"JSON.ARRPOP", "k", path.text, "1"};
      case 2:
        ForEach(path, Kind::kArray, [](Plain& array) {
          if (!array.children.empty()) array.children.pop_back();
          if (!array.children.empty()) array.children.erase(array.children.begin());
        });
        return {"JSON.ARRTRIM", "k", path.text, "1", "-2"};
      default:
        ForEach(path, Kind::kArray, [&](Plain& array) { array.children.push_back(value); });
        return {"JSON.ARRAPPEND", "k", path.text, value.Text()};
    }
  }

  Words ChangeScalars(const RandomPath& path) {
    switch (rng_.Below(4)) {
      case 0:
        ForEach(path, Kind::kInteger, [](Plain& value) { value.number += 99; });
        return {"JSON.NUMINCRBY", "k", path.text, "99"};
      case 1:
        ForEach(path, Kind::kBoolean, [](Plain& value) { value.number ^= 1; });
        return {"JSON.TOGGLE", "k", path.text};
      case 2:
        ForEach(path, Kind::kString, [](Plain& value) { value.text.append(90, 's'); });
        return {"JSON.STRAPPEND", "k", path.text, '"' + std::string(90, 's') + '"'};
      default:
        ForEach(path, {}, [](Plain& value) {
          value.children.clear();
          if (value.kind == Kind::kInteger) value.number = 0;
        });
        return {"JSON.CLEAR", "k", path.text};
    }
  }

  Rng rng_;
  Plain model_;
  Store store_;
  Store replica_;
  uint64_t offset_ = 0;
  std::string snapshot_;
  uint64_t digest_at_cut_ = 0;
};

TEST(JsonModel, AgreesAfterRandomChanges) {
  for (uint64_t seed = 1; seed <= 12; ++seed) {
    ModelRun run(seed);
    for (int step = 0; step < 400; ++step)
      ASSERT_NO_FATAL_FAILURE(run.Step()) << seed << " " << step;
  }
}

}  // namespace
}  // namespace kvorum::store::json_model
