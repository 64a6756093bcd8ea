// SPDX-License-Identifier: Apache-2.0
//
// A command's syntax in the notation of Redis's pages, and random commands that follow it:
//
//   ZADD key [NX | XX] [GT | LT] [CH] [INCR] score member [score member ...]
//
//   CAPITALS, signs   stand for themselves
//   small letters     a kind of argument: tests/judge/arguments.cc knows what to draw for it
//   [a b]             may be left out
//   <a | b>           one of them; so does [a | b]
//   ...               the things in this bracket may be repeated
//   numkeys           how often the next things with ... are repeated
#pragma once

#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "tests/judge/arguments.h"
#include "tests/judge/sequence.h"

namespace kvorum::judge {

class Syntax {
 public:
  // nullopt: the brackets do not match, or a kind of argument is unknown. `fault` says which.
  static std::optional<Syntax> Parse(std::string_view text, std::string& fault);

  [[nodiscard]] Words Draw(Arguments& arguments) const;
  // The words in capitals after the command's name.
  [[nodiscard]] const Words& options() const { return options_; }

 private:
  struct Item {
    enum class Kind { kLiteral, kArgument, kGroup };
    Kind kind = Kind::kLiteral;
    std::string text;
    // For a group: one of these sequences.
    std::vector<std::vector<Item>> choices;
    bool optional = false;
    bool repeats = false;
  };
  using Sequence = std::vector<Item>;
  class Parser;
  // How often things with ... are repeated in this command, once that is known.
  struct Drawing {
    Words words;
    std::optional<size_t> repeats;
  };

  static void DrawSequence(const Sequence& items, Arguments& arguments, Drawing& drawing);
  static void DrawGroup(const Item& group, Arguments& arguments, Drawing& drawing);

  Sequence items_;
  Words options_;
};

}  // namespace kvorum::judge
