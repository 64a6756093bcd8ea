// SPDX-License-Identifier: Apache-2.0
#include "store/json/path.h"

#include <algorithm>
#include <charconv>
#include <utility>

#include "store/json/limits.h"
#include "store/json/node.h"
#include "store/json/scanner.h"
#include "store/json/utf8.h"

namespace kvorum::store::json {
namespace {

bool IsNameByte(char byte) {
  const int lower = byte | 0x20;
  return (lower >= 'a' && lower <= 'z') || (byte >= '0' && byte <= '9') || (byte & 0x80) != 0 ||
         std::string_view("_-`+#%$^/:").find(byte) != std::string_view::npos;
}

class PathParser {
 public:
  explicit PathParser(std::string_view text) : in_(text) {}

  Parsed<Path> Run(bool is_legacy) {
    Path path{.query = {}, .is_legacy = is_legacy};
    steps_ = in_.rest().size();
    in_.Skip(1);
    TakeSegments(path.query);
    path.steps_to_parse = steps_;
    if (!in_.rest().empty()) in_.Fail("expected a dot, a bracket or the end of the path");
    if (!in_.ok()) return std::unexpected("ERR invalid JSONPath " + in_.Fault());
    return path;
  }

 private:
  using Op = Expression::Op;
  using SelectorKind = PathSelector::Kind;

  // Blanks before it are skipped in any case.
  bool TakeToken(std::string_view word) {
    in_.SkipBlanks();
    return in_.Take(word);
  }

  void TakeSegments(Query& query) {
    for (;;) {
      const std::string_view before = in_.rest();
      in_.SkipBlanks();
      if (in_.Peek() != '.' && in_.Peek() != '[') return in_.Rewind(before);
      Segment& segment = query.segments.emplace_back();
      if (in_.Take('.')) segment.descends = in_.Take('.');
      in_.Take('[') ? TakeBracket(segment) : TakeShorthand(segment.selectors.emplace_back());
      query.is_singular &= segment.is_singular();
    }
  }

  void TakeShorthand(PathSelector& selector) {
    if (in_.Take('*')) return;
    const std::string_view rest = in_.rest();
    selector.kind = SelectorKind::kName;
    selector.name.assign(rest.begin(), std::ranges::find_if_not(rest, IsNameByte));
    if (selector.name.empty() || !IsUtf8(selector.name)) return in_.Fail("expected a name");
    in_.Skip(selector.name.size());
  }

  void TakeBracket(Segment& segment) {
    do {
      TakeSelector(segment.selectors.emplace_back());
    } while (TakeToken(","));
    if (!in_.Take(']')) in_.Fail("expected a comma or a closing bracket");
  }

  [[nodiscard]] bool IsAtString() const { return in_.Peek() == '"' || in_.Peek() == '\''; }

  void TakeSelector(PathSelector& selector) {
    if (TakeToken("*")) return;
    if (IsAtString()) {
      selector.kind = SelectorKind::kName;
      selector.name = in_.String(in_.Peek(), room_);
      return;
    }
    if (in_.Take('?')) {
      selector.kind = SelectorKind::kFilter;
      selector.filter = std::make_shared<Expression>(TakeLogic(Op::kOr));
      return;
    }
    selector.start = TakeInteger();
    selector.kind = TakeToken(":") ? SelectorKind::kSlice : SelectorKind::kIndex;
    if (selector.kind == SelectorKind::kIndex) {
      if (!selector.start) in_.Fail("expected a name in quotes, an index, a slice, * or a filter");
      return;
    }
    selector.end = TakeInteger();
    if (TakeToken(":")) selector.step = TakeInteger().value_or(1);
  }

  std::optional<int64_t> TakeInteger() {
    constexpr int64_t kMostExact = (int64_t{1} << 53) - 1;
    if (TakeToken("0")) return 0;
    const char* const begin = in_.rest().data();
    const bool is_negative = in_.Take('-');
    const bool has_zero = in_.Peek() == '0';
    if (in_.SkipDigits() == 0 && !is_negative) return std::nullopt;
    int64_t number = 0;
    if (std::from_chars(begin, in_.rest().data(), number).ec == std::errc() && !has_zero &&
        number >= -kMostExact && number <= kMostExact)
      return number;
    in_.Fail("an invalid index");
    return 0;
  }

  // --- Filters.

  static Expression Of(Op op, Expression first) {
    Expression expression{op};
    expression.operands.push_back(std::move(first));
    return expression;
  }
  static Expression Of(Op op, Expression first, Expression second) {
    Expression expression = Of(op, std::move(first));
    expression.operands.push_back(std::move(second));
    return expression;
  }

  bool Enter() {
    if (++nesting_ > kMaxPathNesting) in_.Fail("a path may be nested 64 deep");
    return in_.ok();
  }

  // `op` is kOr or kAnd.
  Expression TakeLogic(Op op) {
    Expression logic{op};
    if (op == Op::kOr && !Enter()) return logic;
    do {
      logic.operands.push_back(op == Op::kOr ? TakeLogic(Op::kAnd) : TakeCondition());
    } while (TakeToken(op == Op::kOr ? "||" : "&&"));
    if (op == Op::kOr) --nesting_;
    return logic.operands.size() == 1 ? std::move(logic.operands[0]) : std::move(logic);
  }

