// SPDX-License-Identifier: Apache-2.0
#include "resp/peek.h"

#include "resp/length_line.h"

namespace kvorum::resp {
namespace {

// Skipping more arguments costs more than the guess is worth.
constexpr size_t kMostArguments = 8;

}  // namespace

size_t PeekArguments(std::string_view buffer, std::span<std::string_view> arguments) {
  size_t found = 0;
  size_t count = 0;
  while (found < arguments.size() && TakeLengthLine(buffer, '*', count)) {
    if (count < 2 || count > kMostArguments) break;
    std::string_view first;
    for (size_t i = 0; i < count; ++i) {
      size_t bytes = 0;
      if (!TakeLengthLine(buffer, '$', bytes) || buffer.size() < bytes + 2) return found;
      if (i == 1) first = buffer.substr(0, bytes);
      buffer.remove_prefix(bytes + 2);
    }
    arguments[found++] = first;
  }
  return found;
}

}  // namespace kvorum::resp
