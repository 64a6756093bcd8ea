// SPDX-License-Identifier: Apache-2.0
//
// A generated request that may be answered without a log entry has the replies, events and state
// that it has through the log.
#include <gtest/gtest.h>

#include <algorithm>
#include <map>

#include "tests/base/paths.h"
#include "tests/judge/shortcut_requests.h"
#include "tests/judge/table.h"

namespace kvorum::judge {
namespace {

constexpr size_t kCommandsOfSeed = 100;
constexpr Form kForms[] = {Form::kPipeline, Form::kPipeline, Form::kTransaction,
                           Form::kEval,     Form::kEvalSha,  Form::kFunction};

bool HasAny(std::span<const Step> steps, const Words& names) {
  return std::ranges::any_of(steps, [&](const Step& step) {
    return std::ranges::count(names, Table::NameOf(step.command)) > 0;
  });
}

// Such a pop leaves other members in each cluster. shortcut_inputs_test.cc covers randomness.
bool PopsRandomMember(const Step& step) {
  return step.command.size() == 2 && Table::NameOf(step.command) == "spop";
}

class ShortcutRun {
 public:
  // `unlogged` counts the requests that needed no entry.
  ShortcutRun(uint64_t seed, std::map<Form, size_t>& unlogged) : rng_(~seed), unlogged_(unlogged) {
    twins_.direct.Listen();
    twins_.logged.Listen();
  }

  void Play(std::span<const Step> steps) {
    while (!steps.empty() && !testing::Test::HasFailure()) {
      size_t size = 1;
      if (steps[0].kind == Step::Kind::kCommand) {
        while (size < steps.size() && steps[size].kind == Step::Kind::kCommand && rng_.OneIn(1, 3))
          ++size;
        Compare(steps.first(size));
        // A repeated pop, poll or SET NX often has nothing left to do.
        if (rng_.OneIn(1, 4)) continue;
      } else {
        Change(steps[0]);
      }
      steps = steps.subspan(size);
    }
  }

 private:
  void Change(const Step& step) {
    if (step.kind == Step::Kind::kAdvance) {
      if (clock_runs_) twins_.Advance(step.number * 1000);
      return;
    }
    const char* const name = step.kind == Step::Kind::kDatabase ? "SELECT" : "HELLO";
    for (size_t client = 0; client < TwinCluster::kClients; ++client) {
      twins_.Prepare(client, {name, std::to_string(step.number)});
    }
  }

  // An entry sets the log's time and removes the keys that have expired.
  void AppendEntries() {
    twins_.direct.SendThroughLog(0, {});
    twins_.logged.SendThroughLog(0, {});
  }

  void Compare(std::span<const Step> steps) {
    const size_t client = rng_.Below(TwinCluster::kClients);
    const Form form = kForms[rng_.Below(std::size(kForms))];
    Sequence body(steps.begin(), steps.end());
    if (rng_.OneIn(1, 12)) body.insert(body.begin(), Step{.command = {"PUBLISH", "news", "text"}});
    const std::vector<Words> commands = InForm(twins_, client, form, body);
    SCOPED_TRACE("client " + std::to_string(client) + Shown(commands));
    if (HasAny(steps, {"keys", "scan", "randomkey"})) AppendEntries();
    // Between entries, a follower only estimates the log's time.
    if (HasAny(steps, {"ttl", "pttl", "httl", "hpttl", "xpending", "xinfo"})) AppendEntries();
    const uint64_t before = twins_.direct.LastIndex();
    const std::string direct = Comparable(twins_.direct.Send(client, commands), form, body);
    const std::string logged =
        Comparable(twins_.logged.SendThroughLog(client, commands), form, body);
    ASSERT_EQ(direct, logged);
    if (twins_.direct.LastIndex() == before) ++unlogged_[form];
    if (clock_runs_) AppendEntries();
    ASSERT_EQ(twins_.direct.TakeEvents(), twins_.logged.TakeEvents());
    if (clock_runs_ && HasAny(steps, {"xreadgroup", "xautoclaim"})) {
      // Only a logged poll records when its consumer was seen.
      twins_.direct.SendThroughLog(client, commands);
      twins_.logged.SendThroughLog(client, commands);
    }
    ASSERT_EQ(twins_.direct.Digest(), twins_.logged.Digest());
  }

  Rng rng_;
  const bool clock_runs_ = rng_.OneIn(1, 2);
  TwinClusters twins_;
  std::map<Form, size_t>& unlogged_;
};

TEST(Shortcuts, TheManualNamesTheToleratedDifferences) {
  EXPECT_TRUE(ManualSays("guarantees.md", "can still count a key for about 100 ms"));
  EXPECT_TRUE(ManualSays("internals/data-path.md", "for a consumer that was seen recently"));
}

TEST(Shortcuts, RepliesEventsAndStateAreThoseOfTheLog) {
  const Table table(SourcePath("tests/judge/commands"));
  const std::vector<uint64_t> seeds = ShortcutSeeds();
  std::map<Form, size_t> unlogged;
  for (const uint64_t seed : seeds) {
    SCOPED_TRACE("seed " + std::to_string(seed));
    Sequence sequence = table.DrawWithOptionNames(seed, kCommandsOfSeed, Differences());
    std::erase_if(sequence, PopsRandomMember);
    ShortcutRun(seed, unlogged).Play(sequence);
    if (HasFailure()) return;
  }
  for (const Form form : kForms) {
    EXPECT_GE(unlogged[form], seeds.size() / 2)
        << "too few shortcuts of form " << static_cast<int>(form);
  }
}

}  // namespace
}  // namespace kvorum::judge
