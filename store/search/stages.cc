// SPDX-License-Identifier: Apache-2.0
#include "store/search/stages.h"

#include <algorithm>
#include <map>
#include <set>
#include <utility>

#include "base/deduct.h"
#include "store/search/scorer.h"

namespace kvorum::store::search {
namespace {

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

class NormalizeStage final : public Stage {
 public:
  explicit NormalizeStage(std::vector<size_t> columns) : columns_(std::move(columns)) {}

  bool Take(Tuple& tuple, Slice& /*slice*/) override {
    best_ = std::max(best_, tuple.values[columns_.front()].number);
    held_.Push(std::move(tuple));
    return false;
  }
  std::optional<Tuple> Flush() override {
    if (held_.empty()) return std::nullopt;
    Tuple tuple = held_.Pop();
    for (const size_t column : columns_)
      tuple.values[column] = Value::Number(Normalized(tuple.values[column].number, best_));
    return tuple;
  }
  [[nodiscard]] size_t bytes() const override { return held_.bytes(); }

 private:
  std::vector<size_t> columns_;
  double best_ = 0;
  Tuples held_;
};

class GroupStage final : public Stage {
 public:
  GroupStage(std::vector<size_t> keys, std::vector<Reducer> reducers)
      : keys_(std::move(keys)), reducers_(std::move(reducers)) {}

  // The first key's elements change fastest.
  bool Take(Tuple& tuple, Slice& slice) override {
    const Work began_at = slice.work;
    const size_t all = CombinationsOf(tuple);
    for (size_t combination = 0; combination < all && slice.Allows(slice.work - began_at);
         ++combination) {
      Key key;
      size_t key_bytes = 0;
      size_t rest = combination;
      for (const size_t column : keys_) {
        const Value& value = tuple.values[column];
        const size_t elements = value.list.size();
        const Value& one = elements == 0 ? value : value.list[rest % elements];
        const bool is_null =
            one.is_missing() || (value.kind == Value::Kind::kList && elements == 0);
        rest /= std::max<size_t>(elements, 1);
        key_bytes += key.emplace_back(is_null ? Value::Null() : one).bytes();
        if (!slice.HasRoomFor(bytes_ + key_bytes)) return false;
      }
      Add(std::move(key), tuple, slice);
    }
    return false;
  }
  std::optional<Tuple> Flush() override {
    KV_CHECK(groups_.empty() == (bytes_ == 0));
    if (groups_.empty()) return std::nullopt;
    Deduct(bytes_, BytesOfGroup(*groups_.begin()));
    auto group = groups_.extract(groups_.begin());
    Tuple tuple{std::move(group.key()), {}};
    for (size_t i = 0; i < reducers_.size(); ++i)
      tuple.values.push_back(group.mapped()[i]->Result(reducers_[i]));
    return tuple;
  }
  [[nodiscard]] size_t bytes() const override { return bytes_; }

 private:
  using Key = std::vector<Value>;
  struct KeyLess {
    bool operator()(const Key& a, const Key& b) const {
      return std::ranges::lexicographical_compare(a, b, WholeValueLess());
    }
  };
  using Groups = std::map<Key, std::vector<std::unique_ptr<Reduction>>, KeyLess>;

  static size_t BytesOfKey(const Key& key) {
    size_t bytes = kNodeBytes + sizeof(Groups::value_type);
    for (const Value& value : key) bytes += value.bytes();
    return bytes;
  }
  static size_t BytesOfGroup(const Groups::value_type& group) {
    size_t bytes = BytesOfKey(group.first);
    for (const auto& reduction : group.second) bytes += reduction->bytes;
    return bytes;
  }

  [[nodiscard]] size_t CombinationsOf(const Tuple& tuple) const {
    size_t count = 1;
    for (const size_t column : keys_)
      count = std::min<size_t>(count * std::max<size_t>(tuple.values[column].list.size(), 1),
                               UINT32_MAX);
    return count;
  }

  void Add(Key key, const Tuple& tuple, Slice& slice) {
    slice.work += kLookupWork + static_cast<Work>(BytesOfKey(key));
    const auto [group, is_new] = groups_.try_emplace(std::move(key));
    if (is_new) {
      for (const Reducer& reducer : reducers_) group->second.push_back(reducer.type->make());
      bytes_ += BytesOfGroup(*group);
    }
    for (size_t i = 0; i < reducers_.size() && slice.HasRoomFor(bytes_); ++i) {
      Reduction& reduction = *group->second[i];
      const size_t before = reduction.bytes;
      reduction.Add(reducers_[i], tuple.values, slice);
      bytes_ += reduction.bytes - before;
      // A value may be copied, and compared several times.
      slice.work += kMissWork + static_cast<Work>(reducers_[i].BytesRead(tuple.values) / 4);
    }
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

std::unique_ptr<Stage> MakeNormalize(std::vector<size_t> columns) {
  return std::make_unique<NormalizeStage>(std::move(columns));
}

std::unique_ptr<Stage> MakeGroup(std::vector<size_t> keys, std::vector<Reducer> reducers) {
  return std::make_unique<GroupStage>(std::move(keys), std::move(reducers));
}

}  // namespace kvorum::store::search
