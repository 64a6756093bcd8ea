// SPDX-License-Identifier: Apache-2.0
//
// Commands in RESP whose word `#` becomes another key each time, and whose word `?` becomes a
// random number from 1,000,000 to 1,999,999.
#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <sstream>
#include <string>
#include <vector>

#include "base/rng.h"

namespace kvorum::load {

class Template {
 public:
  // With a stride of 0 the keys are random, and `first` is the seed.
  struct Order {
    uint64_t keys = 0;
    uint64_t first = 0;
    uint64_t stride = 0;
  };

  // `lines` has inline commands without quotes.
  Template(const std::string& lines, Order order) : order_(order), rng_(order.first) {
    std::istringstream all(lines);
    for (std::string line; std::getline(all, line); ++commands_) {
      std::istringstream words(line);
      std::vector<std::string> argv;
      for (std::string word; words >> word;) argv.push_back(word);
      bytes_ += "*" + std::to_string(argv.size()) + "\r\n";
      for (const std::string& word : argv) {
        const std::string text = word == "#" ? "key:000000000000" : word == "?" ? "1000000" : word;
        bytes_ += "$" + std::to_string(text.size()) + "\r\n" + text;
        if (text != word) (word == "#" ? key_ends_ : number_ends_).push_back(bytes_.size());
        bytes_ += "\r\n";
      }
    }
  }

  [[nodiscard]] uint64_t commands() const { return commands_; }
  const std::string& Next() {
    const uint64_t keys = std::max<uint64_t>(order_.keys, 1);
    for (const size_t end : key_ends_)
      Put(end, 12, order_.stride == 0 ? rng_.Below(keys) : order_.first++ * order_.stride % keys);
    for (const size_t end : number_ends_) Put(end, 6, rng_.Next());
    return bytes_;
  }

 private:
  void Put(size_t end, size_t digits, uint64_t number) {
    for (size_t i = 1; i <= digits; ++i, number /= 10)
      bytes_[end - i] = static_cast<char>('0' + number % 10);
  }

  Order order_;
  Rng rng_;
  std::string bytes_;
  uint64_t commands_ = 0;
  std::vector<size_t> key_ends_;
  std::vector<size_t> number_ends_;
};

}  // namespace kvorum::load
