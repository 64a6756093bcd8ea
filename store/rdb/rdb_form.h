// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>

namespace kvorum::store {

// Redis and Valkey write the deadlines of fields differently, and neither reads the other's file.
enum class RdbForm : uint8_t {
  kCommon,  // for Redis 7.0 and all later servers; it has no deadlines of fields
  kRedis,   // 7.4 and newer
  kValkey,  // 9.0 and newer
};

}  // namespace kvorum::store
