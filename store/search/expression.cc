// SPDX-License-Identifier: Apache-2.0
#include "store/search/expression.h"

#include <array>
#include <charconv>
#include <cmath>
#include <utility>

#include "store/search/query_text.h"

namespace kvorum::store::search {
namespace {

using Op = Expression::Op;

struct Operator {
  std::string_view token;
  Op op;
  int precedence = 0;
};

constexpr int kUnaryPrecedence = 6;
// A longer token stands before its prefix.
constexpr Operator kOperators[] = {
    {"||", Op::kOr, 1},          {"&&", Op::kAnd, 2},
    {"==", Op::kEqual, 3},       {"!=", Op::kUnequal, 3},
    {"<=", Op::kLessOrEqual, 3}, {">=", Op::kGreaterOrEqual, 3},
    {"<", Op::kLess, 3},         {">", Op::kGreater, 3},
    {"+", Op::kAdd, 4},          {"-", Op::kSubtract, 4},
    {"*", Op::kMultiply, 5},     {"/", Op::kDivide, 5},
    {"%", Op::kModulo, 5},       {"^", Op::kPower, kUnaryPrecedence}};

class ExpressionParser {
 public:
  ExpressionParser(QueryText& text, Expression::ColumnFinder find,
                   std::vector<Expression::Step>& steps, size_t& size)
      : text_(text), find_(find), steps_(steps), size_(size) {}

  // Takes all operators from this precedence on.
  void Parse(int precedence) {
    if (++depth_ > kMaxQueryDepth)
      text_.Fail("an expression is nested at most " + std::to_string(kMaxQueryDepth) + " deep");
    if (text_.ok()) Operand();
    while (const Operator* const next = NextOperator(precedence)) {
      const auto second = [&] {
        Parse(next->precedence + (next->op == Op::kPower ? 0 : 1));
        Add({next->op <= Op::kAnd ? Op::kTruth : next->op});
      };
      const auto decided = [&] {
        steps_.push_back(
            {.op = Op::kConstant, .constant = Value::Number(next->op == Op::kOr ? 1 : 0)});
      };
      if (next->op == Op::kOr) {
        Choose(decided, second);
      } else if (next->op == Op::kAnd) {
        Choose(second, decided);
      } else {
        second();
      }
    }
    --depth_;
  }

 private:
  const Operator* NextOperator(int precedence) {
    text_.SkipSpace();
    for (const Operator& known : kOperators) {
      if (!text_.rest().starts_with(known.token)) continue;
      return known.precedence >= precedence && text_.TakeHere(known.token) ? &known : nullptr;
    }
    return nullptr;
  }

  void Add(Expression::Step step) {
    // A long constant counts like several steps.
    size_ += 1 + step.constant.text.size() / kMaxPatternBytes;
    if (size_ > kMaxExpressionSteps)
      text_.Fail("the expressions have at most " + std::to_string(kMaxExpressionSteps) + " parts");
    steps_.push_back(std::move(step));
  }

  // Only one of the two branches runs, by the value before them.
  void Choose(absl::FunctionRef<void()> if_true, absl::FunctionRef<void()> if_false) {
    const size_t first = steps_.size();
    steps_.push_back({Op::kSkipUnless});
    if_true();
    const size_t middle = steps_.size();
    steps_.push_back({Op::kSkip});
    if_false();
    steps_[first].number = middle - first;
    steps_[middle].number = steps_.size() - middle - 1;
  }

  void Case() {
    const auto argument = [this](std::string_view before) {
      text_.Expect(before);
      Parse(0);
    };
    argument("(");
    Choose([&] { argument(","); }, [&] { argument(","); });
    text_.Expect(")");
  }

  void Operand() {
    text_.Take("+");
    const bool negates = text_.Take("-");
    if (negates || text_.Take("!")) {
      Parse(kUnaryPrecedence);
      return Add({negates ? Op::kNegate : Op::kNot});
    }
    if (text_.Take("(")) {
      Parse(0);
      return text_.Expect(")");
    }
    if (text_.Take("@")) {
      const std::string name = text_.Word();
      const std::optional<size_t> column = find_(name);
      if (!column)
        text_.Fail("the property " + Quoted(name) + " is neither loaded nor in the schema");
      return Add({Op::kColumn, column.value_or(0)});
    }
    if (text_.Take("$"))
      return Add({.op = Op::kConstant, .constant = Value::Text(std::string(text_.Parameter()))});
    for (const std::string_view quote : {"'", "\""}) {
      if (!text_.TakeHere(quote)) continue;
      Add({.op = Op::kConstant, .constant = Value::Text(Unescaped(text_.Until(quote)))});
      return text_.Expect(quote);
    }
    const std::string_view rest = text_.rest();
    double number = 0;
    const auto [end, error] = std::from_chars(rest.data(), rest.data() + rest.size(), number);
    if (error != std::errc()) return Call();
    const std::string digits(rest.data(), end);
    text_.Skip(digits.size());
    Add({.op = Op::kConstant,
         .constant =
             LargeIntegerIn(digits) ? Value::Text(digits).ToNumber() : Value::Number(number)});
  }

