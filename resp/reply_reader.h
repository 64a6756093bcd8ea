// SPDX-License-Identifier: Apache-2.0
//
// Reads replies in RESP2 and RESP3: those of other nodes, other shards and Redis servers. Any bytes
// are safe to pass. Nothing recurses, and no announced length is allocated.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

namespace kvorum::resp {

// Finds the end of one reply in a growing buffer, without scanning an element twice.
class ReplyScanner {
 public:
  enum class State : uint8_t { kComplete, kIncomplete, kInvalid };

  // `bytes` begins with the bytes of the previous call. An unfinished reply is invalid once it
  // exceeds kMaxReplyBytes, or its last line exceeds kMaxInlineBytes.
  State Scan(std::string_view bytes);
  // Valid after kComplete.
  [[nodiscard]] size_t length() const { return end_; }

 private:
  size_t end_ = 0;
  uint64_t missing_ = 1;  // elements whose first line has not been read
};

// The length of the first reply, with its elements. All of `bytes` if that reply is not complete.
[[nodiscard]] size_t ReplyLength(std::string_view bytes);

// One reply, in bytes that outlive the view. A missing or malformed reply reads as empty.
class ReplyView {
 public:
  ReplyView() = default;
  explicit ReplyView(std::string_view bytes) : bytes_(bytes) {}

  [[nodiscard]] std::string_view bytes() const { return bytes_; }
  [[nodiscard]] bool IsError() const { return bytes_.starts_with('-'); }
  // The content of a string, error or number. Empty for null and for an aggregate.
  [[nodiscard]] std::string_view Text() const;
  // The number in the first line: an integer, or the size of a bulk string or aggregate. Else 0.
  [[nodiscard]] int64_t Number() const;
  // The bytes after the first line.
  [[nodiscard]] std::string_view Body() const;
  // The direct elements of an aggregate. In a map, names and values alternate.
  [[nodiscard]] std::vector<ReplyView> Elements() const;
  // The text of a value in a map, or in an array of names and values. Empty: missing or null.
  [[nodiscard]] std::string_view Field(std::string_view name) const;

 private:
  std::string_view bytes_;
};

// The texts of all values in these replies, at any depth and in order. Null is "".
[[nodiscard]] std::vector<std::string> ValuesIn(std::string_view replies);

}  // namespace kvorum::resp
