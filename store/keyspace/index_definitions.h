// SPDX-License-Identifier: Apache-2.0
//
// The definitions and aliases of search indexes. They are all that is replicated of an index
// (docs/decisions/0054-search.md).
#pragma once

#include <cstddef>
#include <functional>
#include <map>
#include <memory>
#include <span>
#include <string>
#include <string_view>
#include <vector>

namespace kvorum::store {

// The two parts of a definition's words. Each group is stored as SYNONYMS, the number of the words
// that follow, its name, and its terms.
struct DefinitionParts {
  static DefinitionParts Of(std::span<const std::string> words);
  [[nodiscard]] std::vector<std::string> Joined() const;

  std::vector<std::span<const std::string>> synonyms;  // a name, and the terms
  std::span<const std::string> schema;
};

class IndexDefinitions {
 public:
  // The groups of synonyms, the arguments of FT.CREATE after the name, and the fields that FT.ALTER
  // has added. A changed definition is a new object.
  using Words = std::shared_ptr<const std::vector<std::string>>;
  using ByName = std::map<std::string, Words, std::less<>>;
  using Aliases = std::map<std::string, std::string, std::less<>>;

  [[nodiscard]] const ByName& all() const { return indexes_; }
  [[nodiscard]] const Aliases& aliases() const { return aliases_; }
  // By its name or an alias. Null: there is no such index.
  [[nodiscard]] const ByName::value_type* Find(std::string_view name) const;

  void Put(std::string_view name, std::vector<std::string> words);
  // Also removes its aliases.
  void Remove(std::string name);
  void PutAlias(std::string_view alias, const std::string& index) {
    aliases_[std::string(alias)] = index;
  }
  void RemoveAlias(std::string_view alias) { aliases_.erase(std::string(alias)); }

  // The commands that make these indexes and aliases on another server.
  [[nodiscard]] std::vector<std::vector<std::string>> Commands() const;

  [[nodiscard]] bool exists() const { return !indexes_.empty(); }
  void Save(std::string& out) const;
  [[nodiscard]] bool Load(std::string_view bytes);

 private:
  ByName indexes_;
  Aliases aliases_;
};

}  // namespace kvorum::store
