// SPDX-License-Identifier: Apache-2.0
#include "server/tool/index_commands.h"

#include <algorithm>
#include <iostream>
#include <span>
#include <string>

#include "resp/format.h"
#include "resp/reply_reader.h"
#include "store/search/status.h"

namespace kvorum::server {
namespace {

std::string QuotedForCli(std::string_view word) {
  const auto is_printable = [](char c) { return c >= ' ' && c <= '~'; };
  if (!word.empty() && std::ranges::all_of(word, is_printable) &&
      word.find_first_of(" \"'\\") == std::string_view::npos)
    return std::string(word);
  constexpr std::string_view kDigits = "0123456789abcdef";
  std::string quoted = "\"";
  for (const char c : word) {
    const auto byte = static_cast<unsigned char>(c);
    if (c == '"' || c == '\\') quoted += '\\';
    quoted += is_printable(c) ? std::string(1, c)
                              : std::string{'\\', 'x', kDigits[byte / 16], kDigits[byte % 16]};
  }
  return quoted + '"';
}

// In an array of names and values.
resp::ReplyView EntryOf(resp::ReplyView map, std::string_view name) {
  const std::vector<resp::ReplyView> all = map.Elements();
  for (size_t i = 0; i + 1 < all.size(); i += 2) {
    if (all[i].Text() == name) return all[i + 1];
  }
  return {};
}

void AddList(std::string_view word, const std::vector<std::string>& list, Command& command) {
  command.insert(command.end(), {std::string(word), std::to_string(list.size())});
  command.insert(command.end(), list.begin(), list.end());
}

// After its first three pairs, FT.INFO shows a field's options as FT.CREATE takes them, except for
// those of a vector and an empty separator.
void AddField(resp::ReplyView attribute, Command& command) {
  constexpr size_t kFirstOption = 6;
  const std::vector<std::string> words = resp::ValuesIn(attribute.bytes());
  if (words.size() < kFirstOption) return;
  command.insert(command.end(), {words[1], "AS", words[3], words[5]});
  if (words[5] == "VECTOR") {
    const auto of = [attribute](std::string_view name) {
      return std::string(attribute.Field(name));
    };
    AddList(of("algorithm"),
            {"TYPE", of("data_type"), "DIM", of("dim"), "DISTANCE_METRIC", of("distance_metric")},
            command);
    if (words.back() == "INDEXMISSING") command.push_back(words.back());
    return;
  }
  for (size_t i = kFirstOption; i < words.size(); ++i) {
    if (words[i] == "SEPARATOR" && i + 1 < words.size() && words[i + 1].empty()) {
      ++i;
    } else {
      command.push_back(words[i]);
    }
  }
}

// The FT.SYNUPDATEs that a reply of FT.SYNDUMP describes.
void AddSynonyms(const std::string& name, resp::ReplyView dump, std::vector<Command>& commands) {
  std::map<std::string, std::set<std::string>> groups;
  const std::vector<resp::ReplyView> all = dump.Elements();
  for (size_t i = 0; i + 1 < all.size(); i += 2) {
    for (const std::string& group : resp::ValuesIn(all[i + 1].bytes()))
      groups[group].emplace(all[i].Text());
  }
  for (const auto& [group, terms] : groups) {
    commands.push_back({"FT.SYNUPDATE", name, group, "SKIPINITIALSCAN"});
    commands.back().append_range(terms);
  }
}

// A query waits for its index, and fails if the node has no memory for it.
Status AwaitIndex(RoutedClient& target, const std::string& name) {
  for (;;) {
    const Status status =
        target.Demand(0, {{"FT.SEARCH", name, "*", "LIMIT", "0", "0", "TIMEOUT", "1000"}}).status();
    if (!status.message().ends_with("exceeded its TIMEOUT")) return status;
  }
}

}  // namespace

Command CommandOfInfo(const std::string& name, resp::ReplyView info) {
  const resp::ReplyView definition = EntryOf(info, "index_definition");
  Command command{"FT.CREATE", name, "ON", std::string(definition.Field("key_type"))};
  AddList("PREFIX", resp::ValuesIn(EntryOf(definition, "prefixes").bytes()), command);
  // Kvorum refuses some of these, which is better than an index with other content.
  for (const auto& [field, word] :
       {std::pair("default_language", "LANGUAGE"), std::pair("default_score", "SCORE"),
        std::pair("filter", "FILTER"), std::pair("language_field", "LANGUAGE_FIELD"),
        std::pair("score_field", "SCORE_FIELD"), std::pair("payload_field", "PAYLOAD_FIELD")}) {
    // Older versions show these names where the definition has none.
    constexpr std::string_view kUnset[] = {"", "__language", "__score", "__payload"};
    if (const std::string_view value = definition.Field(field);
        !std::ranges::contains(kUnset, value))
      command.insert(command.end(), {word, std::string(value)});
  }
  if (const resp::ReplyView words = EntryOf(info, "stopwords_list"); !words.bytes().empty())
    AddList("STOPWORDS", resp::ValuesIn(words.bytes()), command);
  command.emplace_back("SCHEMA");
  for (const resp::ReplyView attribute : EntryOf(info, "attributes").Elements())
    AddField(attribute, command);
  return command;
}

void PrintIndexCommands(std::ostream& out, std::string_view heading,
                        const std::vector<Command>& commands) {
  if (!commands.empty()) out << heading << '\n';
  for (const Command& command : commands) {
    out << ' ';
    for (const std::string& word : command) out << ' ' << QuotedForCli(word);
    out << std::endl;
  }
}

Status IndexMigration::Refuse(const std::string& why) {
  if (!forced_) return {StatusCode::kCorrupt, why + ". To migrate without it, add --force"};
  if (warnings_.insert(why).second) std::cerr << "warning: " << why << '\n';
  return Status::Ok();
}

Status IndexMigration::Read(RoutedClient& source) {
  wanted_.clear();
  const auto list = source.Pipeline(0, {{"FT._LIST"}});
  if (!list.ok()) return list.status();
  const resp::ReplyView names(list.value().front());
  if (names.Text().starts_with("NOPERM"))
    return Refuse("cannot read the list of search indexes: " + std::string(names.Text()));
  if (names.IsError()) return Status::Ok();  // it has no search
  for (const Command& question : {Command{"CONFIG", "GET", "search-default-dialect"},
                                  Command{"FT.CONFIG", "GET", "DEFAULT_DIALECT"}}) {
    if (const auto answer = source.Demand(0, {question}); answer.ok() && answer.value().size() == 2)
      dialect_ = answer.value().back();
  }
  for (const std::string& name : resp::ValuesIn(names.bytes())) {
    const auto replies = source.Pipeline(0, {{"FT.INFO", name}, {"FT.SYNDUMP", name}});
    if (!replies.ok()) return replies.status();
    const resp::ReplyView info(replies.value()[0]);
    const resp::ReplyView synonyms(replies.value()[1]);
    std::vector<Command> commands{CommandOfInfo(name, info)};
    AddSynonyms(name, synonyms, commands);
    std::string fault = store::search::FaultOfDefinition(std::span(commands.front()).subspan(2));
    if (synonyms.Text().starts_with("NOPERM")) fault = synonyms.Text();
    if (info.IsError()) fault = info.Text();
    if (fault.empty()) {
      wanted_[name] = std::move(commands);
    } else if (Status status =
                   Refuse("the search index " + QuotedForCli(name) + " cannot follow: " + fault);
               !status.ok()) {
      return status;
    }
  }
  return Status::Ok();
}

Status IndexMigration::Define(RoutedClient& target) {
  if (wanted_.empty() && defined_.empty()) return Status::Ok();
  const auto present = target.Demand(0, {{"FT._LIST"}});
  if (!present.ok()) return present.status();
  const ByName before = std::exchange(defined_, {});
  for (const std::string& name : present.value()) {
    if (before.contains(name) && wanted_.contains(name) && before.at(name) == wanted_.at(name)) {
      defined_[name] = before.at(name);
    } else if (before.contains(name) || wanted_.contains(name)) {
      if (const auto done = target.Demand(0, {{"FT.DROPINDEX", name}}); !done.ok())
        return done.status();
    }
  }
  for (const auto& [name, commands] : wanted_) {
    Status status = defined_.contains(name) ? Status::Ok() : target.Demand(0, commands).status();
    if (status.ok() && dialect_ != "1")
      status = target.Demand(0, {{"CONFIG", "SET", "search-default-dialect", dialect_}}).status();
    if (status.message().starts_with("READONLY"))
      status = {StatusCode::kInvalid, "ERR that needs feature level 14: finalize Kvorum's upgrade"};
    if (status.ok()) {
      defined_[name] = commands;
      status = AwaitIndex(target, name);
    }
    const auto begins = [&status](const char* code) { return status.message().starts_with(code); };
    if (begins("ERR") || begins("OOM") || begins("NOPERM"))
      status =
          Refuse("the search index " + QuotedForCli(name) + " cannot follow: " + status.message());
    if (!status.ok()) return status;
  }
  return Status::Ok();
}

Status IndexMigration::Verify(RoutedClient& source, RoutedClient& target) {
  const ByName before = wanted_;
  if (Status status = Read(source); !status.ok() || (wanted_.empty() && before.empty()))
    return status;
  const auto present = target.Demand(0, {{"FT._LIST"}});
  if (!present.ok()) return present.status();
  const auto is_present = [&present](const auto& index) {
    return std::ranges::contains(present.value(), index.first);
  };
  if (wanted_ == before && std::ranges::all_of(defined_, is_present)) return Status::Ok();
  return {StatusCode::kBusy, "the search indexes have changed: run this again"};
}

}  // namespace kvorum::server
