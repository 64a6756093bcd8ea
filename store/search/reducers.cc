// SPDX-License-Identifier: Apache-2.0
#include "store/search/reducers.h"

#include <algorithm>
#include <cmath>
#include <set>
#include <utility>
#include <vector>

#include "base/rng.h"
#include "resp/format.h"

namespace kvorum::store::search {
namespace {

using Columns = std::span<const Value>;

class Counting final : public Reduction {
  void Add(const Reducer& /*reducer*/, Columns /*columns*/, Slice& /*slice*/) override { ++count_; }
  Value Result(const Reducer& /*reducer*/) override { return Value::Number(count_); }

  double count_ = 0;
};

// A reduction that ignores the values that are no numbers.
class OfNumbers : public Reduction {
 protected:
  virtual void AddNumber(double number) = 0;

  double count_ = 0;  // with the one that is being added

 private:
  void Add(const Reducer& reducer, Columns columns, Slice& /*slice*/) final {
    const std::optional<double> number = columns[reducer.column].AsNumber();
    if (!number) return;
    ++count_;
    AddNumber(*number);
  }
};

template <bool kIsMean>
class Summing final : public OfNumbers {
  void AddNumber(double number) override { sum_ += number; }
  Value Result(const Reducer& /*reducer*/) override {
    if (!kIsMean) return Value::Number(sum_);
    return count_ == 0 ? Value::Null() : Value::Number(sum_ / count_);
  }

  double sum_ = 0;
};

// Of a sample, by Welford's method.
class Deviation final : public OfNumbers {
  void AddNumber(double number) override {
    const double before = number - mean_;
    mean_ += before / count_;
    squares_ += before * (number - mean_);
  }
  Value Result(const Reducer& /*reducer*/) override {
    if (count_ == 0) return Value::Null();
    return Value::Number(count_ == 1 ? 0 : std::sqrt(squares_ / (count_ - 1)));
  }

  double mean_ = 0;
  double squares_ = 0;
};

// Exact, by the nearest rank.
class Quantile final : public OfNumbers {
  void AddNumber(double number) override {
    bytes -= all_.capacity() * sizeof(double);
    all_.push_back(number);
    bytes += all_.capacity() * sizeof(double);
  }
  Value Result(const Reducer& reducer) override {
    if (all_.empty()) return Value::Null();
    constexpr double kRoundingError = 1e-7;  // 0.07 * 100 is a little more than 7
    const double rank = std::max(std::ceil(reducer.number * count_ - kRoundingError), 1.0);
    const auto wanted = all_.begin() + static_cast<ptrdiff_t>(rank) - 1;
    std::ranges::nth_element(all_, wanted);
    return Value::Number(*wanted);
  }

  std::vector<double> all_;
};

template <bool kIsGreatest>
class Extreme final : public Reduction {
  void Add(const Reducer& reducer, Columns columns, Slice& /*slice*/) override {
    Value next = columns[reducer.column].ToNumber();
    if (Compare(next, best_, kIsGreatest) < 0) best_ = std::move(next);
  }
  Value Result(const Reducer& /*reducer*/) override {
    return best_.exists() ? std::move(best_) : Value::Null();
  }

  Value best_;
};

class FirstValue final : public Reduction {
  void Add(const Reducer& reducer, Columns columns, Slice& /*slice*/) override {
    const Value* const by = reducer.by ? &columns[reducer.by->column] : nullptr;
    if (std::exchange(has_one_, true) &&
        (by == nullptr || Compare(*by, by_, reducer.by->descends) >= 0))
      return;
    first_ = columns[reducer.column];
    if (by != nullptr) by_ = *by;
    bytes = sizeof(*this) + first_.bytes() + by_.bytes();
  }
  Value Result(const Reducer& /*reducer*/) override {
    return first_.is_missing() ? Value::Null() : std::move(first_);
  }

  bool has_one_ = false;
  Value first_;
  Value by_;
};

// A count takes the elements of a list, and a list takes it whole.
template <bool kIsList>
class Distinct final : public Reduction {
  void Add(const Reducer& reducer, Columns columns, Slice& slice) override {
    const Value& value = columns[reducer.column];
    const bool opens = !kIsList && value.kind == Value::Kind::kList;
    for (const Value& one : opens ? std::span(value.list) : std::span(&value, 1)) {
      slice.work += kLookupWork;
      if (one.exists() && all_.insert(one).second) bytes += kNodeBytes + one.bytes();
    }
  }
  Value Result(const Reducer& /*reducer*/) override {
    if (!kIsList) return Value::Number(static_cast<double>(all_.size()));
    Value list{.kind = Value::Kind::kList};
    while (!all_.empty()) list.list.push_back(std::move(all_.extract(all_.begin()).value()));
    return list;
  }

  std::set<Value, WholeValueLess> all_;
};

// A reservoir: each value has the same chance to stay.
class Sample final : public Reduction {
  void Add(const Reducer& reducer, Columns columns, Slice& slice) override {
    const Value& value = columns[reducer.column];
    if (!value.exists()) return;
    if (!rng_) rng_.emplace(static_cast<uint64_t>(slice.began_at));
    ++seen_;
    std::vector<Value>& kept = kept_.list;
    if (static_cast<double>(kept.size()) < reducer.number) {
      bytes += kept.emplace_back(value).bytes();
    } else if (const uint64_t place = rng_->Below(seen_); place < kept.size()) {
      bytes += value.bytes() - std::exchange(kept[place], value).bytes();
    }
  }
  Value Result(const Reducer& /*reducer*/) override { return std::move(kept_); }

  Value kept_{.kind = Value::Kind::kList};
  uint64_t seen_ = 0;
  std::optional<Rng> rng_;
};

template <class Class>
std::unique_ptr<Reduction> MakeReduction() {
  std::unique_ptr<Reduction> reduction = std::make_unique<Class>();
  reduction->bytes = sizeof(Class) + 2 * sizeof(reduction);
  return reduction;
}

using Takes = ReducerType::Takes;
constexpr ReducerType kReducerTypes[] = {
    {"COUNT", Takes::kNothing, MakeReduction<Counting>},
    {"COUNT_DISTINCT", Takes::kProperty, MakeReduction<Distinct<false>>},
    {"COUNT_DISTINCTISH", Takes::kProperty, MakeReduction<Distinct<false>>},
    {"TOLIST", Takes::kProperty, MakeReduction<Distinct<true>>},
    {"SUM", Takes::kProperty, MakeReduction<Summing<false>>},
    {"AVG", Takes::kProperty, MakeReduction<Summing<true>>},
    {"MIN", Takes::kProperty, MakeReduction<Extreme<false>>},
    {"MAX", Takes::kProperty, MakeReduction<Extreme<true>>},
    {"STDDEV", Takes::kProperty, MakeReduction<Deviation>},
    {"QUANTILE", Takes::kShare, MakeReduction<Quantile>},
    {"FIRST_VALUE", Takes::kOrder, MakeReduction<FirstValue>},
    {"RANDOM_SAMPLE", Takes::kSize, MakeReduction<Sample>},
};

}  // namespace

const ReducerType* FindReducerType(std::string_view name) {
  const auto* const found = std::ranges::find_if(kReducerTypes, [name](const ReducerType& type) {
    return resp::EqualsIgnoreCase(type.name, name);
  });
  return found == std::end(kReducerTypes) ? nullptr : found;
}

}  // namespace kvorum::store::search
