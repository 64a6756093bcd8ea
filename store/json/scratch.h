// SPDX-License-Identifier: Apache-2.0
//
// The temporary memory that a command may use to parse values and to store them. Two bytes of text
// can need more than a hundred. These prices are replicated behaviour, and so depend on no
// allocator.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>

#include "store/json/document.h"

namespace kvorum::store::json {

class Scratch {
 public:
  explicit Scratch(uint64_t bytes = UINT64_MAX) : left_(bytes) {}

  [[nodiscard]] uint64_t most_packed_bytes() const { return left_ / kCopies; }
  // Each of these fails for good.
  // Whether EndObject may look for repeated names among so many members.
  [[nodiscard]] bool AllowsObject(size_t packed_bytes, size_t members) {
    return Allows(packed_bytes * kCopies + members * kMemberBytes);
  }
  [[nodiscard]] bool AllowsPacked(size_t packed_bytes) { return Allows(packed_bytes * kCopies); }
  // Counts the value that begins at `begin` and ends the packed values.
  [[nodiscard]] bool TakeValue(const std::string& packed, size_t begin) {
    const uint64_t spread = Document::BytesToSpread(Node(packed.data() + begin));
    if (!Allows(packed.size() * kCopies + spread)) return false;
    left_ -= spread;
    return true;
  }
  [[nodiscard]] bool has_failed() const { return has_failed_; }

 private:
  // A change within a document copies the packed value up to twice.
  static constexpr uint64_t kCopies = 3;
  static constexpr uint64_t kMemberBytes = 32;

  bool Allows(uint64_t bytes) {
    has_failed_ |= bytes > left_;
    return !has_failed_;
  }

  uint64_t left_;
  bool has_failed_ = false;
};

}  // namespace kvorum::store::json
