// SPDX-License-Identifier: Apache-2.0
#include "store/lua/pattern_matcher.h"

#include <algorithm>
#include <utility>

#include "store/lua/lua_meter.h"

namespace kvorum::store {
namespace {

using namespace std::string_view_literals;

constexpr size_t kMostRetries = 1999;

// The letter of a class, and pairs of the first and last byte of its ranges. No locale applies.
constexpr std::pair<char, std::string_view> kClassRanges[] = {
    {'a', "AZaz"},  {'c', "\0\x1F\x7F\x7F"sv}, {'d', "09"},
    {'l', "az"},    {'p', "!/:@[`{~"},         {'s', "\t\r  "},
    {'u', "AZ"},    {'w', "09AZaz"},           {'x', "09AFaf"},
    {'z', "\0\0"sv}};

// What each byte means after '%': a class, its complement if the letter is a capital, or itself.
constexpr std::array<ByteSet, 256> kEscapedSets = [] {
  std::array<ByteSet, 256> sets{};
  for (size_t byte = 0; byte < sets.size(); ++byte) sets[byte].Add(static_cast<uint8_t>(byte));
  for (const auto& [letter, ranges] : kClassRanges) {
    ByteSet set{};
    for (size_t i = 0; i < ranges.size(); i += 2) set.AddRange(ranges[i], ranges[i + 1]);
    sets[letter] = set;
    set.Invert();
    sets[letter - 'a' + 'A'] = set;
  }
  return sets;
}();

// What each byte means without '%'.
constexpr std::array<ByteSet, 256> kPlainSets = [] {
  std::array<ByteSet, 256> sets{};
  for (size_t byte = 0; byte < sets.size(); ++byte) sets[byte].Add(static_cast<uint8_t>(byte));
  sets['.'].AddRange(0, UINT8_MAX);
  return sets;
}();

constexpr ByteSet SetOf(std::string_view members) {
  ByteSet set{};
  for (const char member : members) set.Add(static_cast<uint8_t>(member));
  return set;
}

// The bytes that have a meaning of their own at the beginning of an item, and after one.
constexpr ByteSet kItemPrefixes = SetOf("()$%[");
constexpr ByteSet kRepeatSuffixes = SetOf("*+-?");

const ByteSet& EscapedSet(char c) { return kEscapedSets[static_cast<uint8_t>(c)]; }
const ByteSet& PlainSet(char c) { return kPlainSets[static_cast<uint8_t>(c)]; }

// What to do when the rest of the pattern fails.
struct Retry {
  enum class Action : uint8_t { kSkip, kShorten, kLengthen, kDropCapture, kReopenCapture };
  Action action;
  uint8_t capture;    // kReopenCapture
  const char* rest;   // in the pattern
  const char* at;     // in the subject
  const char* bound;  // kShorten: the lowest `at`; kLengthen: the repeated item, in the pattern
};

// Lua allocates each part of a format, so formatting the text with "%s" would change addresses.
[[noreturn, gnu::cold, gnu::noinline]] void RaisePatternError(lua_State* lua, const char* format) {
  luaL_error(lua, format);
  std::unreachable();
}

}  // namespace

// The state of one Search. All of it is inlined there, so that the positions stay in registers.
class PatternMatcher::Searcher {
 public:
  Searcher(PatternMatcher& matcher, std::span<Retry> stack)
      : matcher_(matcher),
        pattern_end_(matcher.pattern_.data() + matcher.pattern_.size()),
        subject_end_(matcher.subject_.data() + matcher.subject_.size()),
        stack_(stack),
        top_(stack.data()) {}

  std::optional<Span> Run(size_t from) {
    const std::string_view subject = matcher_.subject_;
    if (from > subject.size()) return std::nullopt;
    const char* const last = matcher_.anchored_ ? subject.data() + from : subject_end_;
    // A failed attempt leaves no captures and no retries.
    matcher_.capture_count_ = 0;
    for (const char* begin = subject.data() + from;; ++begin) {
      if (MatchesAt(begin)) return Span{OffsetOf(begin), OffsetOf(at_)};
      if (begin == last) return std::nullopt;
    }
  }

 private:
  bool MatchesAt(const char* begin) {
    item_ = matcher_.pattern_.data();
    at_ = begin;
    while (item_ != pattern_end_) {
      if (!Step() && !Backtrack()) return false;
    }
    return true;
  }

