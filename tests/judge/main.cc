// SPDX-License-Identifier: Apache-2.0
//
// kvorum-judge: Kvorum's commands beside those of Redis or Valkey. README.md says how to use it.
#include <gtest/gtest.h>

#include <algorithm>
#include <charconv>
#include <cstdlib>
#include <iostream>
#include <set>
#include <sstream>
#include <string>
#include <string_view>
#include <vector>

#include "store/command/families.h"
#include "tests/base/paths.h"
#include "tests/judge/effects.h"
#include "tests/judge/judge.h"
#include "tests/judge/migration.h"
#include "tests/judge/print.h"
#include "tests/judge/scripts.h"
#include "tests/judge/table.h"
#include "tests/store/printable.h"

namespace kvorum::judge {
namespace {

// ctest understands this exit code as "there is no server here".
constexpr int kSkipped = 77;
constexpr size_t kMostReported = 10;

struct Options {
  bool scripts = false;
  bool effects = false;
  bool migration = false;
  bool print = false;
  bool unfiltered = false;  // also commands that the other server lacks or answers differently
  std::string server;       // empty: the one that is installed
  std::vector<std::string> families;
  uint64_t first_seed = 1;
  uint64_t seeds = 1000;
  uint64_t commands = 150;
};

// Findings of the fixture itself, for example a handler that accepts what its check refuses. Each
// is printed once, however many seeds show it.
class Findings : public testing::EmptyTestEventListener {
 public:
  void OnTestPartResult(const testing::TestPartResult& result) override {
    if (!result.failed() || !seen_.insert(result.message()).second) return;
    std::cout << "\n"
              << result.file_name() << ":" << result.line_number() << ": " << result.message()
              << std::endl;
  }

