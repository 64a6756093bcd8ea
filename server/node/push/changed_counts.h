// SPDX-License-Identifier: Apache-2.0
//
// The names whose subscriber count differs from the one that was last passed on.
#pragma once

#include <string>
#include <utility>
#include <vector>

#include "absl/container/btree_map.h"
#include "store/keyspace/subscriber_counts.h"

namespace kvorum::server {

class ChangedCounts {
 public:
  static constexpr size_t kListBytes = size_t{64} << 10;

  void Add(store::Subject subject, std::string_view name, int64_t change) {
    const auto it = changes_.try_emplace({subject, std::string(name)}, 0).first;
    it->second += change;
    if (it->second == 0) changes_.erase(it);
  }
  [[nodiscard]] bool empty() const { return changes_.empty(); }

  // Passes the present counts on, in lists of about kListBytes. A list that `take` refuses stays
  // here, and so does the rest.
  void Drain(const store::SubscriberView& view, absl::FunctionRef<bool(const std::string&)> take) {
    while (!empty()) {
      std::string list;
      auto end = changes_.begin();
      for (; end != changes_.end() && list.size() < kListBytes; ++end) {
        const auto& [subject, name] = end->first;
        store::PutCount(list, subject, name, view.Subscribers(subject, name));
      }
      if (!take(list)) return;
      changes_.erase(changes_.begin(), end);
    }
  }

 private:
  absl::btree_map<std::pair<store::Subject, std::string>, int64_t> changes_;
};

}  // namespace kvorum::server
