// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

namespace kvorum::store {

// The ACL categories that Redis 8 has added. Most have no command here.
inline constexpr std::string_view kRedis8Categories[] = {
    "@array", "@bloom", "@cms", "@cuckoo", "@json", "@search", "@tdigest", "@timeseries", "@topk"};
// Which of them a user's rules can name. The numbers are stored (docs/formats/baseline.md).
enum class KeptCategories : uint8_t {
  kNone = 0,     // in data from before the modules were on
  kBuiltin = 1,  // those with commands
  kAll = 2,      // from kAllCategoriesLevel on
};
// Removes the others from a rule, a selector, a part of one, or a whole line.
[[nodiscard]] std::string WithCategories(std::string rules, KeptCategories kept);

}  // namespace kvorum::store
