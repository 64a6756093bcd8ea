// SPDX-License-Identifier: Apache-2.0
//
// The keys of a state that a tool has loaded, in the form of DUMP. Its clock stands still.
#pragma once

#include <functional>
#include <string>
#include <vector>

#include "store/machine.h"
#include "store/rdb/rdb.h"

namespace kvorum::server {

struct DumpedKey {
  uint8_t database = 0;
  std::string name;
  UnixMs deadline = 0;  // 0: none
  store::RdbType type = store::RdbType::kString;
  std::string value;  // behind the type, without the footer
};

// By database. The first error of `visit` ends it.
Status VisitKeys(store::Machine& machine, const std::string& pattern,
                 const std::function<Status(DumpedKey&)>& visit);

// For a key of RdbType::kHashWithDeadlines. Makes the deadlines of its fields later.
void RewriteDeadlines(DumpedKey& key, UnixMs later);

}  // namespace kvorum::server
