// SPDX-License-Identifier: Apache-2.0
//
// The commands to draw from: tests/judge/commands/*.txt, a file for each family and a line for each
// command. README.md says how to write one. Also the list of intended differences, differences.txt.
#pragma once

#include <functional>
#include <string>
#include <string_view>
#include <vector>

#include "base/rng.h"
#include "store/keyspace/glob.h"
#include "tests/judge/release.h"
#include "tests/judge/sequence.h"
#include "tests/judge/syntax.h"

namespace kvorum::judge {

// `name` is in small letters. Subcommands are not asked for.
using IsKnown = std::function<bool(std::string_view name)>;

class Differences {
 public:
  Differences() = default;
  // Reads the lines that hold for this release.
  Differences(const std::string& path, const Release& release);
  // Whether this command, or the script with this name, is in the list.
  [[nodiscard]] bool Meant(const Words& command) const;
  // Whether Redis words this error of Kvorum's differently.
  [[nodiscard]] bool Reworded(std::string_view error) const;
  // The patterns of these errors.
  [[nodiscard]] const Words& reworded() const { return reworded_; }

 private:
  std::vector<store::Glob> commands_;
  std::vector<store::Glob> errors_;
  Words reworded_;
};

class Table {
 public:
  // If the files have a mistake, the process ends and names it.
  explicit Table(const std::string& folder);

  // Draws only from these families. False: one is unknown.
  bool Choose(const std::vector<std::string>& families);
  // Drops commands that one side does not know. Returns those of the chosen families.
  std::vector<std::string> Forget(const IsKnown& known);

  // Draws a sequence of so many commands, mostly of one family. Its end looks at all keys of that
  // family.
  Sequence Draw(uint64_t seed, size_t commands, const Differences& differences) const;
  // The same sequence. But for a third of the seeds, one key, one group and one consumer are named
  // like options of one of the family's commands.
  [[nodiscard]] Sequence DrawWithOptionNames(uint64_t seed, size_t commands,
                                             const Differences& differences) const;

  // The command's name in the table.
  static std::string NameOf(const Words& command);
  // How replies of this command are compared.
  [[nodiscard]] Order OrderOf(const Words& command) const;
  [[nodiscard]] size_t size() const;

 private:
  struct Row {
    Syntax syntax;
    std::string name;
    Order order = Order::kExact;
    bool last = false;  // used at the end of a sequence
  };
  struct Family {
    std::string name;
    std::vector<Row> rows;
  };

  void Load(Family& family, const std::string& path) const;
  const Family& DrawFamily(Rng& rng) const { return families_[chosen_[rng.Below(chosen_.size())]]; }
  static Step DrawStep(Rng& rng, const Family& family, const Row& row);
  static void Spoil(Rng& rng, Words& words);

  std::vector<Family> families_;
  std::vector<size_t> chosen_;
};

}  // namespace kvorum::judge
