// SPDX-License-Identifier: Apache-2.0
//
// Read access to a value, whether it is packed or spread. Search builds on this, path.h and
// printer.h.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string_view>

#include "store/json/packed.h"
#include "store/tree/packed_tree.h"

namespace kvorum::store::json {

class Document;
struct Child;

enum class Kind : uint8_t { kNull, kBoolean, kNumber, kString, kArray, kObject };

// The number of a spread object is odd, and that of a spread array is even.
constexpr bool IsObjectNumber(uint64_t container) { return container % 2 == 1; }

// Valid until its document changes.
class Node {
 public:
  Node() = default;
  // `document` may be null if the value is not spread.
  explicit Node(const char* value, const Document* document = nullptr)
      : value_(value), document_(document) {}

  [[nodiscard]] Tag tag() const { return TagAt(value_); }
  [[nodiscard]] Kind kind() const;
  [[nodiscard]] bool is_container() const { return tag() >= Tag::kArray; }
  [[nodiscard]] bool is_spread() const { return tag() == Tag::kSpread; }
  // The reply of JSON.TYPE.
  [[nodiscard]] std::string_view TypeName() const;
  [[nodiscard]] std::string_view bytes() const { return {value_, EndOf(value_)}; }
  [[nodiscard]] const Document* document() const { return document_; }

  // Each of these needs its tag.
  [[nodiscard]] int64_t integer() const {
    const uint64_t zigzag = container();
    return static_cast<int64_t>(zigzag >> 1 ^ (0 - (zigzag & 1)));
  }
  [[nodiscard]] uint64_t large_integer() const { return FixedAt<uint64_t>(value_ + 1); }
  [[nodiscard]] std::string_view text() const {
    const char* at = value_ + 1;
    return TakeString(at);
  }
  [[nodiscard]] uint64_t container() const {
    const char* at = value_ + 1;
    return TakeVarint(at);
  }
  // Of any number.
  [[nodiscard]] double AsDouble() const;

  // --- Arrays and objects. All are O(log n) in a document.
  [[nodiscard]] size_t size() const;
  [[nodiscard]] std::optional<Child> Member(std::string_view name) const;
  // There must be a child with this place.
  [[nodiscard]] Child ChildAt(uint64_t place) const;

 private:
  const char* value_ = nullptr;
  const Document* document_ = nullptr;
};

struct Child {
  // An array's index. In an object, it grows with the order of members. A change leaves the places
  // of earlier siblings as they are.
  uint64_t place = 0;
  std::string_view name;
  Node node;
};

// for (Children children(node); children.Next(child);)
class Children {
 public:
  // `first` is a place.
  explicit Children(Node parent, uint64_t first = 0);
  bool Next(Child& child);

 private:
  const Document* document_;
  uint64_t index_;
  // Of a packed parent.
  const char* at_ = nullptr;
  const char* end_ = nullptr;
  bool has_names_;
  // Of a spread one.
  uint64_t container_ = 0;
  std::optional<PackedTree::Cursor> item_;
};

// Exact, also between a large integer and a double. Negative: `a` is less.
[[nodiscard]] int CompareNumbers(Node a, Node b);

// The size that a value adds to its document.
struct Extent {
  uint64_t text_bytes = 0;
  uint64_t values = 0;
  size_t depth = 0;

  // The size that memory limits count. It is replicated behaviour.
  [[nodiscard]] uint64_t DataBytes() const { return text_bytes + 8 * values; }
};
[[nodiscard]] Extent ExtentOf(Node node);

}  // namespace kvorum::store::json
