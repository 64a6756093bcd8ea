// SPDX-License-Identifier: Apache-2.0
#include "tests/judge/table.h"

#include <algorithm>
#include <cstdlib>
#include <filesystem>
#include <fstream>
#include <iostream>
#include <map>
#include <utility>

#include "resp/format.h"
#include "tests/judge/clock.h"

namespace kvorum::judge {

namespace {

constexpr std::string_view kLast = "finally ";
constexpr std::string_view kSays = "says ";
constexpr std::string_view kBeside = "beside ";

struct Promise {
  std::string_view text;
  Order order;
};
constexpr Promise kPromises[] = {
    {"", Order::kExact},
    {"any order", Order::kAny},
    {"any order of pairs", Order::kAnyPairs},
    {"kind only", Order::kKindOnly},
};

std::string_view Trimmed(std::string_view text) {
  text.remove_prefix(std::min(text.find_first_not_of(' '), text.size()));
  while (!text.empty() && text.back() == ' ') text.remove_suffix(1);
  return text;
}

// The lines of a list, split at the semicolon. '#' begins a comment.
std::vector<std::pair<std::string, std::string>> Lines(const std::string& path) {
  std::vector<std::pair<std::string, std::string>> lines;
  std::ifstream file(path);
  std::string line;
  while (std::getline(file, line)) {
    const std::string_view text = Trimmed(line);
    if (text.empty() || text[0] == '#') continue;
    const size_t end = std::min(text.find(" ;"), text.size());
    const std::string_view rest = text.substr(std::min(end + 2, text.size()));
    lines.emplace_back(Trimmed(text.substr(0, end)), Trimmed(rest));
  }
  return lines;
}

[[noreturn]] void Refuse(const std::string& path, std::string_view line, std::string_view fault) {
  std::cerr << path << ": " << line << ": " << fault << "\n";
  std::exit(2);
}

std::string Capitals(std::string_view text) {
  std::string out(text);
  std::ranges::transform(out, out.begin(), resp::ToUpper);
  return out;
}

std::string Small(std::string_view text) {
  std::string out(text);
  std::ranges::transform(out, out.begin(), resp::ToLower);
  return out;
}

}  // namespace

Differences::Differences(const std::string& path, const Release& release) {
  bool holds = true;
  for (const auto& [pattern, reason] : Lines(path)) {
    if (pattern.starts_with(kBeside)) {
      const std::optional<bool> named = release.IsIn(pattern.substr(kBeside.size()));
      if (!named) Refuse(path, pattern, "name releases as in 'redis >= 7.4, valkey < 9.0'");
      holds = *named;
      continue;
    }
    if (reason.empty()) Refuse(path, pattern, "a difference needs a reason behind ' ;'");
    if (!holds) continue;
    if (pattern.starts_with(kSays)) {
      errors_.emplace_back(pattern.substr(kSays.size()));
      reworded_.push_back(pattern.substr(kSays.size()));
    } else {
      commands_.emplace_back(Capitals(pattern));
    }
  }
}

bool Differences::Meant(const Words& command) const {
  std::string line;
  for (const std::string& word : command) line += (line.empty() ? "" : " ") + Capitals(word);
  return std::ranges::any_of(commands_, [&](const store::Glob& one) { return one.Matches(line); });
}

bool Differences::Reworded(std::string_view error) const {
  return error.starts_with('-') && std::ranges::any_of(errors_, [&](const store::Glob& one) {
           return one.Matches(error.substr(1));
         });
}

Table::Table(const std::string& folder) {
  std::map<std::string, std::string> paths;
  for (const auto& entry : std::filesystem::directory_iterator(folder)) {
    if (entry.path().extension() == ".txt") paths[entry.path().stem()] = entry.path();
  }
  for (const auto& [name, path] : paths) {
    families_.push_back({name, {}});
    Load(families_.back(), path);
    chosen_.push_back(chosen_.size());
  }
}

void Table::Load(Family& family, const std::string& path) const {
  for (const auto& [line, promise] : Lines(path)) {
    std::string_view text = line;
    Row row;
    if (text.starts_with(kLast)) {
      row.last = true;
      text = Trimmed(text.substr(kLast.size()));
    }
    const auto* const found = std::ranges::find(kPromises, promise, &Promise::text);
    if (found == std::end(kPromises)) Refuse(path, line, "what is promised behind the ';'?");
    row.order = found->order;
    row.name = Small(text.substr(0, text.find(' ')));
    std::string fault;
    auto syntax = Syntax::Parse(text, fault);
    if (!syntax) Refuse(path, line, fault);
    row.syntax = std::move(*syntax);
    family.rows.push_back(std::move(row));
  }
}

std::vector<std::string> Table::Forget(const IsKnown& known) {
  std::vector<std::string> forgotten;
  for (size_t i = 0; i < families_.size(); ++i) {
    const bool chosen = std::ranges::find(chosen_, i) != chosen_.end();
    std::erase_if(families_[i].rows, [&](const Row& row) {
      if (known(row.name)) return false;
      if (chosen) forgotten.push_back(row.name);
      return true;
    });
  }
  std::ranges::sort(forgotten);
  forgotten.erase(std::ranges::unique(forgotten).begin(), forgotten.end());
  std::erase_if(chosen_, [&](size_t family) { return families_[family].rows.empty(); });
  return forgotten;
}

bool Table::Choose(const std::vector<std::string>& families) {
  std::erase_if(chosen_, [&](size_t family) {
    return std::ranges::find(families, families_[family].name) == families.end();
  });
  return chosen_.size() == families.size();
}

size_t Table::size() const {
  size_t rows = 0;
  for (const size_t family : chosen_) rows += families_[family].rows.size();
  return rows;
}

std::string Table::NameOf(const Words& command) { return Small(command[0]); }

Order Table::OrderOf(const Words& command) const {
  const std::string name = NameOf(command);
  for (const Family& family : families_) {
    const auto row = std::ranges::find(family.rows, name, &Row::name);
    if (row != family.rows.end()) return row->order;
  }
  return Order::kExact;
}

void Table::Spoil(Rng& rng, Words& words) {
  constexpr uint64_t kSpoiltIn = 60;
  if (rng.OneIn(1, kSpoiltIn)) words.emplace_back("superfluous");
  if (words.size() > 1 && rng.OneIn(1, kSpoiltIn)) words.pop_back();
  if (words.size() > 1 && rng.OneIn(1, kSpoiltIn)) words[1 + rng.Below(words.size() - 1)] = "x";
}

Step Table::DrawStep(Rng& rng, const Family& family, const Row& row) {
  Arguments arguments(rng, family.name);
  Step step;
  step.command = row.syntax.Draw(arguments);
  step.order = row.order;
  Spoil(rng, step.command);
  return step;
}

Sequence Table::Draw(uint64_t seed, size_t commands, const Differences& differences) const {
  Rng rng(seed);
  const Family& family = DrawFamily(rng);
  Sequence sequence;
  if (rng.OneIn(1, 2)) sequence.push_back({.kind = Step::Kind::kProtocol, .number = 3});
  while (sequence.size() < commands) {
    Step step;
    if (rng.OneIn(1, 40)) {
      step = {.kind = Step::Kind::kAdvance, .number = kTickMs * rng.Between(1, 1000)};
    } else if (rng.OneIn(1, 60)) {
      step = {.kind = Step::Kind::kDatabase, .number = rng.Between(0, 2)};
    } else {
      const Family& other = families_[rng.Below(families_.size())];
      if (rng.OneIn(1, 12) && !other.rows.empty()) {
        // A family's first row creates a value of its type, which causes WRONGTYPE elsewhere. Its
        // reply is compared in its own family.
        step = DrawStep(rng, other, other.rows[0]);
        step.ignored = true;
      } else {
        step = DrawStep(rng, family, family.rows[rng.Below(family.rows.size())]);
      }
      if (differences.Meant(step.command)) continue;
    }
    sequence.push_back(std::move(step));
  }
  for (const Row& row : family.rows) {
    if (!row.last) continue;
    for (uint64_t key = 0; key < Arguments::kKeysOfFamily; ++key) {
      Arguments arguments(rng, family.name);
      Step step{.command = row.syntax.Draw(arguments), .order = row.order};
      if (step.command.size() > 1) step.command[1] = Arguments::Key(family.name, key);
      sequence.push_back(std::move(step));
    }
  }
  return sequence;
}

Sequence Table::DrawWithOptionNames(uint64_t seed, size_t commands,
                                    const Differences& differences) const {
  Sequence sequence = Draw(seed, commands, differences);
  Rng rng(seed);
  const Family& family = DrawFamily(rng);
  std::vector<Words> candidates;
  for (const Row& row : family.rows) {
    if (!row.syntax.options().empty()) candidates.push_back(row.syntax.options());
  }
  if (seed % 3 != 0 || candidates.empty()) return sequence;
  const Words& options = candidates[rng.Below(candidates.size())];
  for (const std::string& name : Words{Arguments::Key(family.name, 0), "g1", "c1"}) {
    const std::string option = Small(options[rng.Below(options.size())]);
    for (Step& step : sequence) std::ranges::replace(step.command, name, option);
  }
  std::erase_if(sequence, [&](const Step& step) { return differences.Meant(step.command); });
  return sequence;
}

}  // namespace kvorum::judge
