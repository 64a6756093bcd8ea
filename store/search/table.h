// SPDX-License-Identifier: Apache-2.0
//
// The records of an aggregation.
#pragma once

#include <cstddef>
#include <deque>
#include <string>
#include <utility>
#include <vector>

#include "base/deduct.h"
#include "store/search/value.h"

namespace kvorum::store::search {

struct Tuple {
  std::vector<Value> values;                                // by column
  std::vector<std::pair<std::string, std::string>> others;  // from LOAD *

  [[nodiscard]] size_t bytes() const {
    size_t sum = sizeof(Tuple);
    for (const Value& value : values) sum += value.bytes();
    for (const auto& other : others)
      sum += sizeof(other) + other.first.size() + other.second.size();
    return sum;
  }
};

class Tuples {
 public:
  void Push(Tuple tuple) {
    bytes_ += tuple.bytes();
    all_.push_back(std::move(tuple));
  }
  Tuple Pop() {
    Tuple first = std::move(all_.front());
    all_.pop_front();
    Deduct(bytes_, first.bytes());
    return first;
  }
  [[nodiscard]] const std::deque<Tuple>& all() const { return all_; }
  [[nodiscard]] bool empty() const { return all_.empty(); }
  [[nodiscard]] size_t bytes() const { return bytes_; }

 private:
  std::deque<Tuple> all_;
  size_t bytes_ = 0;
};

}  // namespace kvorum::store::search
