// SPDX-License-Identifier: Apache-2.0
//
// The limits up to which a collection has its small form. OBJECT ENCODING shows that form, and
// clients expect its order. The numbers are the defaults of redis.conf's *-max-* directives. They
// decide about state, so they are constants, equal on all nodes.
#pragma once

#include <cstddef>

namespace kvorum::store {
// In a namespace of their own, or g++ warns that the settings of the same names shadow them.
inline namespace shapes {

inline constexpr size_t kHashMaxListpackEntries = 512;
inline constexpr size_t kHashMaxListpackValueBytes = 64;
inline constexpr size_t kSetMaxIntsetEntries = 512;
inline constexpr size_t kSetMaxListpackEntries = 128;
inline constexpr size_t kSetMaxListpackValueBytes = 64;
inline constexpr size_t kZsetMaxListpackEntries = 128;
inline constexpr size_t kZsetMaxListpackValueBytes = 64;
inline constexpr size_t kListMaxListpackBytes = 8192;
inline constexpr size_t kHllSparseMaxBytes = 3000;
inline constexpr size_t kStreamNodeMaxEntries = 100;
inline constexpr size_t kStreamNodeMaxBytes = 4096;

}  // namespace shapes
}  // namespace kvorum::store
