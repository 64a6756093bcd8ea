// SPDX-License-Identifier: Apache-2.0
//
// A position in the text of a query or an expression. It keeps the first error, after which the
// text seems to have ended.
#pragma once

#include <algorithm>
#include <cstddef>
#include <string>
#include <string_view>

#include "store/search/arguments.h"
#include "store/search/query.h"
#include "store/search/words.h"

namespace kvorum::store::search {

class QueryText {
 public:
  QueryText(std::string_view text, const Parameters& parameters)
      : rest_(text), size_(text.size()), parameters_(parameters) {}

  [[nodiscard]] std::string_view rest() const { return rest_; }
  void Skip(size_t bytes) { rest_.remove_prefix(std::min(bytes, rest_.size())); }
  [[nodiscard]] bool FollowsWord() const {
    return !rest_.empty() && rest_.size() < size_ && IsWordByte(*(rest_.data() - 1));
  }
  void SkipSpace() {
    while (!rest_.empty() && IsSpace(rest_.front())) Skip(1);
  }
  // Without skipping space.
  bool TakeHere(std::string_view token) {
    if (!resp::EqualsIgnoreCase(rest_.substr(0, token.size()), token)) return false;
    Skip(token.size());
    return true;
  }
  bool Take(std::string_view token) {
    SkipSpace();
    return TakeHere(token);
  }
  void Expect(std::string_view token) {
    if (!Take(token)) FailHere();
  }
  // It must not be empty.
  std::string Word() {
    std::string word = Unescaped(TakeRun(rest_));
    if (word.empty()) FailHere();
    return word;
  }
  // Up to the next of these bytes that is not escaped. Backslashes stay.
  std::string_view Until(std::string_view ends) {
    size_t size = 0;
    while (size < rest_.size() && ends.find(rest_[size]) == std::string_view::npos)
      size += rest_[size] == '\\' ? 2 : 1;
    const std::string_view taken = rest_.substr(0, size);
    Skip(size);
    return taken;
  }
  // The value of the parameter whose name comes next, after its '$'.
  std::string_view Parameter() {
    const std::string name = Word();
    const auto found = parameters_.find(name);
    if (found != parameters_.end()) return found->second;
    Fail("no such parameter " + Quoted(name));
    return {};
  }

  void Fail(std::string_view text) {
    if (ok()) error_ = text;
    rest_ = {};
  }
  void FailHere() {
    constexpr size_t kShownBytes = 20;
    Fail("syntax error at offset " + std::to_string(size_ - rest_.size()) +
         (rest_.empty() ? ", at the end" : " near " + Quoted(rest_.substr(0, kShownBytes))));
  }
  [[nodiscard]] bool ok() const { return error_.empty(); }
  [[nodiscard]] const std::string& error() const { return error_; }

 private:
  std::string_view rest_;
  size_t size_;
  const Parameters& parameters_;
  std::string error_;
};

}  // namespace kvorum::store::search
