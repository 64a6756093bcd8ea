// SPDX-License-Identifier: Apache-2.0
#include "store/hashes/hash_value.h"

#include <algorithm>
#include <new>

#include "store/tree/shapes.h"

namespace kvorum::store {

std::optional<HashField> HashValue::Find(std::string_view name, UnixMs now) const {
  if (const auto at = fields_.Find(name); !at.AtEnd()) return HashField::Of(*at);
  if (expiring_ == nullptr) return std::nullopt;
  const auto field = expiring_->Find(name);
  return field.has_value() && *field->deadline > now ? field : std::nullopt;
}

HashField HashValue::At(size_t rank, UnixMs now) const {
  if (rank < fields_.size()) return HashField::Of(*fields_.tree().At(rank));
  return expiring_->At(rank - fields_.size() + CountExpired(now));
}

void HashValue::Expect(size_t fields) {
  if (fields > kHashMaxListpackEntries) fields_.Hash(heap());
}

bool HashValue::SetLasting(const HashField& field) {
  HashElement element(field.name);
  element.Append(field.value);
  const HashField added = HashField::Of(element.view());
  if (std::max(added.name.size(), added.value.size()) > kHashMaxListpackValueBytes) {
    fields_.Hash(heap());
  }
  const auto at = fields_.Find(added.name);
  if (!at.AtEnd()) {
    fields_.Replace(heap(), at, element.view());
    return false;
  }
  fields_.Add(heap(), added.name, element.view());
  if (fields_.size() > kHashMaxListpackEntries) fields_.Hash(heap());
  return true;
}

bool HashValue::Set(const HashField& field, UnixMs now) {
  if (expiring_ == nullptr && !field.deadline.has_value()) return SetLasting(field);
  const bool added = !Find(field.name, now).has_value();
  // Copy the name: it may lie in the element that is removed.
  const std::string name(field.name);
  if (!field.deadline.has_value()) {
    SetLasting(field);
    RemoveExpiring(name);
    return added;
  }
  if (expiring_ == nullptr) AddExpiring();
  expiring_->Set(heap(), field);
  if (const auto at = fields_.Find(name); !at.AtEnd()) fields_.Erase(heap(), at);
  // Call this last: `field` may lie in the tree that it replaces.
  fields_.Hash(heap());
  return added;
}

bool HashValue::Remove(std::string_view name, UnixMs now) {
  if (const auto at = fields_.Find(name); !at.AtEnd()) {
    fields_.Erase(heap(), at);
    return true;
  }
  return expiring_ != nullptr && Find(name, now).has_value() && RemoveExpiring(name);
}

// ---- fields with deadlines ----------------------------------------------------------------------

void HashValue::AddExpiring() {
  expiring_ = new (heap().Allocate(sizeof(ExpiringFields))) ExpiringFields();
}

void HashValue::DropExpiring() {
  if (expiring_ == nullptr) return;
  expiring_->Free(heap());
  expiring_->~ExpiringFields();
  heap().Free(expiring_, sizeof(ExpiringFields));
  expiring_ = nullptr;
}

bool HashValue::RemoveExpiring(std::string_view name) {
  if (expiring_ == nullptr || !expiring_->Remove(heap(), name)) return false;
  if (expiring_->size() == 0) DropExpiring();
  return true;
}

std::optional<UnixMs> HashValue::NextDeadline() const {
  // Only a malformed part leaves it empty.
  if (expiring_ == nullptr || expiring_->size() == 0) return std::nullopt;
  return expiring_->first_deadline();
}

size_t HashValue::RemoveFirstExpired(size_t limit) {
  const auto deadline = NextDeadline();
  size_t removed = 0;
  for (; removed < limit && deadline.has_value() && NextDeadline() == deadline; ++removed) {
    RemoveExpiring(expiring_->At(0).name);
  }
  return removed;
}

void HashValue::ListFirstExpired(size_t limit, std::vector<std::string_view>& names) const {
  const size_t count = std::min(limit, CountExpired(NextDeadline().value_or(0)));
  for (size_t rank = 0; rank < count; ++rank) names.push_back(expiring_->At(rank).name);
}

// ---- the hash as a whole ------------------------------------------------------------------------

void HashValue::ShareTo(HashValue& copy) {
  copy.fields_ = fields_.Share(heap());
  if (expiring_ == nullptr) return;
  copy.AddExpiring();
  expiring_->ShareTo(heap(), *copy.expiring_);
}

Collection::TreeList HashValue::trees() {
  if (expiring_ == nullptr) return {fields_.tree_to_compact()};
  const auto [by_name, by_deadline] = expiring_->trees();
  return {fields_.tree_to_compact(), by_name, by_deadline};
}

void HashValue::FreeTrees() {
  fields_.Free(heap());
  DropExpiring();
}

// The first part begins with the order. An empty element, which no field is, separates the two
// trees. `from` counts through both.
uint64_t HashValue::Save(uint64_t from, size_t budget, std::string& out) const {
  const size_t end = out.size() + budget;
  const size_t lasting = fields_.size();
  if (from == 0) PutU8(out, fields_.hashed() ? 1 : 0);
  if (from < lasting || expiring_ == nullptr) {
    const uint64_t next = SaveTree(fields_.tree(), from, budget, out);
    if (next != kSaved || expiring_ == nullptr) return next;
    from = lasting;
  }
  if (from == lasting) PutString(out, {});
  const size_t left = end - std::min(end, out.size());
  const uint64_t next = SaveTree(expiring_->by_name().tree(), from - lasting, left, out);
  return next == kSaved ? kSaved : lasting + next;
}

bool HashValue::Load(std::string_view part) {
  if (!loading_) {
    if (part.empty() || static_cast<uint8_t>(part[0]) > 1) return false;
    loading_ = true;
    fields_.LoadOrder(part[0] == 1);
    part.remove_prefix(1);
  }
  return ForEachSaved(part, [&](std::string_view element) {
    if (expiring_ != nullptr) {
      const bool twice =
          HashField::Valid(element, 0) && !fields_.Find(HashField::NameOf(element)).AtEnd();
      return !twice && expiring_->Load(heap(), element);
    }
    if (!element.empty()) return HashField::Valid(element, 0) && fields_.Load(heap(), element);
    // Fields with deadlines follow. Only a hashtable can have them.
    if (!fields_.hashed()) return false;
    AddExpiring();
    return true;
  });
}

bool HashValue::FinishLoad() {
  if (expiring_ != nullptr && expiring_->size() == 0) return false;
  return !empty();
}

}  // namespace kvorum::store
