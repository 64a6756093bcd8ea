// SPDX-License-Identifier: Apache-2.0
#include "tests/judge/syntax.h"

#include <algorithm>
#include <utility>

namespace kvorum::judge {

namespace {
constexpr std::string_view kManyKeys = "numkeys";
constexpr size_t kMostKeys = 4;
}  // namespace

class Syntax::Parser {
 public:
  Parser(std::string_view text, std::string& fault) : left_(text), fault_(fault) {}

  // Parses up to the closing bracket and over it. '\0' means the end of the line.
  std::vector<Sequence> Choices(char closing, bool& repeats) {
    std::vector<Sequence> choices(1);
    while (fault_.empty()) {
      const std::string_view word = Next();
      if (word.empty() || word == "]" || word == ">") {
        if (word != std::string_view(&closing, closing == '\0' ? 0 : 1)) {
          fault_ = "brackets do not match";
        }
        break;
      }
      if (word == "|") {
        choices.emplace_back();
      } else if (word == "...") {
        repeats = true;
      } else {
        choices.back().push_back(One(word));
      }
    }
    return choices;
  }

  [[nodiscard]] const Words& keywords() const { return keywords_; }

 private:
  Item One(std::string_view word) {
    Item item;
    if (word == "[" || word == "<") {
      item.kind = Item::Kind::kGroup;
      item.optional = word == "[";
      item.choices = Choices(word == "[" ? ']' : '>', item.repeats);
      return item;
    }
    item.text = word;
    if (std::any_of(word.begin(), word.end(), [](char c) { return c >= 'a' && c <= 'z'; })) {
      item.kind = Item::Kind::kArgument;
      if (word != kManyKeys && !Arguments::Knows(word)) {
        fault_ = "no such kind of argument: " + item.text;
      }
    } else if (word[0] >= 'A' && word[0] <= 'Z') {
      keywords_.push_back(item.text);
    }
    return item;
  }

  std::string_view Next() {
    constexpr std::string_view kBrackets = "[]<>|";
    left_.remove_prefix(std::min(left_.find_first_not_of(' '), left_.size()));
    size_t end = 0;
    if (!left_.empty() && kBrackets.find(left_[0]) != std::string_view::npos) {
      end = 1;
    } else {
      end = std::min(left_.find_first_of(" []<>|"), left_.size());
    }
    const std::string_view word = left_.substr(0, end);
    left_.remove_prefix(end);
    return word;
  }

  std::string_view left_;
  std::string& fault_;
  Words keywords_;
};

std::optional<Syntax> Syntax::Parse(std::string_view text, std::string& fault) {
  fault.clear();
  bool repeats = false;
  Parser parser(text, fault);
  std::vector<Sequence> choices = parser.Choices('\0', repeats);
  if (fault.empty() && (repeats || choices.size() != 1 || choices[0].empty())) {
    fault = "| and ... belong into brackets";
  }
  if (!fault.empty()) return std::nullopt;
  Syntax syntax;
  syntax.items_ = std::move(choices[0]);
  const Words& keywords = parser.keywords();
  if (!keywords.empty()) syntax.options_.assign(keywords.begin() + 1, keywords.end());
  return syntax;
}

Words Syntax::Draw(Arguments& arguments) const {
  Drawing drawing;
  DrawSequence(items_, arguments, drawing);
  return std::move(drawing.words);
}

void Syntax::DrawSequence(const Sequence& items, Arguments& arguments, Drawing& drawing) {
  for (const Item& item : items) {
    if (item.kind == Item::Kind::kGroup) {
      DrawGroup(item, arguments, drawing);
    } else if (item.kind == Item::Kind::kLiteral) {
      drawing.words.push_back(arguments.Spelled(item.text));
    } else if (item.text == kManyKeys) {
      const size_t keys = 1 + arguments.rng().Below(kMostKeys);
      drawing.words.push_back(std::to_string(keys));
      drawing.repeats = keys - 1;
    } else {
      drawing.words.push_back(arguments.Draw(item.text));
    }
  }
}

void Syntax::DrawGroup(const Item& group, Arguments& arguments, Drawing& drawing) {
  size_t times = 1;
  if (group.repeats) {
    // Mostly as often as the last group: XREAD needs as many ids as keys.
    if (!drawing.repeats || arguments.rng().OneIn(1, 16)) drawing.repeats = arguments.Repeats();
    times = *drawing.repeats;
  } else if (group.optional && arguments.rng().OneIn(1, 2)) {
    times = 0;
  }
  for (; times > 0; --times) {
    const auto& sequence = group.choices[arguments.rng().Below(group.choices.size())];
    DrawSequence(sequence, arguments, drawing);
  }
}

}  // namespace kvorum::judge
