// SPDX-License-Identifier: Apache-2.0
#include "store/json/evaluator.h"

#include <algorithm>
#include <utility>
#include <vector>

namespace kvorum::store::json {

Matches Evaluator::Find(std::span<const Segment> segments, Node root) {
  root_ = root;
  return Follow(segments, root);
}

PlaceList Evaluator::PlacesOf(const Match& match) const {
  PlaceList places(DepthOf(match));
  for (uint32_t at = match.trail; at != 0; at = trail_[at].parent)
    places[trail_[at].depth - 1] = trail_[at].place;
  return places;
}

Matches Evaluator::Follow(std::span<const Segment> segments, Node first) {
  Matches current{{first}};
  bool is_plain = filters_ == 0;  // only names and indexes have led here
  for (const Segment& segment : segments) {
    Matches found;
    const size_t count = current.size();
    held_ += count;
    for (const Match& match : current) {
      if (!ok()) break;
      if (segment.descends) {
        Descend(segment, match, found);
        continue;
      }
      for (const PathSelector& selector : segment.selectors) {
        if (!Step(1)) break;
        // As in Redis, a filter tests a scalar that such a path names.
        const bool tests_itself = is_plain && &segment != segments.data() &&
                                  selector.filter != nullptr && !match.node.is_container();
        if (!tests_itself) Select(selector, match, found);
        if (tests_itself && Holds(*selector.filter, match.node)) Add(match, found);
      }
    }
    held_ -= count;
    current.swap(found);
    is_plain &= segment.is_singular();
    if (current.empty() || !ok()) return {};
  }
  return current;
}

Match Evaluator::MatchOf(const Match& parent, const Child& child) {
  if (!keeps_places_ || filters_ > 0) return {child.node};
  if (trail_.size() >= std::min(most_items_, 4 * kMaxMatches))
    Fail(most_items_ < 4 * kMaxMatches ? Fault::kMemory : Fault::kMatches);
  trail_.push_back({parent.trail, trail_[parent.trail].depth + 1, child.place});
  return {child.node, static_cast<uint32_t>(trail_.size() - 1)};
}

void Evaluator::Add(const Match& match, Matches& found) {
  if (found.size() >= kMaxMatches || held_ + found.size() >= 4 * kMaxMatches) Fail(Fault::kMatches);
  if (held_ + found.size() >= most_items_) Fail(Fault::kMemory);
  if (Step(1)) found.push_back(match);
}

// Without recursion, because each filter on the way may descend again.
void Evaluator::Descend(const Segment& segment, const Match& top, Matches& found) {
  std::vector<std::pair<Match, Children>> open;
  const auto visit = [&](const Match& match) {
    for (const PathSelector& selector : segment.selectors) {
      if (Step(1)) Select(selector, match, found);
    }
    if (Enter(match.node)) open.emplace_back(match, Children(match.node));
  };
  if (top.node.is_container()) visit(top);
  for (Child child; !open.empty() && Step(1);) {
    if (!open.back().second.Next(child)) {
      open.pop_back();
    } else if (child.node.is_container()) {
      visit(MatchOf(open.back().first, child));
    }
  }
}

std::optional<Child> Evaluator::SelectOne(const PathSelector& selector, Node parent) {
  const bool is_name = selector.kind == PathSelector::Kind::kName;
  if (parent.kind() != (is_name ? Kind::kObject : Kind::kArray) || !Enter(parent) ||
      !Step(2 + selector.name.size() / kBytesPerStep))
    return std::nullopt;
  if (is_name) return parent.Member(selector.name);
  int64_t index = *selector.start;
  if (index < 0) {
    const auto size = static_cast<int64_t>(parent.size());
    index += size;
    doubts_.of_redis |= index < 0 && size > 0;
  }
  Child child;
  if (index < 0 || !Children(parent, index).Next(child)) return std::nullopt;
  return child;
}

void Evaluator::Select(const PathSelector& selector, const Match& parent, Matches& found) {
  if (!parent.node.is_container()) {
    // Redis lets a filter test any scalar.
    if (seeks_doubts_ && selector.filter != nullptr && Holds(*selector.filter, parent.node))
      doubts_.of_redis = true;
    return;
  }
  if (selector.kind == PathSelector::Kind::kSlice) return SelectSlice(selector, parent, found);
  if (selector.kind <= PathSelector::Kind::kIndex) {
    if (const auto child = SelectOne(selector, parent.node)) Add(MatchOf(parent, *child), found);
    return;
  }
  const Expression* const filter = selector.filter.get();
  doubts_.of_valkey |= filter != nullptr && parent.node.kind() == Kind::kObject;
  Enter(parent.node);
  Child child;
  for (Children children(parent.node); Step(1) && children.Next(child);) {
    const size_t count = found.size();
    held_ += count;
    const bool is_wanted = filter == nullptr || Holds(*filter, child.node);
    held_ -= count;
    if (is_wanted) Add(MatchOf(parent, child), found);
  }
}

void Evaluator::SelectSlice(const PathSelector& slice, const Match& parent, Matches& found) {
  if (parent.node.kind() != Kind::kArray || slice.step == 0 || !Enter(parent.node)) return;
  const auto size = static_cast<int64_t>(parent.node.size());
  const int64_t least = slice.step > 0 ? 0 : -1;
  const auto bound = [&](std::optional<int64_t> given, int64_t by_default) {
    return given ? std::clamp(*given < 0 ? *given + size : *given, least, size + least)
                 : by_default;
  };
  const int64_t end = bound(slice.end, slice.step > 0 ? size : -1);
  int64_t index = bound(slice.start, slice.step > 0 ? 0 : size - 1);
  if (slice.step == 1) {
    Child child;
    for (Children children(parent.node, index); index < end && ok() && children.Next(child);
         ++index)
      Add(MatchOf(parent, child), found);
    return;
  }
  for (; (slice.step > 0 ? index < end : index > end) && Enter(parent.node); index += slice.step)
    Add(MatchOf(parent, parent.node.ChildAt(index)), found);
}

// ---- filters

Matches Evaluator::FindInFilter(const Query& query, Node current) {
  ++filters_;
  Matches found = Follow(query.segments, query.is_relative ? current : root_);
  --filters_;
  return found;
}

bool Evaluator::Holds(const Expression& condition, Node current) {
  using Op = Expression::Op;
  if (!Step(2)) return false;
  const auto holds = [&](const Expression& operand) { return Holds(operand, current); };
  switch (condition.op) {
    case Op::kOr:
      return std::ranges::any_of(condition.operands, holds);
    case Op::kAnd:
      return std::ranges::all_of(condition.operands, holds);
    case Op::kNot: {
      ++negations_;
      const bool result = !holds(condition.operands[0]);
      --negations_;
      return result;
    }
    case Op::kQuery:
      return !FindInFilter(*condition.query, current).empty();
    case Op::kMatch:
    case Op::kSearch:
      return HasPattern(condition, current);
    default:
      return Compare(condition, current);
  }
}

bool Evaluator::Compare(const Expression& comparison, Node current) {
  std::string rooms[2];
  const std::optional<Node> a = ValueOf(comparison.operands[0], current, rooms[0]);
  const std::optional<Node> b = ValueOf(comparison.operands[1], current, rooms[1]);
  const bool may_be_equal = comparison.op != Expression::Op::kLess;
  if (!a || !b) {
    doubts_.of_valkey |= comparison.op == Expression::Op::kEqual && negations_ % 2 == 1;
    const bool are_both_missing = may_be_equal && !a && !b;
    doubts_.of_redis |= are_both_missing;
    doubts_.of_valkey |= are_both_missing;
    return are_both_missing;
  }
  doubts_.of_redis |= comparison.op != Expression::Op::kEqual && a->kind() == Kind::kBoolean &&
                      b->kind() == Kind::kBoolean;
  if (comparison.op != Expression::Op::kEqual && a->kind() == b->kind()) {
    if (a->kind() == Kind::kNumber && CompareNumbers(*a, *b) < 0) return true;
    if (a->kind() == Kind::kString && Step(a->text().size() / kBytesPerStep) &&
        a->text() < b->text())
      return true;
  }
  return may_be_equal && AreEqual(*a, *b, /*strict=*/false);
}

bool Evaluator::HasPattern(const Expression& test, Node current) {
  std::string rooms[2];
  const std::optional<Node> text = ValueOf(test.operands[0], current, rooms[0]);
  const std::optional<Node> source = ValueOf(test.operands[1], current, rooms[1]);
  if (!text || !source || text->kind() != Kind::kString || source->kind() != Kind::kString)
    return false;
  // Redis folds the case of all letters, and its classes such as \w are not limited to ASCII.
  doubts_.of_redis |=
      seeks_doubts_ && Step(text->text().size() / kBytesPerStep) &&
      (test.pattern == nullptr || source->text().starts_with("(?i)")) &&
      std::ranges::any_of(text->text(), [](char byte) { return (byte & 0x80) != 0; });
  std::optional<Pattern> of_document;
  if (test.pattern == nullptr) {
    of_document.emplace(source->text());
    Step(kStepsPerSearch * source->text().size() + of_document->steps_to_compile());
    if (of_document->state() == Pattern::State::kUnsupported) Fail(Fault::kPattern);
  }
  const Pattern& pattern = of_document ? *of_document : *test.pattern;
  const bool matches =
      ok() && pattern.Matches(text->text(), test.op == Expression::Op::kMatch, steps_);
  return Step(1) && matches;
}

std::optional<Node> Evaluator::ValueOf(const Expression& operand, Node current, std::string& room) {
  using Op = Expression::Op;
  if (operand.op == Op::kLiteral) return Node(operand.literal.data());
  size_t number = 0;
  if (operand.op == Op::kLength) {
    const std::optional<Node> value = ValueOf(operand.operands[0], current, room);
    if (!value || value->kind() < Kind::kString) return std::nullopt;
    if (value->is_container()) {
      if (Enter(*value)) number = value->size();
    } else if (Step(value->text().size() / kBytesPerStep)) {
      number =
          std::ranges::count_if(value->text(), [](char byte) { return (byte & 0xC0) != 0x80; });
    }
  } else {
    const Query& query = operand.op == Op::kQuery ? *operand.query : *operand.operands[0].query;
    const Matches found = FindInFilter(query, current);
    if (operand.op != Op::kCount)
      return found.size() == 1 ? std::optional(found[0].node) : std::nullopt;
    number = found.size();
  }
  room.clear();
  PackUnsigned(room, number);
  return Node(room.data());
}

bool Evaluator::AreEqual(Node a, Node b, bool strict) {
  if (!Step(1) || a.kind() != b.kind()) return false;
  if (a.kind() == Kind::kNumber)
    return (!strict || a.tag() == b.tag()) && CompareNumbers(a, b) == 0;
  if (a.kind() == Kind::kString)
    return a.text().size() == b.text().size() && Step(a.text().size() / kBytesPerStep) &&
           a.text() == b.text();
  if (!a.is_container()) return a.tag() == b.tag();
  if (!Enter(a) || !Enter(b) || a.size() != b.size()) return false;
  Child own;
  Child other;
  Children others(b);
  for (Children children(a); children.Next(own) && others.Next(other);) {
    if (!Step(own.name.size() / kBytesPerStep)) return false;
    if (own.name != other.name) {
      const std::optional<Child> member = Enter(b) ? b.Member(own.name) : std::nullopt;
      if (!member) return false;
      other = *member;
    }
    if (!AreEqual(own.node, other.node, strict)) return false;
  }
  return true;
}

}  // namespace kvorum::store::json
