// SPDX-License-Identifier: Apache-2.0
//
// The operations of the simulated cluster's clients. Each value is used once and ends with ';'. So
// the log shows a write that takes effect twice, or after it was refused.
#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "base/rng.h"
#include "base/time.h"

namespace kvorum::sim {

enum class Mix : uint8_t {
  kPlain,   // commands on one or several keys that do not depend on the time
  kExpiry,  // the same, and keys with deadlines
  kWild,    // every data command with every option
  kCache,   // single keys whose values always change when they are written
  kSlots,   // as kExpiry, and the keys of each command share a slot
};

// `unique`: a text for a value that is used only here.
std::vector<std::string> DrawOperation(Rng& rng, Mix mix, int keys, const std::string& unique);

// A write that takes so long on each node that executes it. Nothing else runs there meanwhile.
std::vector<std::string> LongWrite(Micros works, const std::string& unique);
// How long the commands in these bytes of the log take.
Micros WorkOf(std::string_view bytes);

// The bytes of a request.
std::string Encode(const std::vector<std::string>& argv);

}  // namespace kvorum::sim
