// SPDX-License-Identifier: Apache-2.0
//
// Prices for Call::Charge, in nominal nanoseconds: between an eighth of the CPU time and all of it
// (benchmark/prices.py). A charge is a formula of lengths and counts. It must not count steps
// through a tree or allocations, which differ between replicas. A change needs a feature level.
#pragma once

#include <cstdint>

namespace kvorum::store::price {

// Copying, comparing or hashing.
constexpr uint64_t Bytes(uint64_t count) { return count / 64; }
// Copying into new memory. A large block comes from the kernel, page by page.
constexpr uint64_t Copy(uint64_t bytes) { return bytes < (8U << 20) ? Bytes(bytes) : bytes / 8; }
// Passing elements in their order.
constexpr uint64_t Walks(uint64_t count) { return count; }
// Looking elements up, or putting them into a table.
constexpr uint64_t Lookups(uint64_t count) { return count * 8; }
// Adding or removing elements one by one.
constexpr uint64_t Changes(uint64_t count) { return count * 40; }

}  // namespace kvorum::store::price
