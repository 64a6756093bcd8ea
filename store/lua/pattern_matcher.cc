// SPDX-License-Identifier: Apache-2.0
#include "store/lua/pattern_matcher.h"

#include <algorithm>
#include <utility>

#include "store/lua/lua_meter.h"

namespace kvorum::store {
namespace {

using namespace std::string_view_literals;

constexpr size_t kMostCaptures = 32;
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
    ByteSet set;
    for (size_t i = 0; i < ranges.size(); i += 2) set.AddRange(ranges[i], ranges[i + 1]);
    sets[letter] = set;
    set.Invert();
    sets[letter - 'a' + 'A'] = set;
  }
  return sets;
}();

const ByteSet& EscapedSet(char c) { return kEscapedSets[static_cast<uint8_t>(c)]; }

}  // namespace

std::optional<PatternMatcher::Span> PatternMatcher::Search(size_t from) {
  const size_t last = anchored_ ? from : subject_.size();
  for (size_t begin = from; begin <= last; ++begin) {
    captures_.clear();
    retries_.clear();
    item_ = 0;
    at_ = begin;
    bool possible = true;
    while (possible && item_ < pattern_.size()) possible = Step() || Backtrack();
    if (possible) return Span{begin, at_};
  }
  return std::nullopt;
}

bool PatternMatcher::Step() {
  LuaMeter::Charge(1);
  const std::string_view item = rest();
  if (item[0] == '(' || item[0] == ')') {
    item[0] == '(' ? BeginCapture() : EndCapture();
    return true;
  }
  if (item == "$") {
    ++item_;
    return at_ == subject_.size();
  }
  if (item[0] == '%' && item.size() > 1) {
    if (item[1] == 'b') return StepOverBalanced();
    if (item[1] == 'f') return StepOverFrontier();
    if (EscapedSet('d').Has(item[1])) return StepOverBackReference();
  }
  return StepOverBytes();
}

bool PatternMatcher::StepOverBytes() {
  const ByteSet bytes = ReadByteSet();
  const char repeat = rest().empty() ? '\0' : rest()[0];
  if (repeat == '-') {
    Remember({.action = Retry::Action::kLengthen, .rest = ++item_, .at = at_, .bytes = bytes});
    return true;
  }
  if (repeat == '?') {
    ++item_;
    if (IsIn(bytes, at_)) Remember({.action = Retry::Action::kSkip, .rest = item_, .at = at_++});
    return true;
  }
  if (repeat != '*' && repeat != '+') return IsIn(bytes, at_++);
  const size_t begin = at_;
  while (IsIn(bytes, at_)) ++at_;
  LuaMeter::Charge(at_ - begin);
  const size_t lowest = repeat == '+' ? begin + 1 : begin;
  if (at_ < lowest) return false;
  Remember({.action = Retry::Action::kShorten, .rest = ++item_, .at = at_, .limit = lowest});
  return true;
}

bool PatternMatcher::StepOverBalanced() {
  const std::string_view item = rest().substr(0, "%b()"sv.size());
  if (item.size() < "%b()"sv.size()) luaL_error(lua_, "unbalanced pattern");
  item_ += item.size();
  const char opening = item[2];
  const char closing = item[3];
  if (!subject_.substr(at_).starts_with(opening)) return false;
  const size_t inside = ++at_;
  size_t depth = 1;
  for (; depth > 0 && at_ < subject_.size(); ++at_) {
    if (subject_[at_] == closing) {
      --depth;
    } else if (subject_[at_] == opening) {
      ++depth;
    }
  }
  LuaMeter::Charge(at_ - inside);
  return depth == 0;
}

// Both ends of the subject count as zero bytes.
bool PatternMatcher::StepOverFrontier() {
  item_ += "%f"sv.size();
  if (!rest().starts_with('[')) luaL_error(lua_, "missing '[' after '%%f' in pattern");
  const ByteSet bytes = ReadBrackets();
  return !bytes.Has(at_ > 0 ? subject_[at_ - 1] : '\0') &&
         bytes.Has(at_ < subject_.size() ? subject_[at_] : '\0');
}

