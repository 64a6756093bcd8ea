// SPDX-License-Identifier: Apache-2.0
#include "server/tool/index_commands.h"

#include <algorithm>
#include <string>

#include "resp/format.h"
#include "resp/reply_reader.h"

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

}  // namespace

Command CommandOfInfo(const std::string& name, resp::ReplyView info) {
  const resp::ReplyView definition = EntryOf(info, "index_definition");
  Command command{"FT.CREATE", name, "ON", std::string(definition.Field("key_type"))};
  AddList("PREFIX", resp::ValuesIn(EntryOf(definition, "prefixes").bytes()), command);
  // Kvorum refuses some of these, which is better than an index with other content.
  for (const auto& [field, word] :
       {std::pair("default_language", "LANGUAGE"), std::pair("default_score", "SCORE"),
        std::pair("filter", "FILTER")}) {
    if (const std::string_view value = definition.Field(field); !value.empty())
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

std::vector<Command> IndexCommandsOf(RoutedClient& server) {
  std::vector<Command> commands;
  const auto names = server.Demand(0, {{"FT._LIST"}});
  if (!names.ok()) return commands;
  for (const std::string& name : names.value()) {
    const auto info = server.Pipeline(0, {{"FT.INFO", name}});
    commands.push_back(CommandOfInfo(
        name, resp::ReplyView(info.ok() ? std::string_view(info.value().front()) : "")));
  }
  return commands;
}

}  // namespace kvorum::server
