// SPDX-License-Identifier: Apache-2.0
#include "store/json/node.h"

#include <algorithm>
#include <cmath>

#include "base/check.h"
#include "store/json/document.h"
#include "store/json/printer.h"

namespace kvorum::store::json {
namespace {

template <class Number>
int OrderOf(Number a, Number b) {
  return a < b ? -1 : a > b ? 1 : 0;
}

// `whole` is an integer.
int CompareWithDouble(Node whole, double other) {
  if (whole.AsDouble() != other) return OrderOf(whole.AsDouble(), other);
  // The conversion may have rounded.
  if (whole.tag() == Tag::kInteger)
    return other >= 0x1p63 ? -1 : OrderOf(whole.integer(), static_cast<int64_t>(other));
  return other >= 0x1p64 ? -1 : OrderOf(whole.large_integer(), static_cast<uint64_t>(other));
}

// Returns the depth.
size_t AddExtent(Node node, Extent& extent) {
  ++extent.values;
  if (!node.is_container()) {
    extent.text_bytes += ScalarBytes(node);
    return 0;
  }
  const bool has_names = node.kind() == Kind::kObject;
  size_t depth = 0;
  size_t count = 0;
  Child child;
  for (Children children(node); children.Next(child); ++count) {
    if (has_names) extent.text_bytes += QuotedBytes(child.name) + 1;
    depth = std::max(depth, AddExtent(child.node, extent));
  }
  extent.text_bytes += std::max<size_t>(count, 1) + 1;
  return depth + 1;
}

}  // namespace

Kind Node::kind() const {
  constexpr Kind kKinds[] = {Kind::kNull,   Kind::kBoolean, Kind::kBoolean,
                             Kind::kNumber, Kind::kNumber,  Kind::kNumber,
                             Kind::kString, Kind::kArray,   Kind::kObject};
  if (!is_spread()) return kKinds[static_cast<size_t>(tag())];
  return IsObjectNumber(container()) ? Kind::kObject : Kind::kArray;
}

std::string_view Node::TypeName() const {
  constexpr std::string_view kNames[] = {"null", "boolean", "number", "string", "array", "object"};
  const bool is_integer = tag() == Tag::kInteger || tag() == Tag::kUnsigned;
  return is_integer ? "integer" : kNames[static_cast<size_t>(kind())];
}

double Node::AsDouble() const {
  if (tag() == Tag::kDouble) return FixedAt<double>(value_ + 1);
  return tag() == Tag::kInteger ? static_cast<double>(integer())
                                : static_cast<double>(large_integer());
}

size_t Node::size() const {
  return is_spread() ? document_->SizeOf(container()) : FixedAt<uint32_t>(value_ + kCountAt);
}

std::optional<Child> Node::Member(std::string_view name) const {
  if (is_spread()) {
    const std::optional<uint64_t> place = document_->PlaceOf(container(), name);
    return place ? std::optional(ChildAt(*place)) : std::nullopt;
  }
  const char* at = value_ + kContainerHeaderBytes;
  for (uint64_t place = 0, count = size(); place < count; ++place, at = EndOf(at)) {
    const std::string_view own = TakeString(at);
    if (SameName(own, name)) return Child{place, own, Node(at)};
  }
  return std::nullopt;
}

Child Node::ChildAt(uint64_t place) const {
  Child child;
  const bool exists = Children(*this, place).Next(child);
  KV_CHECK(exists);
  return child;
}

Children::Children(Node parent, uint64_t first)
    : document_(parent.document()), index_(first), has_names_(parent.kind() == Kind::kObject) {
  if (parent.is_spread()) {
    container_ = parent.container();
    item_ = document_->Seek(container_, first);
    return;
  }
  const std::string_view bytes = parent.bytes();
  at_ = bytes.data() + kContainerHeaderBytes;
  end_ = bytes.data() + bytes.size();
  for (; first > 0 && at_ != end_; --first, at_ = EndOf(at_)) {
    if (has_names_) TakeString(at_);
  }
}

bool Children::Next(Child& child) {
  if (!item_) {
    if (at_ == end_) return false;
    child.place = index_++;
    child.name = has_names_ ? TakeString(at_) : std::string_view();
    child.node = Node(at_);
    at_ = EndOf(at_);
    return true;
  }
  if (item_->AtEnd()) return false;
  const Item item = Item::Of(**item_);
  if (item.container != container_) return false;
  child = {has_names_ ? item.serial : index_++, item.name, Node(item.value, document_)};
  item_->Next();
  return true;
}

int CompareNumbers(Node a, Node b) {
  if (a.tag() == Tag::kDouble)
    return b.tag() == Tag::kDouble ? OrderOf(a.AsDouble(), b.AsDouble())
                                   : -CompareWithDouble(b, a.AsDouble());
  if (b.tag() == Tag::kDouble) return CompareWithDouble(a, b.AsDouble());
  if (a.tag() != b.tag()) return OrderOf(a.tag(), b.tag());
  return a.tag() == Tag::kInteger ? OrderOf(a.integer(), b.integer())
                                  : OrderOf(a.large_integer(), b.large_integer());
}

Extent ExtentOf(Node node) {
  Extent extent;
  extent.depth = AddExtent(node, extent);
  return extent;
}

}  // namespace kvorum::store::json
