// SPDX-License-Identifier: Apache-2.0
#include "store/json/pattern.h"

#include <algorithm>
#include <optional>
#include <span>

#include "store/json/limits.h"
#include "store/json/utf8.h"

namespace kvorum::store::json {

class Pattern::Compiler {
 public:
  Compiler(std::string_view source, Pattern& pattern) : rest_(source), pattern_(pattern) {}

  void Run() {
    if (rest_.size() > kMaxPathBytes) return Fail(State::kUnsupported);
    folds_ = Take("(?i)");
    pattern_.code_ = Alternatives(0);
    if (!rest_.empty()) Fail(State::kMalformed);
  }

 private:
  using Op = Instruction::Op;
  // Its jumps are relative, so it can be copied.
  using Code = std::vector<Instruction>;
  using Ranges = std::vector<Range>;

  static int32_t SizeOf(const Code& code) { return static_cast<int32_t>(code.size()); }

  bool Take(std::string_view word) {
    if (!rest_.starts_with(word)) return false;
    rest_.remove_prefix(word.size());
    return true;
  }
  [[nodiscard]] bool IsAtOneOf(std::string_view bytes) const {
    return !rest_.empty() && bytes.find(rest_.front()) != std::string_view::npos;
  }
  [[nodiscard]] bool ok() const { return pattern_.state_ == State::kValid; }
  void Fail(State state) {
    if (ok()) pattern_.state_ = state;
    rest_ = {};
  }
  void Append(Code& code, const Code& more) {
    if (code.size() + more.size() > kMaxPatternSize) return Fail(State::kUnsupported);
    pattern_.steps_to_compile_ += 1 + more.size() / kBytesPerStep;
    code.insert(code.end(), more.begin(), more.end());
  }

  Code Alternatives(size_t nesting) {
    Code code = Sequence(nesting);
    while (Take("|")) {
      const Code other = Sequence(nesting);
      code.insert(code.begin(), {Op::kFork, SizeOf(code) + 2});
      code.push_back({Op::kJump, SizeOf(other) + 1});
      Append(code, other);
    }
    return code;
  }

  Code Sequence(size_t nesting) {
    Code code;
    while (!rest_.empty() && rest_.front() != '|' && rest_.front() != ')')
      Append(code, Quantified(Atom(nesting)));
    return code;
  }

  Code Atom(size_t nesting) {
    if (Take("^")) return {{Op::kBegin}};
    if (Take("$")) return {{Op::kEnd}};
    if (Take(".")) return AnyOf({{'\n', '\n'}, {'\r', '\r'}}, /*negated=*/true);
    if (Take("[")) return Class();
    if (Take("(")) {
      if (nesting == kMaxPathNesting) Fail(State::kUnsupported);
      Code group = Alternatives(nesting + 1);
      if (!Take(")")) Fail(State::kMalformed);
      return group;
    }
    if (IsAtOneOf("*+?{}]")) Fail(State::kMalformed);
    Ranges ranges;
    if (const std::optional<char32_t> point = Character(ranges))
      ranges.emplace_back(*point, *point);
    return AnyOf(std::move(ranges), /*negated=*/false);
  }

  // Nothing: it is a class such as \d, which was added to `ranges`.
  std::optional<char32_t> Character(Ranges& ranges) {
    const bool is_escaped = Take("\\");
    const char32_t point = rest_.empty() ? kNoCodePoint : TakeCodePoint(rest_);
    if (point == kNoCodePoint) Fail(State::kMalformed);
    if (!is_escaped) return point;
    const char32_t lower = point | 0x20;
    if (point == 'n' || point == 'r' || point == 't')
      return point == 'n' ? '\n' : point == 'r' ? '\r' : '\t';
    if (lower == 'd' || lower == 'w' || lower == 's') {
      Ranges own =
          lower == 's' ? Ranges{{'\t', '\n'}, {'\f', '\r'}, {' ', ' '}} : Ranges{{'0', '9'}};
      if (lower == 'w') own.insert(own.end(), {{'A', 'Z'}, {'_', '_'}, {'a', 'z'}});
      if (point != lower) own = Complement(own);
      ranges.insert(ranges.end(), own.begin(), own.end());
      return std::nullopt;
    }
    if (lower == 'p') Fail(State::kUnsupported);
    if ((lower >= 'a' && lower <= 'z') || (point >= '0' && point <= '9')) Fail(State::kMalformed);
    return point;
  }

  Code Class() {
    const bool negated = Take("^");
    Ranges ranges;
    do {
      if (IsAtOneOf("[]")) Fail(State::kMalformed);
      const std::optional<char32_t> first = Character(ranges);
      if (!first) continue;
      const std::optional<char32_t> last =
          !rest_.starts_with("-]") && Take("-") ? Character(ranges) : first;
      if (!last || *last < *first) Fail(State::kMalformed);
      ranges.emplace_back(*first, last.value_or(0));
    } while (ok() && !Take("]"));
    return AnyOf(std::move(ranges), negated);
  }

  // `ranges` ascend by their beginnings.
  static Ranges Complement(const Ranges& ranges) {
    Ranges others;
    char32_t next = 0;
    for (const auto& [first, last] : ranges) {
      if (first > next) others.emplace_back(next, first - 1);
      next = std::max<char32_t>(next, last + 1);
    }
    if (next <= kLastCodePoint) others.emplace_back(next, kLastCodePoint);
    return others;
  }

