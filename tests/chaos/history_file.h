// SPDX-License-Identifier: Apache-2.0
//
// A history as text, for people and for another check (`kvorum-chaos --check FILE`):
//
//   kvorum-history 1
//   <client> <invoked us> <returned us, or -> <reply> <argument> <argument> ...
//
// Each operation is a line. In replies and arguments, '%' and every byte that is no printable ASCII
// character is written %XX. An empty one is %-. Operations of one client with the same invocation
// time are a pipeline: they must take effect in the order of their lines.
#pragma once

#include <string>

#include "tests/check/history.h"

namespace kvorum::chaos {

bool WriteHistory(const std::string& path, const check::History& history);
// False: there is no such file, or it is not a history.
bool ReadHistory(const std::string& path, check::History* history);

}  // namespace kvorum::chaos