  Expression TakeCondition() {
    const bool is_negated = TakeToken("!");
    Expression condition;
    if (TakeToken("(")) {
      condition = TakeLogic(Op::kOr);
      if (!in_.Take(')')) in_.Fail("expected a closing parenthesis");
    } else {
      condition = TakeOperand();
      if (!is_negated) condition = TakeComparison(std::move(condition));
      if (condition.op > Op::kQuery) in_.Fail("expected a comparison");
    }
    return is_negated ? Of(Op::kNot, std::move(condition)) : std::move(condition);
  }

  // Returns `left` if no operator follows.
  Expression TakeComparison(Expression left) {
    constexpr std::string_view kOperators[] = {"==", "!=", "=~", "<=", ">=", "<", ">"};
    const auto* const found =
        std::ranges::find_if(kOperators, [this](std::string_view word) { return TakeToken(word); });
    if (found == std::end(kOperators)) return left;
    Expression right = TakeOperand();
    NeedValue(left);
    NeedValue(right);
    if (*found == "=~") return PatternTest(Op::kSearch, std::move(left), std::move(right), true);
    if (found->front() == '>') std::swap(left, right);
    const Op op = found < kOperators + 2 ? Op::kEqual
                  : found->size() == 2   ? Op::kLessOrEqual
                                         : Op::kLess;
    Expression comparison = Of(op, std::move(left), std::move(right));
    return *found == "!=" ? Of(Op::kNot, std::move(comparison)) : std::move(comparison);
  }

  void NeedValue(const Expression& operand) {
    if (operand.op < Op::kQuery || (operand.op == Op::kQuery && !operand.query->is_singular))
      in_.Fail("expected a single value");
  }

  // `=~` takes more in Redis. So a pattern that is malformed here must not pass for one without
  // matches.
  Expression PatternTest(Op op, Expression text, Expression source, bool must_be_valid) {
    Expression test = Of(op, std::move(text), std::move(source));
    const std::string& literal = test.operands[1].literal;
    if (!in_.ok() || literal.empty() || TagAt(literal.data()) != Tag::kString) return test;
    test.pattern = std::make_shared<Pattern>(Node(literal.data()).text());
    patterns_size_ += test.pattern->size();
    steps_ += test.pattern->steps_to_compile();
    if (test.pattern->state() == Pattern::State::kUnsupported) in_.Fail(kUnsupportedPattern);
    if (patterns_size_ > kMaxPatternsSize) in_.Fail("the patterns are too large");
    if (must_be_valid && test.pattern->state() != Pattern::State::kValid)
      in_.Fail("the pattern is no I-Regexp (RFC 9485)");
    return test;
  }

  Expression TakeOperand() {
    constexpr std::pair<std::string_view, Op> kFunctions[] = {{"length(", Op::kLength},
                                                              {"count(", Op::kCount},
                                                              {"value(", Op::kValue},
                                                              {"match(", Op::kMatch},
                                                              {"search(", Op::kSearch}};
    for (const auto& [name, op] : kFunctions) {
      if (TakeToken(name)) return TakeArguments(op);
    }
    Expression operand;
    if (in_.Peek() == '@' || in_.Peek() == '$') {
      const auto query = std::make_shared<Query>(Query{.is_relative = in_.Peek() == '@'});
      in_.Skip(1);
      TakeSegments(*query);
      return {.op = Op::kQuery, .query = query};
    }
    IsAtString() ? PackString(operand.literal, in_.String(in_.Peek(), room_))
                 : in_.Scalar(operand.literal);
    return operand;
  }

  Expression TakeArguments(Op op) {
    if (!Enter()) return {};
    Expression first = TakeOperand();
    Expression call;
    if (op == Op::kCount || op == Op::kValue) {
      if (first.op != Op::kQuery) in_.Fail("expected a path");
    } else {
      NeedValue(first);
    }
    if (op == Op::kMatch || op == Op::kSearch) {
      if (!TakeToken(",")) in_.Fail("expected a comma");
      Expression source = TakeOperand();
      NeedValue(source);
      call = PatternTest(op, std::move(first), std::move(source), false);
    } else {
      call = Of(op, std::move(first));
    }
    if (!TakeToken(")")) in_.Fail("expected a closing parenthesis");
    --nesting_;
    return call;
  }

  Scanner in_;
  std::string room_;
  size_t nesting_ = 0;
  size_t patterns_size_ = 0;
  uint64_t steps_ = 0;
};

}  // namespace

bool IsLegacy(std::string_view text) {
  if (!text.starts_with('$')) return true;
  const size_t next = text.find_first_not_of(" \t\r\n", 1);
  return text.size() > 1 &&
         (next == std::string_view::npos || (text[next] != '.' && text[next] != '['));
}

std::string WithRoot(std::string_view text) {
  if (!IsLegacy(text)) return std::string(text);
  if (text == ".") return "$";
  return (text.starts_with('.') ? "$" : "$.") + std::string(text);
}

Parsed<Path> ParsePath(std::string_view text) {
  if (text.size() > kMaxPathBytes) return std::unexpected("ERR a JSONPath can have 64 KiB");
  const bool is_legacy = IsLegacy(text);
  if (text == "$" || text == ".") return Path{.query = {}, .is_legacy = is_legacy};
  return is_legacy ? PathParser(WithRoot(text)).Run(true) : PathParser(text).Run(false);
}

}  // namespace kvorum::store::json