bool PatternMatcher::StepOverBackReference() {
  const auto number = static_cast<size_t>(rest()[1] - '0');
  item_ += "%1"sv.size();
  if (number == 0 || number > captures_.size() ||
      captures_[number - 1].state == Capture::State::kOpen) {
    luaL_error(lua_, "invalid capture index");
  }
  const Capture& capture = captures_[number - 1];
  if (capture.state == Capture::State::kPosition) return false;
  const std::string_view text = TextOf(capture.span);
  LuaMeter::Charge(text.size());
  return subject_.substr(std::exchange(at_, at_ + text.size())).starts_with(text);
}

void PatternMatcher::BeginCapture() {
  if (captures_.size() == kMostCaptures) luaL_error(lua_, "too many captures");
  const bool position = rest().starts_with("()");
  item_ += position ? 2 : 1;
  captures_.push_back({position ? Capture::State::kPosition : Capture::State::kOpen, {at_, at_}});
  Remember({.action = Retry::Action::kDropCapture});
}

void PatternMatcher::EndCapture() {
  const auto innermost = std::find_if(captures_.rbegin(), captures_.rend(), [](const Capture& one) {
    return one.state == Capture::State::kOpen;
  });
  if (innermost == captures_.rend()) luaL_error(lua_, "invalid pattern capture");
  ++item_;
  innermost->state = Capture::State::kClosed;
  innermost->span.end = at_;
  Remember({.action = Retry::Action::kReopenCapture,
            .limit = static_cast<size_t>(&*innermost - captures_.data())});
}

ByteSet PatternMatcher::ReadByteSet() {
  const std::string_view item = rest();
  if (item[0] == '[') return ReadBrackets();
  if (item == "%") luaL_error(lua_, "malformed pattern (ends with '%%')");
  item_ += item[0] == '%' ? 2 : 1;
  if (item[0] == '%') return EscapedSet(item[1]);
  ByteSet bytes;
  item[0] == '.' ? bytes.Invert() : bytes.Add(static_cast<uint8_t>(item[0]));
  return bytes;
}

// The end is found first, and there '%' always escapes. In the content it may also end a range.
ByteSet PatternMatcher::ReadBrackets() {
  const std::string_view item = rest();
  const bool inverted = item.starts_with("[^");
  const size_t first = inverted ? 2 : 1;
  size_t end = first;
  while (end < item.size() && (end == first || item[end] != ']')) end += item[end] == '%' ? 2 : 1;
  if (end >= item.size()) luaL_error(lua_, "malformed pattern (missing ']')");
  item_ += end + 1;
  ByteSet bytes;
  for (size_t i = first; i < end;) {
    if (item[i] == '%') {
      bytes.Add(EscapedSet(item[i + 1]));
      i += 2;
    } else if (i + 2 < end && item[i + 1] == '-') {
      bytes.AddRange(item[i], item[i + 2]);
      i += 3;
    } else {
      bytes.Add(static_cast<uint8_t>(item[i++]));
    }
  }
  if (inverted) bytes.Invert();
  return bytes;
}

void PatternMatcher::Remember(const Retry& retry) {
  if (retries_.size() == kMostRetries) luaL_error(lua_, "pattern too complex");
  retries_.push_back(retry);
}

bool PatternMatcher::Backtrack() {
  for (; !retries_.empty(); retries_.pop_back()) {
    Retry& retry = retries_.back();
    item_ = retry.rest;
    switch (retry.action) {
      case Retry::Action::kSkip:
        at_ = retry.at;
        retries_.pop_back();
        return true;
      case Retry::Action::kShorten:
        if (retry.at == retry.limit) break;
        at_ = --retry.at;
        return true;
      case Retry::Action::kLengthen:
        if (!IsIn(retry.bytes, retry.at)) break;
        at_ = ++retry.at;
        return true;
      case Retry::Action::kDropCapture:
        captures_.pop_back();
        break;
      case Retry::Action::kReopenCapture:
        captures_[retry.limit].state = Capture::State::kOpen;
        break;
    }
  }
  return false;
}

}  // namespace kvorum::store
