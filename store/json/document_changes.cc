// SPDX-License-Identifier: Apache-2.0
#include <algorithm>
#include <tuple>
#include <utility>
#include <vector>

#include "base/check.h"
#include "store/json/document.h"
#include "store/json/limits.h"
#include "store/json/printer.h"
#include "store/tree/tree_builder.h"

namespace kvorum::store::json {

// Turns large packed containers into items. It goes level by level, so their numbers ascend, and
// all new items belong at the end of the tree.
class Document::Spreader {
 public:
  explicit Spreader(Document& document) : document_(document) {}

  // Appends the value to the head of its item, or a new number in its place. The value lies within
  // `depth` containers, and must stay valid until Finish.
  void PutValue(std::string_view value, size_t depth, std::string& element) {
    if (!IsLarge(value)) return (void)element.append(value);
    const uint64_t number =
        2 * ++document_.WritableSpread().containers + (TagAt(value.data()) == Tag::kObject ? 1 : 0);
    waiting_.push_back({value.data(), number, depth + 1});
    AddName(DepthKey(number), depth + 1);
    PutTag(element, Tag::kSpread);
    PutVarint(element, number);
  }

  static bool IsLarge(std::string_view value) {
    return value.size() > kMaxPackedBytes && IsPackedContainer(value.data());
  }

  void Finish() {
    if (waiting_.empty()) return;
    Drain([this](std::string_view element) {
      document_.items_.Append(document_.heap(), PackedTree::kSequence, element);
    });
  }

  // `add` gets each new item.
  template <class Add>
  void Drain(const Add& add) {
    std::string element;
    // NOLINTNEXTLINE(modernize-loop-convert): the loop appends.
    for (size_t next = 0; next < waiting_.size(); ++next) {
      const Waiting parent = waiting_[next];
      Child child;
      for (Children children{Node(parent.value)}; children.Next(child);) {
        element.clear();
        Item{parent.number, child.place, child.name}.PutHead(element);
        PutValue(child.node.bytes(), parent.depth, element);
        add(element);
        if (IsObjectNumber(parent.number))
          AddName(MemberKey(parent.number, child.name), child.place);
      }
    }
    BuildNames();
  }

 private:
  struct Waiting {
    const char* value;
    uint64_t number;
    size_t depth;
  };
  struct NewName {
    uint64_t hash;
    size_t at;  // in name_bytes_
  };

  void AddName(std::string_view key, uint64_t number) {
    if (!document_.spread_->names.empty()) {
      const bool is_new = document_.AddName(key, number);
      KV_CHECK(is_new);
      return;
    }
    new_names_.push_back({Names::HashOf(key), name_bytes_.size()});
    PutString(name_bytes_, key);
    PutVarint(name_bytes_, number);
  }

  // The first names of a document are sorted once, instead of being inserted one by one.
  void BuildNames() {
    if (new_names_.empty()) return;
    const auto key_of = [this](const NewName& name) {
      return KeyOfName(std::string_view(name_bytes_).substr(name.at));
    };
    std::ranges::sort(new_names_, [&](const NewName& a, const NewName& b) {
      return a.hash != b.hash ? a.hash < b.hash : key_of(a) < key_of(b);
    });
    PackedTree::Builder builder(document_.heap(), Names::KeyOf);
    for (const NewName& name : new_names_) {
      const char* const begin = name_bytes_.data() + name.at;
      const char* end = begin;
      TakeString(end);
      TakeVarint(end);
      builder.Add({begin, end});
    }
    document_.spread_->names = Names(builder.Finish(), /*hashed=*/true);
  }

