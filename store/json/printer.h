// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstddef>
#include <string>
#include <string_view>
#include <vector>

#include "store/json/node.h"

namespace kvorum::store::json {

// The options of JSON.GET.
struct Layout {
  std::string_view indent{};
  std::string_view newline{};
  std::string_view space{};

  [[nodiscard]] bool is_compact() const {
    return indent.empty() && newline.empty() && space.empty();
  }
  // Begins a line at this depth, but stops once `out` has more than `most_bytes`.
  void BreakLine(size_t depth, size_t most_bytes, std::string& out) const;
};

// Writes a value as text, and can pause. The value must not change meanwhile.
class Printer {
 public:
  // The value stands within `depth` containers that the caller prints.
  explicit Printer(Node value, Layout layout = {}, size_t depth = 0)
      : next_(value), layout_(layout), depth_(depth) {}

  // Appends until `out` has more than `most_bytes`, and may exceed that by one string, or by a
  // short value. False: the text is complete. With a layout, the text cannot be resumed after true.
  bool PrintUpTo(size_t most_bytes, std::string& out);

 private:
  struct Open {
    Children children;
    bool is_object;
    bool has_children = false;
  };

  std::optional<Node> next_;
  Layout layout_;
  size_t depth_;
  std::vector<Open> open_;
};

// The compact text.
[[nodiscard]] std::string TextOf(Node value);
void PrintQuoted(std::string_view text, std::string& out);

// The lengths of these texts.
[[nodiscard]] size_t QuotedBytes(std::string_view text);
[[nodiscard]] size_t ScalarBytes(Node scalar);

}  // namespace kvorum::store::json