  void Call() {
    const std::string name = text_.Word();
    if (resp::EqualsIgnoreCase(name, "NULL"))
      return Add({.op = Op::kConstant, .constant = Value::Null()});
    if (resp::EqualsIgnoreCase(name, "case")) return Case();
    const Function* const function = FindFunction(name);
    if (function == nullptr) return text_.Fail("unknown or unsupported function " + Quoted(name));
    text_.Expect("(");
    size_t count = 0;
    for (; text_.ok() && !text_.Take(")"); ++count) {
      if (count > 0) text_.Expect(",");
      Parse(0);
    }
    if (count < function->least || count > function->most)
      text_.Fail("wrong number of arguments for the function " + Quoted(name));
    if (function->name == kMatchedTerms) {
      const std::optional<size_t> column = find_(kWordsColumn);
      if (!column) text_.Fail("matched_terms must come before GROUPBY");
      Add({Op::kColumn, column.value_or(0)});
      ++count;
    }
    Add({.op = Op::kCall, .number = count, .function = function});
  }

  QueryText& text_;
  Expression::ColumnFinder find_;
  std::vector<Expression::Step>& steps_;
  size_t depth_ = 0;
  size_t& size_;
};

Value OfBoolean(bool holds) { return Value::Number(holds ? 1 : 0); }

std::optional<double> NumberIn(const Value& value, Slice& slice) {
  const std::optional<double> number = value.AsNumber();
  if (!number && value.exists())
    slice.Fail("ERR an expression calculates with a value that is no number");
  return number;
}

Value ApplyUnary(Op op, const Value& value, Slice& slice) {
  if (op != Op::kNegate) return OfBoolean(IsTrue(value) == (op == Op::kTruth));
  const std::optional<double> number = NumberIn(value, slice);
  if (!number) return {};
  if (!LargeIntegerIn(value.text)) return Value::Number(-*number);
  const std::string_view digits = value.text;
  return Value::Text((*number < 0 ? "" : "-") +
                     std::string(digits.substr(digits.find_first_not_of("+-"))))
      .ToNumber();
}

// Nothing: they have none.
std::optional<int> OrderOf(const Value& a, const Value& b, Slice& slice) {
  if (!a.exists() || !b.exists()) return std::nullopt;
  if (a.kind != b.kind) {
    const Value first = a.ToNumber();
    const Value second = b.ToNumber();
    return first.exists() && second.exists() ? std::optional(Compare(first, second)) : std::nullopt;
  }
  if ((a.second_is == Value::Second::kFolded) == (b.second_is == Value::Second::kFolded))
    return Compare(a, b);
  slice.work += WorkOfCase(a.second_is == Value::Second::kFolded ? b.text : a.text);
  std::array both{a, b};
  for (Value& one : both) one.IgnoreCase();
  return Compare(both[0], both[1]);
}

bool Holds(Op op, const Value& a, const Value& b, Slice& slice) {
  const std::optional<int> order = OrderOf(a, b, slice);
  if (op == Op::kEqual || op == Op::kUnequal) return (order == 0) == (op == Op::kEqual);
  if (!order && a.exists() && b.exists())
    slice.Fail("ERR an expression compares a number with a value that is no number");
  if (!order) return false;
  if (*order == 0) return op == Op::kLessOrEqual || op == Op::kGreaterOrEqual;
  return (*order < 0) == (op == Op::kLess || op == Op::kLessOrEqual);
}

Value ApplyBinary(Op op, const Value& left, const Value& right, Slice& slice) {
  if (op < Op::kAdd) return OfBoolean(Holds(op, left, right, slice));
  const std::optional<double> a = NumberIn(left, slice);
  const std::optional<double> b = NumberIn(right, slice);
  if (!a || !b) return {};
  if (op == Op::kAdd) return Value::Number(*a + *b);
  if (op == Op::kSubtract) return Value::Number(*a - *b);
  if (op == Op::kMultiply) return Value::Number(*a * *b);
  if (op == Op::kDivide) return Value::Number(*a / *b);
  return Value::Number(op == Op::kModulo ? std::fmod(*a, *b) : std::pow(*a, *b));
}

}  // namespace

Parsed<Expression> Expression::Parse(std::string_view text, const Parameters& parameters,
                                     ColumnFinder find, size_t& parts) {
  QueryText in(text, parameters);
  Expression expression;
  ExpressionParser(in, find, expression.steps_, parts).Parse(0);
  if (!Trimmed(in.rest()).empty()) in.FailHere();
  if (!in.ok()) return std::unexpected(in.error());
  return expression;
}

Value Expression::Evaluate(std::span<const Value> columns, Slice& slice) const {
  const Work began_at = slice.work;
  std::vector<Value> stack;
  size_t bytes = 0;  // of all copies, which is more than the stack has at any time
  for (size_t next = 0; next < steps_.size();) {
    const Step& step = steps_[next++];
    if (step.op == Op::kSkip || step.op == Op::kSkipUnless) {
      if (step.op == Op::kSkip || !IsTrue(stack.back())) next += step.number;
      if (step.op == Op::kSkipUnless) stack.pop_back();
      continue;
    }
    if (step.op <= Op::kColumn) {
      stack.push_back(step.op == Op::kConstant ? step.constant : columns[step.number]);
    } else if (step.op == Op::kCall) {
      Value result = CallFunction(*step.function, std::span(stack).last(step.number), slice);
      stack.resize(stack.size() - step.number);
      stack.push_back(std::move(result));
    } else if (step.op < Op::kOr) {
      stack.back() = ApplyUnary(step.op, stack.back(), slice);
    } else {
      const Value right = std::move(stack.back());
      stack.pop_back();
      stack.back() = ApplyBinary(step.op, stack.back(), right, slice);
    }
    bytes += stack.back().bytes();
    if (!slice.HasRoomFor(bytes) || !slice.Allows(slice.work - began_at + static_cast<Work>(bytes)))
      return {};
  }
  slice.work += static_cast<Work>(bytes);
  return std::move(stack.back());
}

}  // namespace kvorum::store::search
