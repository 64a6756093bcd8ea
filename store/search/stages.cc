// SPDX-License-Identifier: Apache-2.0
#include "store/search/stages.h"

#include <algorithm>
#include <map>
#include <set>
#include <utility>

#include "base/deduct.h"

namespace kvorum::store::search {
namespace {

constexpr size_t kNodeBytes = 48;  // of a tree

class ApplyStage final : public Stage {
 public:
  ApplyStage(Expression expression, std::optional<size_t> column)
      : expression_(std::move(expression)), column_(column) {}

  bool Take(Tuple& tuple, Slice& slice) override {
    Value value = expression_.Evaluate(tuple.values, slice);
    if (!column_) return IsTrue(value);
    tuple.values[*column_] = std::move(value);
    return true;
  }

 private:
  Expression expression_;
  std::optional<size_t> column_;  // nothing: it is a filter
};

class LimitStage final : public Stage {
 public:
  LimitStage(size_t offset, size_t count) : offset_(offset), count_(count) {}

  bool Take(Tuple& /*tuple*/, Slice& /*slice*/) override {
    const size_t number = seen_++;
    return number >= offset_ && number - offset_ < count_;
  }
  [[nodiscard]] bool pages() const override { return true; }

 private:
  size_t offset_;
  size_t count_;
  size_t seen_ = 0;
};

class SortStage final : public Stage {
 public:
  SortStage(std::vector<SortKey> keys, size_t most)
      : most_(most), sorted_(Earlier{std::move(keys)}) {}

  bool Take(Tuple& tuple, Slice& slice) override {
    slice.work += 2 * kLookupWork;
    bytes_ += kNodeBytes + tuple.bytes();
    sorted_.insert(std::move(tuple));
    if (most_ != 0 && sorted_.size() > most_) Extract(std::prev(sorted_.end()));
    return false;
  }
  std::optional<Tuple> Flush() override {
    KV_CHECK(sorted_.empty() == (bytes_ == 0));
    return sorted_.empty() ? std::nullopt : std::optional(Extract(sorted_.begin()));
  }
  [[nodiscard]] size_t bytes() const override { return bytes_; }
  [[nodiscard]] bool pages() const override { return most_ != 0; }

 private:
  struct Earlier {
    std::vector<SortKey> keys;

    bool operator()(const Tuple& a, const Tuple& b) const {
      for (const SortKey& key : keys) {
        const int order = Compare(a.values[key.column], b.values[key.column], key.descends);
        if (order != 0) return order < 0;
      }
      return false;
    }
  };
  using Sorted = std::multiset<Tuple, Earlier>;

  Tuple Extract(Sorted::iterator place) {
    Deduct(bytes_, kNodeBytes + place->bytes());
    return std::move(sorted_.extract(place).value());
  }

  size_t most_;
  Sorted sorted_;
  size_t bytes_ = 0;
};

// One reducer's state in one group.
struct Reduction {
  size_t count = 0;
  double number = 0;
  Value first;
  Value first_by;
  std::set<Value, ValueLess> distinct;
  size_t bytes = sizeof(Reduction);

  void Add(const Reducer& reducer, const Tuple& tuple) {
    using Kind = Reducer::Kind;
    if (reducer.kind == Kind::kCount) {
      ++count;
      return;
    }
    const Value& value = tuple.values[reducer.column];
    if (reducer.kind == Kind::kFirstValue) return AddFirst(reducer, value, tuple);
    if (reducer.kind == Kind::kCountDistinct || reducer.kind == Kind::kToList) {
      // Lists are flattened, so that they never nest.
      const bool is_list = value.kind == Value::Kind::kList;
      for (const Value& one : is_list ? std::span(value.list) : std::span(&value, 1)) {
        if (one.exists() && distinct.insert(one).second) bytes += kNodeBytes + one.bytes();
      }
      return;
    }
    const std::optional<double> next = value.AsNumber();
    if (!next) return;
    if (reducer.kind == Kind::kMin || reducer.kind == Kind::kMax) {
      if (count == 0 || (*next < number) == (reducer.kind == Kind::kMin)) number = *next;
    } else {
      number += *next;
    }
    ++count;
  }