  Document& document_;
  std::vector<Waiting> waiting_;
  std::vector<NewName> new_names_;
  std::string name_bytes_;
};

// The lists may double, and a name is stored twice: in its item, and in the tree of names.
uint64_t Document::BytesToSpread(Node value) {
  constexpr uint64_t kContainerBytes = 160;
  constexpr uint64_t kMemberBytes = 96;
  constexpr uint64_t kCopiesOfName = 4;
  if (!Spreader::IsLarge(value.bytes())) return 0;
  uint64_t bytes = kContainerBytes;
  Child child;
  for (Children children(value); children.Next(child);) {
    if (value.tag() == Tag::kObject) bytes += kMemberBytes + kCopiesOfName * child.name.size();
    bytes += BytesToSpread(child.node);
  }
  return bytes;
}

// Where a value is stored.
struct Document::Spot {
  PackedTree::Cursor item;
  size_t item_depth = 0;  // the containers around the item's value
  // The packed containers within the item that contain `node`, the outermost first.
  absl::InlinedVector<const char*, 4> around{};
  Node node{};
};

Document::Spot Document::Walk(Places places) const {
  Spot spot{items_.Begin()};
  spot.node = Node(Item::Of(*spot.item).value, this);
  for (const uint64_t place : places) {
    if (spot.node.is_spread()) {
      spot.item = Seek(spot.node.container(), place);
      spot.node = Node(Item::Of(*spot.item).value, this);
      ++spot.item_depth;
    } else {
      spot.around.push_back(spot.node.bytes().data());
      spot.node = spot.node.ChildAt(place).node;
    }
  }
  return spot;
}

// `more_children` is for the innermost container of spot.around.
void Document::Rewrite(const Spot& spot, std::string_view old_bytes, std::string_view new_bytes,
                       int64_t more_children) {
  const std::string_view old = *spot.item;
  const auto head_bytes = static_cast<size_t>(Item::Of(old).value - old.data());
  const auto from = static_cast<size_t>(old_bytes.data() - old.data());
  std::string element;
  element.reserve(old.size() + new_bytes.size());
  element.append(old, 0, from).append(new_bytes).append(old, from + old_bytes.size());
  const auto add = [&](const char* field, uint64_t more) {
    PatchU32(element, field - old.data(), static_cast<uint32_t>(FixedAt<uint32_t>(field) + more));
  };
  for (const char* const container : spot.around)
    add(container + kBytesAt, new_bytes.size() - old_bytes.size());
  if (more_children != 0) add(spot.around.back() + kCountAt, more_children);
  const std::string_view value = std::string_view(element).substr(head_bytes);
  if (!Spreader::IsLarge(value))
    return items_.Replace(heap(), PackedTree::kSequence, spot.item, element);
  Spreader spreader(*this);
  std::string reference = element.substr(0, head_bytes);
  spreader.PutValue(value, spot.item_depth, reference);
  items_.Replace(heap(), PackedTree::kSequence, spot.item, reference);
  spreader.Finish();
}

void Document::Assign(std::string_view value, const Extent& extent) {
  text_bytes_ = values_ = 0;
  Count(extent, 1);
  std::string element;
  Item().PutHead(element);
  const bool has_one_item = !empty() && spread_ == nullptr;
  if (has_one_item && !Spreader::IsLarge(value))
    return items_.Replace(heap(), PackedTree::kSequence, items_.Begin(), element.append(value));
  FreeTrees();
  if (!Spreader::IsLarge(value))
    return items_.Append(heap(), PackedTree::kSequence, element.append(value));
  Spreader spreader(*this);
  spreader.PutValue(value, 0, element);
  PackedTree::Builder builder(heap(), PackedTree::kSequence);
  builder.Add(element);
  spreader.Drain([&builder](std::string_view item) { builder.Add(item); });
  items_ = builder.Finish();
}

void Document::Replace(Places places, std::string_view value) {
  const Extent extent = ExtentOf(Node(value.data()));
  if (places.empty()) return Assign(value, extent);
  const Spot spot = Walk(places);
  Count(ExtentOf(spot.node), -1);
  Count(extent, 1);
  PlaceList orphans;
  if (spot.node.is_spread()) orphans.push_back(spot.node.container());
  Rewrite(spot, spot.node.bytes(), value, 0);
  EraseContainers(std::move(orphans));
}

void Document::Splice(Places array, uint64_t index, uint64_t removed, std::string_view values) {
  ReplaceChildren(array, index, removed, values);
}

void Document::AddMember(Places object, std::string_view name, std::string_view value) {
  std::string member;
  PutString(member, name);
  ReplaceChildren(object, UINT64_MAX, 0, member.append(value));
}

void Document::Erase(Places places) {
  ReplaceChildren(places.first(places.size() - 1), places.back(), 1, {});
}

// `added` has the form of a packed container's content. An object's place may lie behind its end.
void Document::ReplaceChildren(Places places, uint64_t place, uint64_t removed,
                               std::string_view added) {
  Spot spot = Walk(places);
  const Node parent = spot.node;
  const bool has_names = parent.kind() == Kind::kObject;
  const auto count = [&](std::string_view name, Node child, int sign) {
    Extent extent = ExtentOf(child);
    extent.text_bytes += has_names ? QuotedBytes(name) + 1 : 0;
    Count(extent, sign);
  };
  const uint64_t before = parent.size();
  uint64_t after = before - removed;
  if (removed > 0) {
    Child child;
    Children children(parent, place);
    for (uint64_t left = removed; left > 0 && children.Next(child); --left)
      count(child.name, child.node, -1);
  }
  for (const char* at = added.data(); at != added.data() + added.size(); at = EndOf(at), ++after) {
    const std::string_view name = has_names ? TakeString(at) : std::string_view();
    count(name, Node(at), 1);
  }
  // The commas.
  Count({.text_bytes = std::max<uint64_t>(after, 1)}, 1);
  Count({.text_bytes = std::max<uint64_t>(before, 1)}, -1);
  KV_CHECK(removed <= before && values_ > after);
  if (parent.is_spread()) return ReplaceItems(parent, places.size() + 1, place, removed, added);

  const auto skip = [has_names](const char* at, uint64_t children) {
    for (; children > 0; --children, at = EndOf(at)) {
      if (has_names) TakeString(at);
    }
    return at;
  };
  const char* const from =
      skip(parent.bytes().data() + kContainerHeaderBytes, std::min(place, before));
  spot.around.push_back(parent.bytes().data());
  Rewrite(spot, {from, skip(from, removed)}, added, static_cast<int64_t>(after - before));
}

void Document::ReplaceItems(Node parent, size_t depth, uint64_t place, uint64_t removed,
                            std::string_view added) {
  Item item{.container = parent.container()};
  PlaceList orphans;
  if (removed > 0) EraseItems(item.container, place, removed, orphans);
  EraseContainers(std::move(orphans));
  if (added.empty()) return;
  size_t rank = items_.RankOf(Seek(item.container, place));
  const bool has_names = IsObjectNumber(item.container);
  if (has_names) {
    const Item previous = Item::Of(*items_.At(rank - 1));
    item.serial = previous.container == item.container ? previous.serial + 1 : 0;
  }
  Spreader spreader(*this);
  std::string element;
  for (const char* at = added.data(); at != added.data() + added.size(); at = EndOf(at)) {
    if (has_names) {
      item.name = TakeString(at);
      const bool is_new = AddName(MemberKey(item.container, item.name), item.serial);
      KV_CHECK(is_new);
    }
    element.clear();
    item.PutHead(element);
    spreader.PutValue(Node(at).bytes(), depth, element);
    items_.Insert(heap(), PackedTree::kSequence, items_.At(rank++), element);
    ++item.serial;
  }
  spreader.Finish();
}

void Document::EraseItems(uint64_t container, uint64_t place, uint64_t count, PlaceList& orphans) {
  PackedTree::Cursor at = Seek(container, place);
  const size_t rank = items_.RankOf(at);
  for (uint64_t left = count; left > 0; --left, at.Next()) {
    const Item item = Item::Of(*at);
    if (IsObjectNumber(container)) EraseName(MemberKey(container, item.name));
    if (const Node value(item.value); value.is_spread()) orphans.push_back(value.container());
  }
  if (count > 0) items_.EraseRange(heap(), PackedTree::kSequence, rank, count);
}

void Document::EraseContainers(PlaceList orphans) {
  while (!orphans.empty()) {
    const uint64_t container = orphans.back();
    orphans.pop_back();
    EraseItems(container, 0, SizeOf(container), orphans);
    EraseName(DepthKey(container));
  }
}

}  // namespace kvorum::store::json
