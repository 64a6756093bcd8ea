// SPDX-License-Identifier: Apache-2.0
//
// Lua's work and addresses are replicated behaviour, but depend on how it was built
// (docs/decisions/0049). A program checks them before it runs any script.
#pragma once

#include "base/status.h"

namespace kvorum::store {

// Runs a short script for each hook (store/lua/lua_hooks.h). No other script may be running.
Status CheckLuaBuild();

}  // namespace kvorum::store