  void AddFirst(const Reducer& reducer, const Value& value, const Tuple& tuple) {
    const Value* const by = reducer.by ? &tuple.values[reducer.by->column] : nullptr;
    if (count++ > 0 && (by == nullptr || Compare(*by, first_by, reducer.by->descends) >= 0)) return;
    first = value;
    if (by != nullptr) first_by = *by;
    bytes = sizeof(Reduction) + first.bytes() + first_by.bytes();
  }

  Value Result(Reducer::Kind kind) {
    using Kind = Reducer::Kind;
    if (kind == Kind::kCount) return Value::Number(static_cast<double>(count));
    if (kind == Kind::kCountDistinct) return Value::Number(static_cast<double>(distinct.size()));
    if (kind == Kind::kFirstValue) return first.exists() ? std::move(first) : Value::Null();
    if (kind == Kind::kToList) {
      Value all{.kind = Value::Kind::kList};
      while (!distinct.empty())
        all.list.push_back(std::move(distinct.extract(distinct.begin()).value()));
      return all;
    }
    if (count == 0 && kind != Kind::kSum) return Value::Null();
    return Value::Number(kind == Kind::kAvg ? number / static_cast<double>(count) : number);
  }
};

class GroupStage final : public Stage {
 public:
  GroupStage(std::vector<size_t> keys, std::vector<Reducer> reducers)
      : keys_(std::move(keys)), reducers_(std::move(reducers)) {}

  bool Take(Tuple& tuple, Slice& slice) override {
    Value key{.kind = Value::Kind::kList};
    size_t key_bytes = 0;
    for (const size_t column : keys_) {
      key.list.push_back(tuple.values[column].exists() ? tuple.values[column] : Value::Null());
      key_bytes += key.list.back().bytes();
      if (!slice.HasRoomFor(bytes_ + key_bytes)) return false;
    }
    const auto [group, is_new] = groups_.try_emplace(std::move(key), reducers_.size());
    if (is_new) bytes_ += BytesOfGroup(*group);
    slice.work += kLookupWork + static_cast<Work>(key_bytes);
    for (size_t i = 0; i < reducers_.size() && slice.HasRoomFor(bytes_); ++i) {
      Reduction& reduction = group->second[i];
      const size_t before = reduction.bytes;
      reduction.Add(reducers_[i], tuple);
      bytes_ += reduction.bytes - before;
      slice.work += reduction.distinct.empty() ? kMissWork : kLookupWork;
    }
    return false;
  }
  std::optional<Tuple> Flush() override {
    KV_CHECK(groups_.empty() == (bytes_ == 0));
    if (groups_.empty()) return std::nullopt;
    Deduct(bytes_, BytesOfGroup(*groups_.begin()));
    auto group = groups_.extract(groups_.begin());
    Tuple tuple{std::move(group.key().list), {}};
    for (size_t i = 0; i < reducers_.size(); ++i)
      tuple.values.push_back(group.mapped()[i].Result(reducers_[i].kind));
    return tuple;
  }
  [[nodiscard]] size_t bytes() const override { return bytes_; }

 private:
  using Groups = std::map<Value, std::vector<Reduction>, ValueLess>;

  static size_t BytesOfGroup(const Groups::value_type& group) {
    size_t bytes = kNodeBytes + group.first.bytes();
    for (const Reduction& reduction : group.second) bytes += reduction.bytes;
    return bytes;
  }

  std::vector<size_t> keys_;
  std::vector<Reducer> reducers_;
  Groups groups_;
  size_t bytes_ = 0;
};

}  // namespace

std::unique_ptr<Stage> MakeApply(Expression expression, size_t column) {
  return std::make_unique<ApplyStage>(std::move(expression), column);
}

std::unique_ptr<Stage> MakeFilter(Expression expression) {
  return std::make_unique<ApplyStage>(std::move(expression), std::nullopt);
}

std::unique_ptr<Stage> MakeLimit(size_t offset, size_t count) {
  return std::make_unique<LimitStage>(offset, count);
}

std::unique_ptr<Stage> MakeSort(std::vector<SortKey> keys, size_t most) {
  return std::make_unique<SortStage>(std::move(keys), most);
}

std::unique_ptr<Stage> MakeGroup(std::vector<size_t> keys, std::vector<Reducer> reducers) {
  return std::make_unique<GroupStage>(std::move(keys), std::move(reducers));
}

}  // namespace kvorum::store::search
