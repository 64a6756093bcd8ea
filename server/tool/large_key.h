// SPDX-License-Identifier: Apache-2.0
//
// Copies a collection into a running cluster in parts of at most about a megabyte. They go into a
// temporary key of the same slot, which is renamed at the end. So clients never see a part. If the
// tool dies, the temporary key expires.
#pragma once

#include <string>

#include "server/tool/routed_client.h"
#include "store/machine.h"

namespace kvorum::server {

struct KeyCopy {
  uint8_t database = 0;
  std::string name;
  UnixMs ttl = 0;         // 0: none
  bool absolute = false;  // `ttl` is a Unix time
  UnixMs later = 0;       // is added to the deadlines of hash fields
  bool replace = false;
};

[[nodiscard]] bool CanTravelInParts(store::Machine& source, const KeyCopy& key);
// False: the key exists, and was left as it is.
Result<bool> CopyInParts(store::Machine& source, const KeyCopy& key, RoutedClient& target);

}  // namespace kvorum::server