  // This and each StepOver function consume an item of the pattern. False: it does not match here.
  bool Step() {
    LuaMeter::Charge(1);
    const char* const item = item_;
    if (!kItemPrefixes.Has(*item)) return StepOverBytes(item, PlainSet(*item_++));
    const bool ends_pattern = item + 1 == pattern_end_;
    if (*item == '%' && !ends_pattern) {
      if (item[1] == 'b') return StepOverBalanced();
      if (item[1] == 'f') return StepOverFrontier();
      if (item[1] >= '0' && item[1] <= '9') return StepOverBackReference();
    } else if (*item == '(' || *item == ')') {
      *item == '(' ? BeginCapture() : EndCapture();
      return true;
    } else if (*item == '$' && ends_pattern) {
      ++item_;
      return at_ == subject_end_;
    }
    return StepOverBytes(item, ReadByteSet());
  }

  // `bytes` is the set at `item`, which was consumed. A suffix may follow.
  bool StepOverBytes(const char* item, const ByteSet& bytes) {
    if (item_ == pattern_end_ || !kRepeatSuffixes.Has(*item_)) return Consume(bytes);
    const char repeat = *item_++;
    const char* const begin = at_;
    if (repeat == '?') {
      if (Consume(bytes)) Remember(Retry::Action::kSkip).at = begin;
      return true;
    }
    if (repeat == '-') {
      Remember(Retry::Action::kLengthen).bound = item;
      return true;
    }
    while (Consume(bytes)) {
    }
    if (repeat == '+' && at_ == begin) return false;
    LuaMeter::Charge(at_ - begin);
    Remember(Retry::Action::kShorten).bound = repeat == '+' ? begin + 1 : begin;
    return true;
  }

  bool StepOverBalanced() {
    if (rest().size() < "%b()"sv.size()) Fail("unbalanced pattern");
    const char opening = item_[2];
    const char closing = item_[3];
    item_ += "%b()"sv.size();
    if (at_ == subject_end_ || *at_ != opening) return false;
    const char* const inside = ++at_;
    size_t depth = 1;
    for (; depth > 0 && at_ != subject_end_; ++at_) {
      if (*at_ == closing) {
        --depth;
      } else if (*at_ == opening) {
        ++depth;
      }
    }
    LuaMeter::Charge(at_ - inside);
    return depth == 0;
  }

  // Both ends of the subject count as zero bytes.
  bool StepOverFrontier() {
    item_ += "%f"sv.size();
    if (!rest().starts_with('[')) Fail("missing '[' after '%%f' in pattern");
    const ByteSet& bytes = ReadByteSet();
    return !bytes.Has(OffsetOf(at_) > 0 ? at_[-1] : '\0') &&
           bytes.Has(at_ != subject_end_ ? *at_ : '\0');
  }

  bool StepOverBackReference() {
    const auto number = static_cast<size_t>(item_[1] - '0');
    item_ += "%1"sv.size();
    const std::span<const Capture> captures = matcher_.captures();
    if (number == 0 || number > captures.size() ||
        captures[number - 1].state == Capture::State::kOpen) {
      Fail("invalid capture index");
    }
    if (captures[number - 1].state == Capture::State::kPosition) return false;
    const std::string_view text = matcher_.TextOf(captures[number - 1].span);
    LuaMeter::Charge(text.size());
    if (!std::string_view(at_, subject_end_).starts_with(text)) return false;
    at_ += text.size();
    return true;
  }

  void BeginCapture() {
    if (matcher_.capture_count_ == kMostCaptures) Fail("too many captures");
    ++item_;
    const bool position = item_ != pattern_end_ && *item_ == ')';
    if (position) ++item_;
    matcher_.captures_[matcher_.capture_count_++] = {
        position ? Capture::State::kPosition : Capture::State::kOpen,
        {OffsetOf(at_), OffsetOf(at_)}};
    Remember(Retry::Action::kDropCapture);
  }

  void EndCapture() {
    size_t number = matcher_.capture_count_;
    while (number > 0 && matcher_.captures_[number - 1].state != Capture::State::kOpen) --number;
    if (number == 0) Fail("invalid pattern capture");
    ++item_;
    Capture& innermost = matcher_.captures_[number - 1];
    innermost.state = Capture::State::kClosed;
    innermost.span.end = OffsetOf(at_);
    Remember(Retry::Action::kReopenCapture).capture = static_cast<uint8_t>(number - 1);
  }

