// SPDX-License-Identifier: Apache-2.0
//
// A session's requests that are parsed but not admitted. They are decided before its unparsed
// input, in the order of their sequences.
#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <utility>

#include "server/node/session/request.h"

namespace kvorum::server {

class Backlog {
 public:
  [[nodiscard]] bool empty() const { return requests_.empty(); }
  [[nodiscard]] size_t size() const { return requests_.size(); }
  [[nodiscard]] size_t bytes() const { return bytes_; }
  [[nodiscard]] const OwnedRequest& front() const { return requests_.front(); }
  [[nodiscard]] bool Contains(uint64_t sequence) const {
    return std::ranges::binary_search(requests_, sequence, {}, &OwnedRequest::sequence);
  }

  void Insert(OwnedRequest request) {
    bytes_ += request.bytes();
    const auto at =
        std::ranges::upper_bound(requests_, request.sequence, {}, &OwnedRequest::sequence);
    requests_.insert(at, std::move(request));
  }
  OwnedRequest TakeFirst() {
    OwnedRequest first = std::move(requests_.front());
    requests_.pop_front();
    bytes_ -= first.bytes();
    return first;
  }
  void Clear() { *this = {}; }

 private:
  std::deque<OwnedRequest> requests_;
  size_t bytes_ = 0;
};

}  // namespace kvorum::server
