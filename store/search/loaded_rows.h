// SPDX-License-Identifier: Apache-2.0
//
// The values of an aggregation's matches, in the order of their keys. It must keep all of
// them until the scan ends, because a match may still leave. So each is one small block, with its
// key and its values in the form of store/search/parts.h.
#pragma once

#include <absl/container/btree_set.h>

#include <cstddef>
#include <cstdint>
#include <cstring>
#include <memory>
#include <string_view>

#include "base/check.h"
#include "base/deduct.h"

namespace kvorum::store::search {

class LoadedRow {
 public:
  LoadedRow(std::string_view key, std::string_view values)
      : block_(std::make_unique_for_overwrite<char[]>(sizeof(Sizes) + key.size() + values.size())) {
    // A key has at most 512 MiB.
    const Sizes sizes{static_cast<uint32_t>(key.size()), values.size()};
    std::memcpy(block_.get(), &sizes, sizeof(sizes));
    key.copy(block_.get() + sizeof(sizes), key.size());
    values.copy(block_.get() + sizeof(sizes) + key.size(), values.size());
  }

  [[nodiscard]] std::string_view key() const { return {block_.get() + sizeof(Sizes), sizes().key}; }
  [[nodiscard]] std::string_view values() const { return {key().end(), sizes().values}; }
  // With its place in the tree, and the allocator's rounding.
  [[nodiscard]] size_t bytes() const { return sizeof(Sizes) + sizes().key + sizes().values + 24; }

 private:
  struct [[gnu::packed]] Sizes {
    uint32_t key;
    uint64_t values;
  };

  [[nodiscard]] Sizes sizes() const {
    Sizes sizes{};
    std::memcpy(&sizes, block_.get(), sizeof(sizes));
    return sizes;
  }

  std::unique_ptr<char[]> block_;
};

class LoadedRows {
 public:
  void Add(std::string_view key, std::string_view values) {
    const auto [row, is_new] = rows_.insert(LoadedRow(key, values));
    KV_CHECK(is_new);
    bytes_ += row->bytes();
  }
  // The key must be there.
  void Remove(std::string_view key) { Extract(rows_.find(key)); }
  // There must be one.
  LoadedRow TakeFirst() { return Extract(rows_.begin()); }

  [[nodiscard]] bool empty() const { return rows_.empty(); }
  [[nodiscard]] size_t bytes() const { return bytes_; }

 private:
  struct ByKey {
    using is_transparent = void;

    static std::string_view KeyOf(std::string_view key) { return key; }
    static std::string_view KeyOf(const LoadedRow& row) { return row.key(); }
    bool operator()(const auto& a, const auto& b) const { return KeyOf(a) < KeyOf(b); }
  };
  using Rows = absl::btree_set<LoadedRow, ByKey>;

  LoadedRow Extract(Rows::iterator place) {
    KV_CHECK(place != rows_.end());
    Deduct(bytes_, place->bytes());
    return std::move(rows_.extract(place).value());
  }

  Rows rows_;
  size_t bytes_ = 0;
};

}  // namespace kvorum::store::search
