// SPDX-License-Identifier: Apache-2.0
//
// Reads the arguments of FT.* commands. Like store/command/options.h, it keeps the first error, but
// its errors may quote the request.
#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "resp/format.h"
#include "store/command/command.h"
#include "store/json/parsed.h"

namespace kvorum::store::search {

// A client's text for an error message.
inline std::string Quoted(std::string_view text) {
  return "'" + std::string(text.substr(0, kErrorEchoBytes)) + "'";
}

// For the end of an error about an unknown word: whether Redis has it.
inline std::string_view HintFor(std::string_view word) {
  constexpr std::string_view kLacked[] = {
      "EXPANDER",      "EXPLAINSCORE", "FILTER",          "FORMAT",      "GEOSHAPE",
      "HAMMING",       "INDEXALL",     "LANGUAGE_FIELD",  "NOSTOPWORDS", "PAYLOAD",
      "PAYLOAD_FIELD", "SCORE_FIELD",  "SKIPINITIALSCAN", "TEMPORARY",   "TERMS",
      "WITHCURSOR",    "WITHPAYLOADS", "WITHSORTKEYS",    "chinese"};
  const auto is_it = [word](std::string_view one) { return resp::EqualsIgnoreCase(word, one); };
  return std::ranges::any_of(kLacked, is_it) ? ": Kvorum lacks it here" : "";
}

class Arguments {
 public:
  explicit Arguments(Argv argv) : rest_(argv) {}

  // False also after an error.
  [[nodiscard]] bool HasMore() const { return ok() && !rest_.empty(); }
  // Takes the next argument if it is this word.
  bool Take(std::string_view word) {
    if (!HasMore() || !resp::EqualsIgnoreCase(rest_.front(), word)) return false;
    option_ = Next();
    return true;
  }
  std::string_view Next() {
    const Argv one = Next(1);
    return one.empty() ? std::string_view() : one.front();
  }
  // Empty after an error.
  Argv Next(size_t count) {
    if (count > rest_.size()) Fail("an argument is missing after " + Quoted(option_));
    if (!ok()) return {};
    const Argv taken = rest_.first(count);
    rest_ = rest_.subspan(count);
    return taken;
  }
  // A count, and then so many arguments.
  Argv List(size_t most) { return Next(Number(0, most)); }
  // `least` after an error.
  size_t Number(size_t least, size_t most) {
    const std::optional<uint64_t> number = resp::ParseUnsigned(Next());
    if (number && *number >= least && *number <= most) return *number;
    Fail(Quoted(option_) + " needs a number from " + std::to_string(least) + " to " +
         std::to_string(most));
    return least;
  }
  double Real(double least, double most) {
    const std::optional<double> number = resp::ParseDouble(Next());
    if (number && *number >= least && *number <= most) return *number;
    Fail("the number after " + Quoted(option_) + " is invalid or out of range");
    return least;
  }
  void RefuseNext(std::string_view what = "argument") {
    const std::string_view word = Next();
    Fail("unknown or unsupported " + std::string(what) + " " + Quoted(word).append(HintFor(word)));
  }

  // `text` has no error code. An empty one is no error.
  void Fail(std::string_view text) {
    if (ok()) error_ = text;
  }
  [[nodiscard]] bool ok() const { return error_.empty(); }
  [[nodiscard]] const std::string& error() const { return error_; }

 private:
  Argv rest_;
  std::string_view option_ = "the index";
  std::string error_;
};

}  // namespace kvorum::store::search
