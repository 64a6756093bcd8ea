// SPDX-License-Identifier: Apache-2.0
//
// The command by which a node that runs MIGRATE makes other writes of its keys wait:
//
//   hold-keys  owner | on or off | key | key ...
//
// It changes no replicated state. Nodes act on it when they see it in the log
// (server/node/migration/key_holds.h).
#pragma once

#include <cstddef>
#include <string_view>

namespace kvorum::store {

inline constexpr std::string_view kHoldKeysName = "hold-keys";
inline constexpr size_t kHoldOwnerAt = 1;
inline constexpr size_t kHoldSwitchAt = 2;
inline constexpr size_t kHoldKeysAt = 3;
inline constexpr std::string_view kHoldOn = "on";
inline constexpr std::string_view kHoldOff = "off";

}  // namespace kvorum::store