  Code AnyOf(Ranges ranges, bool negated) {
    for (size_t i = 0, count = folds_ ? ranges.size() : 0; i < count; ++i) {
      for (const char32_t a : {U'A', U'a'}) {
        const char32_t first = std::max(ranges[i].first, a);
        const char32_t last = std::min<char32_t>(ranges[i].second, a + 25);
        if (first <= last) ranges.emplace_back(first ^ 0x20, last ^ 0x20);
      }
    }
    std::ranges::sort(ranges);
    ranges = Complement(ranges);
    if (!negated) ranges = Complement(ranges);
    Ranges& all = pattern_.ranges_;
    if (all.size() + ranges.size() > kMaxPatternsSize) Fail(State::kUnsupported);
    if (!ok()) return {};
    all.insert(all.end(), ranges.begin(), ranges.end());
    const auto count = static_cast<int32_t>(ranges.size());
    return {{Op::kCharacter, static_cast<int32_t>(all.size()) - count, count}};
  }

  std::optional<size_t> Number() {
    std::optional<size_t> number;
    for (; !rest_.empty() && rest_.front() >= '0' && rest_.front() <= '9'; rest_.remove_prefix(1))
      number = std::min(number.value_or(0) * 10 + (rest_.front() - '0'), kMaxPatternSize + 1);
    return number;
  }

  Code Quantified(const Code& atom) {
    if (Take("*")) return Repeated(atom, 0, std::nullopt);
    if (Take("+")) return Repeated(atom, 1, std::nullopt);
    if (Take("?")) return Repeated(atom, 0, 1);
    if (!Take("{")) return atom;
    const std::optional<size_t> least = Number();
    const std::optional<size_t> most = Take(",") ? Number() : least;
    if (!least || !Take("}") || most.value_or(*least) < *least) Fail(State::kMalformed);
    return Repeated(atom, least.value_or(0), most);
  }

  Code Repeated(const Code& atom, size_t least, std::optional<size_t> most) {
    Code code;
    if (atom.empty()) return code;
    for (size_t i = 0; i < most.value_or(least + 1) && ok(); ++i) {
      if (i >= least) code.push_back({Op::kFork, SizeOf(atom) + (most ? 1 : 2)});
      Append(code, atom);
    }
    if (!most) code.push_back({Op::kJump, -SizeOf(atom) - 1});
    return code;
  }

  std::string_view rest_;
  Pattern& pattern_;
  bool folds_ = false;
};

// The instructions that wait for the next character.
class Pattern::Threads {
 public:
  explicit Threads(const std::vector<Instruction>& code) : code_(code), seen_(code.size() + 1) {}

  // Begins the next position in the text, and returns the threads of the last one.
  std::span<const int32_t> Advance(bool is_at_end) {
    ++position_;
    is_at_end_ = is_at_end;
    previous_.swap(waiting_);
    waiting_.clear();
    return previous_;
  }

  void Add(int32_t first, uint64_t& steps) {
    using Op = Instruction::Op;
    for (open_.push_back(first); !open_.empty(); ++steps) {
      const int32_t at = open_.back();
      open_.pop_back();
      if (std::exchange(seen_[at], position_) == position_ || std::cmp_equal(at, code_.size()))
        continue;
      const Op op = code_[at].op;
      if (op == Op::kCharacter) waiting_.push_back(at);
      if (op == Op::kFork || op == Op::kJump) open_.push_back(at + code_[at].first);
      if (op == Op::kFork || (op == Op::kBegin && position_ == 1) || (op == Op::kEnd && is_at_end_))
        open_.push_back(at + 1);
    }
  }

  [[nodiscard]] bool has_matched() const { return seen_.back() == position_; }
  [[nodiscard]] bool empty() const { return waiting_.empty(); }

 private:
  const std::vector<Instruction>& code_;
  std::vector<size_t> seen_;  // the last position at which each instruction was reached
  std::vector<int32_t> waiting_;
  std::vector<int32_t> previous_;
  std::vector<int32_t> open_;
  size_t position_ = 0;
  bool is_at_end_ = false;
};

Pattern::Pattern(std::string_view source) { Compiler(source, *this).Run(); }

bool Pattern::Accepts(const Instruction& instruction, char32_t point) const {
  const auto ranges = std::span(ranges_).subspan(instruction.first, instruction.count);
  const auto range = std::ranges::lower_bound(ranges, point, {}, &Range::second);
  return range != ranges.end() && range->first <= point;
}

bool Pattern::Matches(std::string_view text, bool whole, uint64_t& steps) const {
  if (state_ != State::kValid) return false;
  steps += kBytesPerStep + code_.size() / kBytesPerStep;
  Threads threads(code_);
  threads.Advance(text.empty());
  threads.Add(0, steps);
  while (!text.empty() && steps <= kMaxSteps) {
    if (whole ? threads.empty() : threads.has_matched()) return !whole;
    const char32_t point = TakeCodePoint(text);
    for (const int32_t at : threads.Advance(text.empty())) {
      if (Accepts(code_[at], point)) threads.Add(at + 1, steps);
    }
    if (!whole) threads.Add(0, steps);
  }
  return threads.has_matched();
}

}  // namespace kvorum::store::json
