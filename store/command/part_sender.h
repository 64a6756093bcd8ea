// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <algorithm>
#include <cstddef>
#include <initializer_list>
#include <string_view>
#include <utility>
#include <vector>

#include "store/command/type_row.h"

namespace kvorum::store {

// For TypeRow::rebuild of a value whose elements one command adds, such as RPUSH.
class PartSender {
 public:
  PartSender(const Rebuild& rebuild, std::string_view command, size_t elements)
      : rebuild_(rebuild),
        command_(command),
        most_elements_(std::clamp(elements / kPartsPerKey, kUsualElements, kMostElements)) {}

  [[nodiscard]] bool ok() const { return status_.ok(); }
  void AddElement(std::initializer_list<std::string_view> words) {
    if (elements_ == most_elements_ || bytes_ >= kPartBytes) Flush();
    if (part_.empty()) part_.push_back({std::string(command_), rebuild_.key});
    part_.front().insert(part_.front().end(), words.begin(), words.end());
    for (const std::string_view word : words) bytes_ += word.size();
    ++elements_;
  }
  // It follows the newest element in the same part.
  void AddCommand(CommandWords command) { part_.push_back(std::move(command)); }
  Status Finish() {
    Flush();
    return status_;
  }

 private:
  static constexpr size_t kPartBytes = size_t{1} << 20;
  // An element takes several times its size while it is sent, so a part is a small share of the
  // key.
  static constexpr size_t kPartsPerKey = 100;
  static constexpr size_t kUsualElements = 2'000;
  static constexpr size_t kMostElements = 10'000;

  void Flush() {
    if (ok() && !part_.empty()) status_ = rebuild_.send(std::move(part_));
    part_.clear();
    elements_ = bytes_ = 0;
  }

  const Rebuild& rebuild_;
  std::string_view command_;
  size_t most_elements_;
  std::vector<CommandWords> part_;
  size_t elements_ = 0;
  size_t bytes_ = 0;
  Status status_;
};

}  // namespace kvorum::store
