// SPDX-License-Identifier: Apache-2.0
//
// The value of a hash. One tree has its fields (store/hashes/hash_field.h). Another one has those
// with a deadline (store/hashes/expiring_fields.h), and exists only if there are any.
//
//   listpack   few short fields, none with a deadline, in the order of insertion
//   hashtable  all others, in the order of the hashes of their names
//
// A hash becomes a hashtable when it must, and stays one, as in Redis.
//
// A field whose deadline is `now` or earlier is absent, whether it was removed yet or not. `now` is
// always the log's time.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "store/hashes/expiring_fields.h"
#include "store/hashes/hash_field.h"
#include "store/tree/collection.h"
#include "store/tree/name_tree.h"
#include "store/tree/scan_step.h"

namespace kvorum::store {

class HashValue final : public CollectionOf<HashValue> {
 public:
  static constexpr Type kType = Type::kHash;

  [[nodiscard]] size_t SizeAt(UnixMs now) const { return size() - CountExpired(now); }
  // Nothing: there is no such field.
  [[nodiscard]] std::optional<HashField> Find(std::string_view name, UnixMs now) const;
  // rank < SizeAt(now). The order depends on the state alone.
  [[nodiscard]] HashField At(size_t rank, UnixMs now) const;
  // visit(const HashField&)
  template <class Visit>
  void ForEach(UnixMs now, const Visit& visit) const;
  // See NameTree::Scan.
  template <class Visit>
  uint64_t Scan(uint64_t cursor, ScanStep step, UnixMs now, const Visit& visit) const;

  // A command is about to add so many fields: if the small form cannot hold them, change it now.
  void Expect(size_t fields);
  // Sets value and deadline. False: the field was there, and has a new value now. `field` may be a
  // view into this hash.
  bool Set(const HashField& field, UnixMs now);
  // False: it was not there.
  bool Remove(std::string_view name, UnixMs now);

  // --- Collection.
  // Expired fields included.
  [[nodiscard]] size_t size() const override {
    return fields_.size() + (expiring_ == nullptr ? 0 : expiring_->size());
  }
  [[nodiscard]] std::string_view EncodingName() const override {
    return fields_.hashed() ? "hashtable" : "listpack";
  }
  [[nodiscard]] bool empty() const override { return fields_.empty() && expiring_ == nullptr; }
  [[nodiscard]] size_t MemoryBytes() const override {
    return sizeof(*this) + fields_.MemoryBytes() +
           (expiring_ == nullptr ? 0 : expiring_->MemoryBytes());
  }
  [[nodiscard]] size_t DataBytes() const override {
    return fields_.DataBytes() + (expiring_ == nullptr ? 0 : expiring_->DataBytes());
  }
  [[nodiscard]] uint64_t Fingerprint() const override {
    return fields_.Fingerprint() + (expiring_ == nullptr ? 0 : 3 * expiring_->Fingerprint());
  }
  [[nodiscard]] std::optional<UnixMs> NextDeadline() const override;
  [[nodiscard]] bool ExpiredAt(UnixMs now) const override {
    return expiring_ != nullptr && SizeAt(now) == 0;
  }
  size_t RemoveFirstExpired(size_t limit) override;
  void ListFirstExpired(size_t limit, std::vector<std::string_view>& names) const override;
  uint64_t Save(uint64_t from, size_t budget, std::string& out) const override;
  bool Load(std::string_view part) override;
  bool FinishLoad() override;
  bool Extend(std::string_view part, bool is_first) override {
    loading_ = !is_first;
    return Load(part) && FinishLoad();
  }
  void ShareTo(HashValue& copy);
  void FreeTrees();
  [[nodiscard]] TreeList trees() override;

 private:
  using Fields = NameTree<HashField::NameOf>;

  [[nodiscard]] size_t CountExpired(UnixMs now) const {
    return expiring_ == nullptr ? 0 : expiring_->CountExpired(now);
  }
  // Sets a field without a deadline. False: the field was there.
  bool SetLasting(const HashField& field);
  bool RemoveExpiring(std::string_view name);
  void AddExpiring();
  void DropExpiring();

  [[no_unique_address]] Fields fields_;
  bool loading_ = false;
  ExpiringFields* expiring_ = nullptr;  // never empty, except while the hash is loaded
};

template <class Visit>
void HashValue::ForEach(UnixMs now, const Visit& visit) const {
  for (auto at = fields_.tree().Begin(); !at.AtEnd(); at.Next()) visit(HashField::Of(*at));
  if (expiring_ == nullptr) return;
  for (auto at = expiring_->by_name().tree().Begin(); !at.AtEnd(); at.Next()) {
    const HashField field = ExpiringFields::FieldOf(*at);
    if (*field.deadline > now) visit(field);
  }
}

template <class Visit>
uint64_t HashValue::Scan(uint64_t cursor, ScanStep step, UnixMs now, const Visit& visit) const {
  if (expiring_ == nullptr) {
    return fields_.Scan(cursor, step,
                        [&](std::string_view element) { visit(HashField::Of(element)); });
  }
  return fields_.ScanWith(expiring_->by_name(), cursor, step,
                          [&](std::string_view element, bool expiring) {
                            if (!expiring) return visit(HashField::Of(element));
                            const HashField field = ExpiringFields::FieldOf(element);
                            if (*field.deadline > now) visit(field);
                          });
}

}  // namespace kvorum::store
