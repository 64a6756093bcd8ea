// SPDX-License-Identifier: Apache-2.0
#include "store/keyspace/index_definitions.h"

#include <utility>

#include "base/coding.h"
#include "resp/format.h"

namespace kvorum::store {
namespace {

constexpr std::string_view kSynonymsWord = "SYNONYMS";

}  // namespace

DefinitionParts DefinitionParts::Of(std::span<const std::string> words) {
  DefinitionParts parts;
  while (words.size() > 2 && words[0] == kSynonymsWord) {
    const uint64_t count = resp::ParseUnsigned(words[1]).value_or(0);
    if (count == 0 || count > words.size() - 2) break;
    parts.synonyms.push_back(words.subspan(2, count));
    words = words.subspan(2 + count);
  }
  parts.schema = words;
  return parts;
}

std::vector<std::string> DefinitionParts::Joined() const {
  std::vector<std::string> words;
  for (const std::span<const std::string> group : synonyms) {
    words.insert(words.end(), {std::string(kSynonymsWord), std::to_string(group.size())});
    words.append_range(group);
  }
  words.append_range(schema);
  return words;
}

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
    const DefinitionParts parts = DefinitionParts::Of(*words);
    commands.push_back({"FT.CREATE", name});
    commands.back().append_range(parts.schema);
    for (const std::span<const std::string> group : parts.synonyms) {
      commands.push_back({"FT.SYNUPDATE", name, group.front(), "SKIPINITIALSCAN"});
      commands.back().append_range(group.subspan(1));
    }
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
