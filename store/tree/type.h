// SPDX-License-Identifier: Apache-2.0
//
// The types of values.
#pragma once

#include <cstdint>
#include <string_view>

namespace kvorum::store {

// Persisted in snapshots: append-only. Types that no other folder names have their number in their
// own folder.
enum class Type : uint8_t { kString = 1, kList = 2, kSet = 3, kZset = 4, kHash = 5, kStream = 6 };
std::string_view TypeName(Type type);  // the reply of TYPE

}  // namespace kvorum::store
