// SPDX-License-Identifier: Apache-2.0
//
// Writes keys of a loaded state into a running cluster.
#pragma once

#include <string>

#include "base/slots.h"
#include "server/tool/routed_client.h"
#include "store/machine.h"

namespace kvorum::server {

struct KeyChoice {
  uint64_t databases = UINT64_MAX;  // a bit for each
  std::string pattern = "*";
  SlotSet slots{};
  bool replaces = false;
  bool is_dry_run = false;
  bool restarts_ttls = false;  // each key gets the time that it had left, in place of its deadline
  bool prints_indexes = true;
};

Status RestoreKeysOf(store::Machine& state, const KeyChoice& choice, RoutedClient& target);

}  // namespace kvorum::server