 private:
  std::set<std::string> seen_;
};

[[noreturn]] void Usage() {
  std::cerr << "kvorum-judge [--family hashes,lists] [--seeds 1000] [--first-seed 1] [--commands "
               "150] [--effects | --migration | --print [--unfiltered]] [--server "
               "path]\nkvorum-judge --scripts "
               "[--server path]\n";
  std::exit(2);
}

Options Parse(int argc, char** argv) {
  Options options;
  for (int i = 1; i < argc; ++i) {
    const std::string_view name = argv[i];
    if (name == "--scripts" || name == "--effects") {
      (name == "--scripts" ? options.scripts : options.effects) = true;
      continue;
    }
    if (name == "--print" || name == "--migration") {
      (name == "--print" ? options.print : options.migration) = true;
      continue;
    }
    if (name == "--unfiltered") {
      options.unfiltered = true;
      continue;
    }
    if (++i == argc) Usage();
    const std::string_view value = argv[i];
    if (name == "--server") {
      options.server = value;
      continue;
    }
    if (name == "--family") {
      std::istringstream words{std::string(value)};
      for (std::string word; std::getline(words, word, ',');) options.families.push_back(word);
      continue;
    }
    uint64_t* const number = name == "--seeds"        ? &options.seeds
                             : name == "--first-seed" ? &options.first_seed
                             : name == "--commands"   ? &options.commands
                                                      : nullptr;
    if (number == nullptr) Usage();
    const auto end = value.data() + value.size();
    if (std::from_chars(value.data(), end, *number).ptr != end) Usage();
  }
  return options;
}

void Report(std::string_view title, const Sequence& sequence, const Difference& difference) {
  std::cout << "\n" << title << "\n" << ToText(sequence);
  std::cout << "  kvorum: " << store::Quoted(difference.kvorum) << "\n";
  std::cout << "  redis:  " << store::Quoted(difference.redis) << std::endl;
}

void ReportEffects(Redis& redis, uint64_t seed, Sequence sequence) {
  for (auto at = std::ssize(sequence); at-- > 0;) {
    Sequence without = sequence;
    without.erase(without.begin() + at);
    if (!CompareEffects(redis, without).empty()) sequence = std::move(without);
  }
  std::cout << "\nseed " << seed << "\n" << ToText(sequence) << CompareEffects(redis, sequence);
}

size_t JudgeScripts(Judge& judge, const Table& table, const Differences& differences) {
  const std::string folder = SourcePath("tests/scripts/store");
  size_t found = 0;
  for (Script& script : LoadScripts(folder, table, differences)) {
    while (const auto difference = judge.Compare(script.sequence)) {
      ++found;
      Report(script.name, {script.sequence[difference->step]}, *difference);
      script.sequence[difference->step].ignored = true;
    }
  }
  return found;
}

size_t JudgeSeeds(Judge& judge, const Table& table, const Differences& differences,
                  const Options& options) {
  std::set<std::string> reported;
  for (uint64_t seed = options.first_seed; seed < options.first_seed + options.seeds; ++seed) {
    Sequence sequence = table.DrawWithOptionNames(seed, options.commands, differences);
    if (options.migration) {
      const std::string fault = CompareMigrated(sequence, seed);
      if (fault.empty()) continue;
      std::cout << "\nseed " << seed << "\n" << ToText(sequence) << fault << "\n";
      return 1;
    }
    if (options.effects) {
      if (CompareEffects(judge.redis(), sequence).empty()) continue;
      ReportEffects(judge.redis(), seed, std::move(sequence));
      return 1;
    }
    auto difference = judge.Compare(sequence);
    if (!difference) continue;
    // Report one difference for each command: many seeds show the same fault.
    if (reported.contains(Table::NameOf(sequence[difference->step].command))) continue;
    difference = judge.Shrink(sequence, *difference);
    if (!reported.insert(Table::NameOf(sequence.back().command)).second) continue;
    Report("seed " + std::to_string(seed), sequence, *difference);
    if (reported.size() == kMostReported) break;
  }
  return reported.size();
}

int Main(int argc, char** argv) {
  const Options options = Parse(argc, argv);
  const auto release = options.server.empty() ? Release::Installed() : Release::Of(options.server);
  if (!release) {
    std::cout << "found no redis-server or valkey-server of version 7 or newer\n";
    return options.server.empty() ? kSkipped : 2;
  }
  std::cout << "beside " << release->Name() << "\n";
  const std::string folder = SourcePath("tests/judge");
  const Differences differences =
      options.unfiltered ? Differences() : Differences(folder + "/differences.txt", *release);
  Table table(folder + "/commands");
  Judge judge(differences, *release);
  if (!options.families.empty() && !table.Choose(options.families)) {
    std::cerr << "there is no such family in " << folder << "/commands\n";
    return 2;
  }
  const auto forgotten = table.Forget([&](std::string_view name) {
    return store::StoreIndex().Find(name) != nullptr &&
           (options.migration || options.unfiltered || judge.redis().Knows(name));
  });
  if (!forgotten.empty()) {
    std::cout << "not judged, because one side does not know them:";
    for (const std::string& name : forgotten) std::cout << " " << name;
    std::cout << "\n";
  }
  if (table.size() == 0) return std::cerr << "nothing is left to judge\n", 2;
  if (options.print) {
    for (const std::string& error : differences.reworded()) std::cout << "says " << error << "\n";
    for (uint64_t i = 0; i < options.seeds; ++i) {
      std::cout << ToJson(table.Draw(options.first_seed + i, options.commands, differences))
                << "\n";
    }
    return 0;
  }
  const size_t found = options.scripts ? JudgeScripts(judge, table, differences)
                                       : JudgeSeeds(judge, table, differences, options);
  std::cout << (found == 0 ? "no difference" : "\n" + std::to_string(found) + " differences")
            << (options.scripts ? "" : ", " + std::to_string(table.size()) + " commands") << "\n";
  return found == 0 && !testing::UnitTest::GetInstance()->Failed() ? 0 : 1;
}

}  // namespace
}  // namespace kvorum::judge

int main(int argc, char** argv) {
  testing::InitGoogleTest();
  testing::TestEventListeners& listeners = testing::UnitTest::GetInstance()->listeners();
  delete listeners.Release(listeners.default_result_printer());
  listeners.Append(new kvorum::judge::Findings);
  return kvorum::judge::Main(argc, argv);
}
