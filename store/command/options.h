// SPDX-License-Identifier: Apache-2.0
//
// Reads the option words behind a command's fixed arguments. It keeps the first error. So a parser
// asks for what it needs, in order, and checks once, at the end. The check before proposing and the
// handler use the same parser.
//
//   Options options(argv, 3);
//   while (options.Next()) {
//     if (options.Is("nx")) ...
//     else if (options.Is("ex")) seconds = options.Integer();
//     else options.Syntax();
//   }
//   if (!options.Finish(reply)) return false;
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>

#include "resp/format.h"
#include "resp/reply.h"
#include "store/command/command.h"
#include "store/command/errors.h"
#include "store/keyspace/limits.h"

namespace kvorum::store {

class Options {
 public:
  // The first word is argv[from].
  Options(Argv argv, size_t from) : argv_(argv), next_(from) {}

  // Moves to the next word; false at the end or after an error.
  bool Next() {
    if (!error_.empty() || next_ >= argv_.size()) return false;
    word_ = argv_[next_++];
    return true;
  }
  [[nodiscard]] bool Is(std::string_view word) const { return resp::EqualsIgnoreCase(word_, word); }
  [[nodiscard]] std::string_view word() const { return word_; }
  // The position of the next word in argv.
  [[nodiscard]] size_t position() const { return next_; }
  // Whether at least that many words follow.
  [[nodiscard]] bool HasMore(size_t words = 1) const { return argv_.size() - next_ >= words; }
  // The word after the current one; a syntax error if there is none.
  std::string_view Argument() {
    if (!HasMore()) {
      Syntax();
      return {};
    }
    return argv_[next_++];
  }
  // The next `count` words, which must be there.
  Argv Arguments(size_t count) {
    next_ += count;
    return argv_.subspan(next_ - count, count);
  }
  // Argument as an integer; 0 after an error.
  int64_t Integer(std::string_view error = kErrNotInteger) {
    const std::string_view text = Argument();
    if (!error_.empty()) return 0;
    return ToInteger(text, error);
  }
  int64_t ToInteger(std::string_view text, std::string_view error = kErrNotInteger) {
    const auto value = resp::ParseInteger(text);
    if (!value.has_value()) Fail(error);
    return value.value_or(0);
  }

  void Syntax() { Fail(kErrSyntax); }
  // Only the first error counts. `error` must outlive the parser.
  void Fail(std::string_view error) {
    if (error_.empty()) error_ = error;
  }
  [[nodiscard]] bool ok() const { return error_.empty(); }
  // Returns ok(). Otherwise also writes the error.
  bool Finish(resp::Reply& reply) const {
    if (!error_.empty()) reply.Error(error_);
    return error_.empty();
  }

 private:
  Argv argv_;
  size_t next_;
  std::string_view word_;
  std::string_view error_;
};

// The error for superfluous or unknown words behind a subcommand. In the log, argv[0] is the whole
// name, "xgroup|create".
inline void ReplyWrongSubcommand(Argv argv, resp::Reply& reply) {
  std::string text = "ERR unknown subcommand or wrong number of arguments for '";
  text.append(argv[1].substr(0, kErrorEchoBytes)).append("'. Try ");
  const std::string_view container = argv[0].substr(0, argv[0].find('|'));
  for (const char c : container) text.push_back(resp::ToUpper(c));
  reply.Error(text.append(" HELP."));
}

}  // namespace kvorum::store