  const ByteSet& ReadByteSet() {
    if (*item_ == '[') {
      const Brackets& brackets = matcher_.BracketsAt(item_);
      item_ = brackets.end;
      return brackets.bytes;
    }
    if (*item_ != '%') return PlainSet(*item_++);
    if (++item_ == pattern_end_) Fail("malformed pattern (ends with '%%')");
    return EscapedSet(*item_++);
  }

  bool Consume(const ByteSet& bytes) {
    if (at_ == subject_end_ || !bytes.Has(*at_)) return false;
    ++at_;
    return true;
  }

  // Pushes a retry at the current positions.
  Retry& Remember(Retry::Action action) {
    if (top_ == stack_.data() + stack_.size()) Fail("pattern too complex");
    top_->action = action;
    top_->rest = item_;
    top_->at = at_;
    return *top_++;
  }

  // Resumes at the newest alternative. False: none is left.
  bool Backtrack() {
    for (; top_ != stack_.data(); --top_) {
      Retry& retry = top_[-1];
      at_ = retry.at;
      if (retry.action == Retry::Action::kShorten) {
        if (at_ == retry.bound) continue;
        retry.at = --at_;
      } else if (retry.action == Retry::Action::kLengthen) {
        item_ = retry.bound;
        if (!Consume(ReadByteSet())) continue;
        retry.at = at_;
      } else if (retry.action == Retry::Action::kSkip) {
        --top_;
      } else if (retry.action == Retry::Action::kDropCapture) {
        --matcher_.capture_count_;
        continue;
      } else {
        matcher_.captures_[retry.capture].state = Capture::State::kOpen;
        continue;
      }
      item_ = retry.rest;
      return true;
    }
    return false;
  }

  [[noreturn]] void Fail(const char* format) const { RaisePatternError(matcher_.lua_, format); }
  [[nodiscard]] std::string_view rest() const { return {item_, pattern_end_}; }
  [[nodiscard]] size_t OffsetOf(const char* at) const { return at - matcher_.subject_.data(); }

  PatternMatcher& matcher_;
  const char* pattern_end_;
  const char* subject_end_;
  std::span<Retry> stack_;
  Retry* top_;                  // the first unused element of the stack
  const char* item_ = nullptr;  // in the pattern
  const char* at_ = nullptr;    // in the subject
};

// A search calls no Lua function, so nested calls of gsub never have two of these stacks.
[[gnu::flatten]] std::optional<PatternMatcher::Span> PatternMatcher::Search(size_t from) {
  std::array<Retry, kMostRetries> stack;
  return Searcher(*this, stack).Run(from);
}

const PatternMatcher::Brackets& PatternMatcher::BracketsAt(const char* item) {
  for (size_t i = 0; i < parsed_count_; ++i) {
    if (parsed_[i].begin == item) return parsed_[i];
  }
  return ParseBrackets(item);
}

// The end is found first, and there '%' always escapes. In the content it may also end a range.
[[gnu::noinline]] const PatternMatcher::Brackets& PatternMatcher::ParseBrackets(const char* item) {
  const std::string_view text(item, pattern_.data() + pattern_.size());
  const bool inverted = text.starts_with("[^");
  const size_t first = inverted ? 2 : 1;
  size_t end = first;
  while (end < text.size() && (end == first || text[end] != ']')) end += text[end] == '%' ? 2 : 1;
  if (end >= text.size()) RaisePatternError(lua_, "malformed pattern (missing ']')");
  ByteSet bytes{};
  for (size_t i = first; i < end;) {
    if (text[i] == '%') {
      bytes.Add(EscapedSet(text[i + 1]));
      i += 2;
    } else if (i + 2 < end && text[i + 1] == '-') {
      bytes.AddRange(text[i], text[i + 2]);
      i += 3;
    } else {
      bytes.Add(static_cast<uint8_t>(text[i++]));
    }
  }
  if (inverted) bytes.Invert();
  // If the pattern has too many sets, the later ones share the last element.
  parsed_count_ = std::min(parsed_count_ + 1, parsed_.size());
  return parsed_[parsed_count_ - 1] = {item, item + end + 1, bytes};
}

}  // namespace kvorum::store
