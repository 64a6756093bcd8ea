// SPDX-License-Identifier: Apache-2.0
#include "store/command/syntax.h"

#include <algorithm>
#include <iterator>
#include <utility>

#include "resp/format.h"

namespace kvorum::store {

namespace {

using Arguments = std::vector<Argument>;

constexpr std::string_view kTypeNames[] = {"string",    "integer",    "double", "key",  "pattern",
                                           "unix-time", "pure-token", "oneof",  "block"};

// Redis uses these names with one meaning everywhere. All other names are strings.
struct NamesOfType {
  ArgumentType type;
  std::string_view names;  // each between blanks
};
constexpr NamesOfType kNamesOfTypes[] = {
    {ArgumentType::kKey, " key key1 key2 newkey source sourcekey src destination destkey dst "},
    {ArgumentType::kInteger,
     " bit bits client-id config-epoch count cursor db decrement destination-db end-slot "
     "entries-added entries-read frequency index index1 index2 len limit milliseconds ms node "
     "num-matches numfields numkeys numlocal numreplicas offset port protover rank seconds slot "
     "start-slot "
     "ttl version weight "},
    {ArgumentType::kDouble, " height latitude longitude radius score width "},
    {ArgumentType::kPattern, " pattern "},
    {ArgumentType::kUnixTime, " unix-time-milliseconds unix-time-seconds "},
};

ArgumentType TypeOfName(std::string_view name) {
  const std::string between = " " + std::string(name) + " ";
  for (const NamesOfType& entry : kNamesOfTypes) {
    if (entry.names.find(between) != std::string_view::npos) return entry.type;
  }
  return ArgumentType::kString;
}

// Parses a word: "seconds", "increment:double", "EX", "*". If no type follows the colon, it is part
// of the name: "ip:port".
Argument WordArgument(std::string_view word) {
  Argument argument;
  const bool value =
      std::any_of(word.begin(), word.end(), [](char c) { return c >= 'a' && c <= 'z'; });
  if (!value) {
    argument.type = ArgumentType::kPureToken;
    argument.token = word;
    argument.name = word;
    std::transform(word.begin(), word.end(), argument.name.begin(), resp::ToLower);
    return argument;
  }
  argument.name = word;
  argument.type = TypeOfName(word);
  const size_t colon = word.rfind(':');
  if (colon == std::string_view::npos) return argument;
  const auto* const type =
      std::find(std::begin(kTypeNames), std::end(kTypeNames), word.substr(colon + 1));
  if (type == std::end(kTypeNames)) return argument;
  argument.name = word.substr(0, colon);
  argument.type = static_cast<ArgumentType>(type - std::begin(kTypeNames));
  return argument;
}

// One argument for several parts. A single part is returned as it is.
Argument Together(ArgumentType type, Arguments parts) {
  if (parts.size() == 1) return std::move(parts.front());
  Argument whole;
  whole.type = type;
  for (const Argument& part : parts) {
    if (!whole.name.empty()) whole.name += type == ArgumentType::kOneOf ? "-or-" : "-";
    whole.name += part.name;
  }
  whole.arguments = std::move(parts);
  return whole;
}

bool FollowsToken(const Argument& argument) {
  return argument.type != ArgumentType::kPureToken && argument.token.empty() && !argument.optional;
}

// Joins each token with the values behind it: LIMIT offset count becomes a block with the token
// LIMIT.
Arguments BindTokens(Arguments sequence) {
  Arguments bound;
  for (size_t i = 0; i < sequence.size();) {
    Argument& word = sequence[i++];
    const bool token = word.type == ArgumentType::kPureToken && !word.optional;
    Arguments values;
    while (token && i < sequence.size() && FollowsToken(sequence[i])) {
      values.push_back(std::move(sequence[i++]));
    }
    if (values.empty()) {
      bound.push_back(std::move(word));
      continue;
    }
    bound.push_back(Together(ArgumentType::kBlock, std::move(values)));
    bound.back().token = std::move(word.token);
  }
  return bound;
}

class SyntaxParser {
 public:
  explicit SyntaxParser(std::string_view text) : rest_(text) {}

  // Reads up to a closing bracket, a '|' or the end.
  Arguments Sequence() {
    Arguments sequence;
    while (true) {
      SkipBlanks();
      if (rest_.empty() || IsOneOf(rest_.front(), "|]>")) return sequence;
      if (Take('[')) {
        Optional(sequence);
      } else if (Take('<')) {
        sequence.push_back(Alternatives(Sequence()));
        Take('>');
      } else {
        const std::string_view word = Word();
        if (word == "...") {
          repeats_ = true;
        } else {
          sequence.push_back(WordArgument(word));
        }
      }
    }
  }

 private:
  static bool IsOneOf(char c, std::string_view set) {
    return set.find(c) != std::string_view::npos;
  }
  void SkipBlanks() { rest_.remove_prefix(std::min(rest_.find_first_not_of(' '), rest_.size())); }
  bool Take(char c) {
    if (rest_.empty() || rest_.front() != c) return false;
    rest_.remove_prefix(1);
    return true;
  }
  std::string_view Word() {
    const std::string_view word = rest_.substr(0, rest_.find_first_of(" |[]<>"));
    rest_.remove_prefix(word.size());
    return word;
  }

  // Reads the alternatives between '|'s. `first` was read already.
  Argument Alternatives(Arguments first) {
    Arguments choices;
    choices.push_back(Together(ArgumentType::kBlock, BindTokens(std::move(first))));
    while (Take('|')) {
      choices.push_back(Together(ArgumentType::kBlock, BindTokens(Sequence())));
    }
    return Together(ArgumentType::kOneOf, std::move(choices));
  }

  // Reads an optional part, behind its '['.
  void Optional(Arguments& sequence) {
    Arguments inside = Sequence();
    if (std::exchange(repeats_, false)) {
      Repeat(sequence, std::move(inside));
    } else {
      sequence.push_back(Alternatives(std::move(inside)));
      sequence.back().optional = true;
    }
    Take(']');
  }

  // "[key value ...]" behind "key value" means that both may be repeated.
  static void Repeat(Arguments& sequence, Arguments inside) {
    const size_t size = inside.size();
    const bool again =
        sequence.size() >= size &&
        std::equal(inside.begin(), inside.end(), sequence.end() - static_cast<ptrdiff_t>(size));
    if (again) sequence.resize(sequence.size() - size);
    sequence.push_back(Together(ArgumentType::kBlock, BindTokens(std::move(inside))));
    sequence.back().multiple = true;
    sequence.back().multiple_token = size > 1 && !sequence.back().token.empty();
    sequence.back().optional = !again;
  }

  std::string_view rest_;
  bool repeats_ = false;  // the last sequence ended in "..."
};

}  // namespace

std::string_view ArgumentTypeName(ArgumentType type) {
  return kTypeNames[static_cast<size_t>(type)];
}

std::string WithoutTypes(std::string_view syntax) {
  std::string text(syntax);
  for (const std::string_view type : kTypeNames) {
    const std::string suffix = ":" + std::string(type);
    for (size_t at = text.find(suffix); at != std::string::npos; at = text.find(suffix, at)) {
      text.erase(at, suffix.size());
    }
  }
  return text;
}

std::vector<Argument> ParseSyntax(std::string_view syntax) {
  return BindTokens(SyntaxParser(syntax).Sequence());
}

}  // namespace kvorum::store
