// SPDX-License-Identifier: Apache-2.0
#include "store/keyspace/index_definitions.h"

#include <utility>

#include "base/coding.h"

namespace kvorum::store {

const IndexDefinitions::ByName::value_type* IndexDefinitions::Find(std::string_view name) const {
  const auto alias = aliases_.find(name);
  const auto index = indexes_.find(alias == aliases_.end() ? name : alias->second);
  return index == indexes_.end() ? nullptr : &*index;
}

void IndexDefinitions::Put(std::string_view name, std::vector<std::string> words) {
  indexes_[std::string(name)] = std::make_shared<const std::vector<std::string>>(std::move(words));
}

void IndexDefinitions::Remove(std::string name) {
  indexes_.erase(name);
  std::erase_if(aliases_, [&name](const auto& alias) { return alias.second == name; });
}

std::vector<std::vector<std::string>> IndexDefinitions::Commands() const {
  std::vector<std::vector<std::string>> commands;
  for (const auto& [name, words] : indexes_) {
    commands.push_back({"FT.CREATE", name});
    commands.back().insert(commands.back().end(), words->begin(), words->end());
  }
  for (const auto& [alias, index] : aliases_) commands.push_back({"FT.ALIASADD", alias, index});
  return commands;
}

void IndexDefinitions::Save(std::string& out) const {
  PutVarint(out, indexes_.size());
  for (const auto& [name, words] : indexes_) {
    PutString(out, name);
    PutVarint(out, words->size());
    for (const std::string& word : *words) PutString(out, word);
  }
  PutVarint(out, aliases_.size());
  for (const auto& [alias, index] : aliases_) {
    PutString(out, alias);
    PutString(out, index);
  }
}

bool IndexDefinitions::Load(std::string_view bytes) {
  Reader in(bytes);
  for (uint64_t left = in.Varint(); left > 0 && in.ok(); --left) {
    const std::string_view name = in.String();
    std::vector<std::string> words;
    for (uint64_t count = in.Varint(); count > 0 && in.ok(); --count)
      words.emplace_back(in.String());
    if (indexes_.contains(name)) return false;
    Put(name, std::move(words));
  }
  for (uint64_t left = in.Varint(); left > 0 && in.ok(); --left) {
    const std::string_view alias = in.String();
    const std::string index(in.String());
    if (Find(alias) != nullptr || !indexes_.contains(index)) return false;
    PutAlias(alias, index);
  }
  return in.Done() && exists();
}

}  // namespace kvorum::store
