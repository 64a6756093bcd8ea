// SPDX-License-Identifier: Apache-2.0
//
// A copy of a short request's arguments that needs no allocation.
#pragma once

#include <algorithm>
#include <array>
#include <cstddef>
#include <cstdint>
#include <string_view>

#include "server/node/session/request.h"

namespace kvorum::server {

class ShortArguments {
 public:
  // False: they do not fit, and nothing is kept.
  [[nodiscard]] bool Keep(store::Argv argv) {
    size_t end = 0;
    for (const std::string_view argument : argv) {
      if (argument.size() >= bytes_.size() - end) return false;
      bytes_[end++] = static_cast<char>(argument.size());
      std::ranges::copy(argument, bytes_.data() + end);
      end += argument.size();
    }
    size_ = static_cast<uint8_t>(end);
    return true;
  }

  [[nodiscard]] bool empty() const { return size_ == 0; }
  // The views end when this object moves.
  [[nodiscard]] BorrowedArgv View() const {
    BorrowedArgv argv;
    for (size_t at = 0; at < size_; at += 1 + argv.back().size())
      argv.emplace_back(bytes_.data() + at + 1, static_cast<uint8_t>(bytes_[at]));
    return argv;
  }

 private:
  uint8_t size_ = 0;
  std::array<char, 79> bytes_{};  // for each argument: its length in one byte, and its text
};

}  // namespace kvorum::server
