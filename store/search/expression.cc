// SPDX-License-Identifier: Apache-2.0
#include "store/search/expression.h"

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
constexpr Operator kFunctions[] = {{"exists", Op::kExists}, {"upper", Op::kUpper},
                                   {"lower", Op::kLower},   {"floor", Op::kFloor},
                                   {"ceil", Op::kCeil},     {"abs", Op::kAbs}};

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
      Parse(next->precedence + (next->op == Op::kPower ? 0 : 1));
      Add({next->op});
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

  void Operand() {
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
    if (error != std::errc()) return Function();
    text_.Skip(static_cast<size_t>(end - rest.data()));
    Add({.op = Op::kConstant, .constant = Value::Number(number)});
  }

  void Function() {
    const std::string name = text_.Word();
    for (const Operator& function : kFunctions) {
      if (!resp::EqualsIgnoreCase(name, function.token)) continue;
      text_.Expect("(");
      Parse(0);
      text_.Expect(")");
      return Add({function.op});
    }
    text_.Fail("unknown or unsupported function " + Quoted(name));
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
  if (op == Op::kNot) return OfBoolean(!IsTrue(value));
  if (op == Op::kExists) return OfBoolean(value.exists());
  if (op == Op::kUpper || op == Op::kLower) {
    if (value.kind != Value::Kind::kText) return value;
    std::string text = value.text;
    op == Op::kUpper ? ToUpperCase(text) : ToLowerCase(text);
    return Value::Text(std::move(text));
  }
  const std::optional<double> number = NumberIn(value, slice);
  if (!number) return {};
  if (op == Op::kFloor) return Value::Number(std::floor(*number));
  if (op == Op::kCeil) return Value::Number(std::ceil(*number));
  return Value::Number(op == Op::kAbs ? std::abs(*number) : -*number);
}

bool Holds(Op op, const Value& a, const Value& b) {
  const bool as_numbers = a.kind != b.kind && a.AsNumber() && b.AsNumber();
  if (!a.exists() || (a.kind != b.kind && !as_numbers)) return op == Op::kUnequal;
  const int order = as_numbers ? Compare(Value::Number(*a.AsNumber()), Value::Number(*b.AsNumber()))
                               : Compare(a, b);
  if (order == 0) return op == Op::kEqual || op == Op::kLessOrEqual || op == Op::kGreaterOrEqual;
  if (op == Op::kUnequal) return true;
  return order < 0 ? op == Op::kLess || op == Op::kLessOrEqual
                   : op == Op::kGreater || op == Op::kGreaterOrEqual;
}

Value ApplyBinary(Op op, const Value& left, const Value& right, Slice& slice) {
  if (op == Op::kOr) return OfBoolean(IsTrue(left) || IsTrue(right));
  if (op == Op::kAnd) return OfBoolean(IsTrue(left) && IsTrue(right));
  if (op < Op::kAdd) return OfBoolean(Holds(op, left, right));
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
  std::vector<Value> stack;
  size_t bytes = 0;  // of all copies, which is more than the stack has at any time
  for (const Step& step : steps_) {
    if (step.op <= Op::kColumn) {
      stack.push_back(step.op == Op::kConstant ? step.constant : columns[step.column]);
    } else if (step.op < Op::kOr) {
      stack.back() = ApplyUnary(step.op, stack.back(), slice);
    } else {
      const Value right = std::move(stack.back());
      stack.pop_back();
      stack.back() = ApplyBinary(step.op, stack.back(), right, slice);
    }
    bytes += stack.back().bytes();
    if (!slice.HasRoomFor(bytes) || !slice.Allows(static_cast<Work>(bytes))) return {};
  }
  slice.work += static_cast<Work>(bytes);
  return std::move(stack.back());
}

bool IsTrue(const Value& value) {
  if (value.kind == Value::Kind::kNumber) return value.number != 0;
  return !value.text.empty() || !value.list.empty();
}

}  // namespace kvorum::store::search
