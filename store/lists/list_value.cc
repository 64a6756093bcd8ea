// SPDX-License-Identifier: Apache-2.0
#include "store/lists/list_value.h"

#include "base/check.h"
#include "store/rdb/listpack.h"
#include "store/tree/shapes.h"

namespace kvorum::store {

namespace {

constexpr PackedTree::Key kInOrder = PackedTree::kSequence;
constexpr size_t kAroundEntries = kListpackHeaderBytes + kListpackEndBytes;
// Appending one element costs about as much as removing so many together.
constexpr size_t kRemovedPerAppend = 8;

}  // namespace

std::string_view ListValue::Last(ListEnd end) const {
  KV_CHECK(!empty());
  return *At(end == ListEnd::kLeft ? 0 : size() - 1);
}

// Redis counts the text here, not the bytes that it will take.
void ListValue::MayGrow(size_t bytes) {
  if (kAroundEntries + entry_bytes_ + bytes > kListMaxListpackBytes) quicklist_ = 1;
}

void ListValue::MayShrink() {
  if (kAroundEntries + entry_bytes_ <= kListMaxListpackBytes / 2) quicklist_ = 0;
}

void ListValue::Append(std::string_view element) {
  CountEntries(ListpackEntryBytes(element));
  elements_.Append(heap(), kInOrder, element);
}

void ListValue::Push(ListEnd end, std::span<const std::string_view> elements) {
  size_t bytes = 0;
  for (const std::string_view element : elements) bytes += element.size();
  MayGrow(bytes);
  for (const std::string_view element : elements) {
    if (end == ListEnd::kRight) {
      Append(element);
    } else {
      CountEntries(ListpackEntryBytes(element));
      elements_.Insert(heap(), kInOrder, Begin(), element);
    }
  }
}

void ListValue::Insert(size_t rank, std::string_view element) {
  MayGrow(element.size());
  CountEntries(ListpackEntryBytes(element));
  elements_.Insert(heap(), kInOrder, At(rank), element);
}

void ListValue::Replace(const Cursor& at, std::string_view element) {
  MayGrow(element.size());
  CountEntries(ListpackEntryBytes(element) - ListpackEntryBytes(*at));
  elements_.Replace(heap(), kInOrder, at, element);
  MayShrink();
}

void ListValue::Erase(const Cursor& at) {
  CountEntries(0 - ListpackEntryBytes(*at));
  elements_.Erase(heap(), kInOrder, at);
  MayShrink();
}

// Keep copies a small part and frees the rest later. A large copy could exhaust the memory.
bool ListValue::IsSmallPart(size_t first, size_t count) const {
  size_t bytes = 0;
  for (Cursor at = At(first); count > 0; --count, at.Next()) bytes += (*at).size();
  return bytes * kRemovedPerAppend <= DataBytes();
}

void ListValue::Keep(size_t first, size_t count) {
  const size_t before = size();
  if (count == before) return;
  if (count * kRemovedPerAppend < before - count && IsSmallPart(first, count)) {
    PackedTree all = elements_;
    elements_ = {};
    entry_bytes_ = 0;
    for (auto at = all.At(first); count > 0; --count, at.Next()) Append(*at);
    all.Free(heap());
  } else {
    EraseRange(first + count, before - first - count);
    EraseRange(0, first);
  }
  MayShrink();
}

void ListValue::EraseRange(size_t first, size_t count) {
  Cursor at = At(first);
  for (size_t i = 0; i < count; ++i, at.Next()) CountEntries(0 - ListpackEntryBytes(*at));
  elements_.EraseRange(heap(), kInOrder, first, count);
}

void ListValue::ShareTo(ListValue& copy) {
  copy.elements_ = elements_.Share(heap());
  copy.entry_bytes_ = entry_bytes_;
  copy.quicklist_ = quicklist_;
}

// The first part begins with the encoding.
uint64_t ListValue::Save(uint64_t from, size_t budget, std::string& out) const {
  if (from == 0) PutU8(out, quicklist_);
  return SaveTree(elements_, from, budget, out);
}

bool ListValue::Load(std::string_view part) {
  if (loading_ == 0) {
    if (part.empty() || static_cast<uint8_t>(part[0]) > 1) return false;
    loading_ = 1;
    quicklist_ = static_cast<uint8_t>(part[0]) & 1;
    part.remove_prefix(1);
  }
  return ForEachSaved(part, [this](std::string_view element) {
    Append(element);
    return true;
  });
}

}  // namespace kvorum::store
