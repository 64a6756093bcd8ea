// SPDX-License-Identifier: Apache-2.0
#include "store/json/document.h"

#include <new>
#include <tuple>
#include <utility>

#include "base/deduct.h"
#include "store/json/limits.h"
#include "store/json/printer.h"
#include "store/json/utf8.h"

namespace kvorum::store::json {

void Item::PutHead(std::string& out) const {
  PutVarint(out, container);
  if (!IsObjectNumber(container)) return;
  PutVarint(out, serial);
  PutString(out, name);
}

Node Document::At(Places places) const {
  Node node = root();
  for (const uint64_t place : places) node = node.ChildAt(place).node;
  return node;
}

PackedTree::Cursor Document::Seek(uint64_t container, uint64_t place) const {
  const bool is_object = IsObjectNumber(container);
  const PackedTree::Cursor found = items_.SeekInSequence([&](std::string_view element) {
    const char* at = element.data();
    const uint64_t own = TakeVarint(at);
    return own < container || (own == container && is_object && TakeVarint(at) < place);
  });
  return is_object || place == 0 ? found : items_.At(items_.RankOf(found) + place);
}

size_t Document::SizeOf(uint64_t container) const {
  return items_.RankOf(Seek(container + 1, 0)) - items_.RankOf(Seek(container, 0));
}

std::optional<uint64_t> Document::PlaceOf(uint64_t container, std::string_view name) const {
  return FindName(MemberKey(container, name));
}

std::string Document::MemberKey(uint64_t container, std::string_view name) {
  std::string key;
  PutVarint(key, container);
  return key += name;
}

// Container 0 has no names.
std::string Document::DepthKey(uint64_t container) {
  std::string key(1, '\0');
  PutVarint(key, container);
  return key;
}

std::string Document::NameElement(std::string_view key, uint64_t number) {
  std::string element;
  PutString(element, key);
  PutVarint(element, number);
  return element;
}

Document::SpreadState& Document::WritableSpread() {
  if (spread_ == nullptr) spread_ = new (heap().Allocate(sizeof(SpreadState))) SpreadState();
  return *spread_;
}

std::optional<uint64_t> Document::FindName(std::string_view key) const {
  if (spread_ == nullptr) return std::nullopt;
  const PackedTree::Cursor found = spread_->names.Find(key);
  if (found.AtEnd()) return std::nullopt;
  const char* at = (*found).data();
  TakeString(at);
  return TakeVarint(at);
}

bool Document::AddName(std::string_view key, uint64_t number) {
  if (FindName(key)) return false;
  WritableSpread().names.Add(heap(), key, NameElement(key, number));
  return true;
}

// The first part begins with the count of numbers.
uint64_t Document::Save(uint64_t from, size_t budget, std::string& out) const {
  if (from == 0) PutVarint(out, containers());
  return SaveTree(items_, from, budget, out);
}

bool Document::Load(std::string_view part) {
  std::optional<Item> last;
  if (empty()) {
    Reader in(part);
    const uint64_t numbers = in.Varint();
    if (!in.ok() || numbers > UINT64_MAX / 8) return false;
    if (numbers != containers()) WritableSpread().containers = numbers;
    part = in.Take(in.remaining());
  } else {
    PackedTree::Cursor end = items_.At(SIZE_MAX);
    end.Previous();
    last = Item::Of(*end);
  }
  return ForEachSaved(part, [&](std::string_view element) { return LoadItem(element, last); });
}

// Of `last`, only the container and the serial are read.
bool Document::LoadItem(std::string_view element, std::optional<Item>& last) {
  Reader in(element);
  Item item{.container = in.Varint()};
  const bool is_member = IsObjectNumber(item.container);
  if (is_member) {
    item.serial = in.Varint();
    item.name = in.String();
  }
  const std::string_view value = in.Take(in.remaining());
  const bool has_sibling = last && last->container == item.container;
  const bool is_in_order = !last ? item.container == 0
                           : has_sibling
                               ? item.container != 0 && (!is_member || item.serial > last->serial)
                               : item.container > last->container;
  const std::optional<uint64_t> depth = last ? FindName(DepthKey(item.container)) : 0;
  if (value.empty() || !is_in_order || !depth || item.serial > INT64_MAX) return false;
  if (is_member &&
      !(IsUtf8(item.name) && AddName(MemberKey(item.container, item.name), item.serial)))
    return false;
  Extent extent{.text_bytes = 2, .values = 1};
  if (TagAt(value.data()) == Tag::kSpread) {
    Reader reference(value.substr(1));
    const uint64_t number = reference.Varint();
    if (!reference.Done() || number / 2 <= item.container / 2 || number / 2 > containers() ||
        *depth == kMaxDepth || !AddName(DepthKey(number), *depth + 1))
      return false;
  } else {
    if (IsPackedContainer(value.data()) && value.size() > kMaxPackedBytes) return false;
    if (!IsValid(value, kMaxDepth - *depth)) return false;
    extent = ExtentOf(Node(value.data()));
  }
  extent.text_bytes += (is_member ? QuotedBytes(item.name) + 1 : 0) + (has_sibling ? 1 : 0);
  if (text_bytes_ + extent.text_bytes > kMaxTextBytes) return false;
  Count(extent, 1);
  items_.Append(heap(), PackedTree::kSequence, element);
  last = item;
  return true;
}

void Document::Count(const Extent& extent, int sign) {
  if (sign < 0) {
    Deduct(text_bytes_, extent.text_bytes);
    return Deduct(values_, extent.values);
  }
  KV_CHECK(extent.text_bytes <= UINT32_MAX - text_bytes_ && extent.values <= extent.text_bytes);
  text_bytes_ += static_cast<uint32_t>(extent.text_bytes);
  values_ += static_cast<uint32_t>(extent.values);
}

void Document::ShareTo(Document& copy) {
  copy.FreeTrees();
  copy.items_ = items_.Share(heap());
  if (spread_ != nullptr)
    copy.WritableSpread() = {spread_->names.Share(heap()), spread_->containers};
  copy.text_bytes_ = text_bytes_;
  copy.values_ = values_;
}

void Document::FreeTrees() {
  items_.Free(heap());
  if (spread_ == nullptr) return;
  spread_->names.Free(heap());
  heap().Free(std::exchange(spread_, nullptr), sizeof(SpreadState));
}

}  // namespace kvorum::store::json
