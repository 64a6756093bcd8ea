// SPDX-License-Identifier: Apache-2.0
//
// Seeded histories of an operator who manages files from a template, and also sends commands.
// The model knows nothing of baselines: a value is what the operator last meant it to be.
// FILE_EDIT_SEEDS=1000 runs more histories.
#include <gtest/gtest.h>

#include <algorithm>
#include <cstdlib>
#include <optional>
#include <set>
#include <vector>

#include "base/rng.h"
#include "tests/server/file_cluster.h"

namespace kvorum::server {
namespace {

// The last one is in no template.
constexpr const char* kKeys[] = {"user a",      "user b", "maxmemory", "hll-sparse-max-bytes",
                                 "requirepass", "user c"};

class OperatorStory {
 public:
  OperatorStory(FileCluster::Shape shape, uint64_t seed)
      : shape_(shape), rng_(seed), cluster_(shape, plan_.in_template) {
    plan_.meant = plan_.in_template;
    cluster_.Set(1, "requirepass", plan_.meant["requirepass"]);  // makes it a shared password
  }

  // Returns what went wrong and the steps before it, or "".
  std::string Run(int steps) {
    for (; steps > 0 && fault_.empty(); --steps) {
      Step(1 + rng_.Below(shape_.nodes));
      Check();
    }
    return fault_;
  }

 private:
  struct Plan {
    Values in_template{{"user a", "a"},
                       {"user b", "b"},
                       {"maxmemory", "900000000"},
                       {"hll-sparse-max-bytes", "7"},
                       {"requirepass", "p"}};
    Values meant;
    std::map<std::string, std::vector<std::string>> earlier;  // values in the template
  };

  void Step(uint64_t id) {
    const uint64_t choice = rng_.Below(21);
    if (choice < 4) return Command(id, kKeys[rng_.Below(std::size(kKeys))], rng_.OneIn(1, 4));
    if (choice < 7) return Rewrite(id);
    if (choice < 10) return PutTemplate(id);
    if (choice < 14) return Restart(id);
    if (choice < 18) return EditTemplate(id, kKeys[rng_.Below(std::size(kKeys) - 1)]);
    if (choice < 19) return EditGeneratedLines(id);
    if (shape_.sharded) return;
    backup_ ? Restore() : BackUp();
  }

  void Note(const std::string& step, uint64_t id) {
    last_step_ = step;
    steps_ += "\n  node " + std::to_string(id) + ": " + step;
  }

  void Check() {
    const auto wrong = std::ranges::find_if(
        plan_.meant, [&](const auto& one) { return !cluster_.Has(one.first, one.second); });
    if (wrong != plan_.meant.end() && fault_.empty())
      fault_ =
          "after " + last_step_ + ": " + wrong->first + " is not '" + wrong->second + "'" + steps_;
  }

  std::string NewValue() { return std::to_string(++last_value_); }

  void Command(uint64_t id, const std::string& key, bool deletes) {
    plan_.meant[key] = deletes && key.starts_with("user") ? "" : NewValue();
    Note("command for " + key + " '" + plan_.meant[key] + "'", id);
    cluster_.Set(id, key, plan_.meant[key]);
  }

  void Rewrite(uint64_t id) {
    Note("rewrite", id);
    cluster_.Rewrite(id);
    rewritten_.insert(id);
  }

  void PutTemplate(uint64_t id) {
    Note("put template", id);
    cluster_.Write(id, plan_.in_template);
    if (rewritten_.erase(id) != 0) put_back_.insert(id);
  }

  void Restart(uint64_t id) {
    Note(put_back_.erase(id) != 0 ? "restart with the template put back" : "restart", id);
    cluster_.Restart(id);
    Check();
  }

  // A new value, an earlier one, or none. Other nodes get the template now or at some later time.
  void EditTemplate(uint64_t id, const std::string& key) {
    std::vector<std::string>& earlier = plan_.earlier[key];
    const bool removes = key != "maxmemory" && key != "requirepass" && rng_.OneIn(1, 4);
    const bool goes_back = !removes && !earlier.empty() && rng_.OneIn(1, 2);
    std::string value = removes ? "" : NewValue();
    if (goes_back) value = earlier[rng_.Below(earlier.size())];
    if (value == plan_.in_template[key]) return;
    // An old value is recognizable as a new edit only at a node that has had the present template.
    const bool is_current =
        !behind_.contains(id) && !rewritten_.contains(id) && !put_back_.contains(id);
    if ((removes || goes_back) && !is_current) {
      PutTemplate(id);
      Restart(id);
    }
    if (!plan_.in_template[key].empty()) earlier.push_back(plan_.in_template[key]);
    // Adding the same line again could be a return to the file from before a rewrite.
    if (removes) earlier.clear();
    plan_.in_template[key] = plan_.meant[key] = value;
    Note("edit template: " + key + " '" + value + "'", id);
    for (uint64_t one = 1; one <= shape_.nodes; ++one) {
      behind_.insert(one);
      if (one != id && rng_.OneIn(1, 3)) continue;
      PutTemplate(one);
      behind_.erase(one);
    }
    Restart(id);
  }

  // One line changes, one is removed, and one stays.
  void EditGeneratedLines(uint64_t id) {
    const std::string changed = kKeys[rng_.Below(std::size(kKeys) - 1)];
    const std::string removed = "user t" + NewValue();
    for (const std::string& key : {changed, removed, std::string("user c")})
      Command(id, key, false);
    Rewrite(id);
    cluster_.EditLine(id, changed, plan_.meant[changed] = NewValue());
    cluster_.EditLine(id, removed, plan_.meant[removed] = "");
    Note("edit generated lines: " + changed + ", " + removed, id);
    Restart(id);
  }

  void BackUp() {
    Note("backup", 1);
    backup_.emplace(cluster_.BackUp(), plan_);
  }

  // The new machines have another limit in their files, which is no edit.
  void Restore() {
    plan_ = backup_->second;
    plan_.in_template["maxmemory"] = NewValue();
    plan_.earlier.erase("maxmemory");
    Note("restore", 1);
    cluster_.WriteAll(plan_.in_template);
    cluster_.Restore(std::exchange(backup_, std::nullopt)->first);
    behind_ = rewritten_ = put_back_ = {};
  }

  FileCluster::Shape shape_;
  Rng rng_;
  Plan plan_;
  FileCluster cluster_;
  std::optional<std::pair<std::string, Plan>> backup_;
  std::set<uint64_t> behind_;  // nodes that have missed the last edit of the template
  std::set<uint64_t> rewritten_;
  std::set<uint64_t> put_back_;  // and not restarted since
  int64_t last_value_ = 1'000'000'000;
  std::string last_step_;
  std::string steps_;
  std::string fault_;
};

void RunStories(FileCluster::Shape shape, uint64_t seeds) {
  if (const char* const wanted = std::getenv("FILE_EDIT_SEEDS")) seeds = std::stoull(wanted);
  for (uint64_t seed = 1; seed <= seeds; ++seed) {
    shape.acl_file = seed % 2 == 0;
    const std::string fault = OperatorStory(shape, seed).Run(/*steps=*/40);
    EXPECT_TRUE(fault.empty()) << "seed " << seed << ", " << fault;
  }
}

TEST(FileEditsModel, OneNode) { RunStories({.nodes = 1}, 10); }
TEST(FileEditsModel, ThreeNodes) { RunStories({}, 30); }
TEST(FileEditsModel, ThreeShards) { RunStories({.sharded = true}, 10); }

}  // namespace
}  // namespace kvorum::server
