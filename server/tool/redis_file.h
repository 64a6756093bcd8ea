// SPDX-License-Identifier: Apache-2.0
//
// An RDB file of Redis or Valkey as a source. It is imported as a node would import it.
#pragma once

#include <functional>
#include <memory>
#include <string>

#include "store/machine.h"

namespace kvorum::server {

// Chooses keys by their database and name. An empty filter chooses all.
using KeyFilter = std::function<bool(uint8_t, std::string_view)>;

[[nodiscard]] bool IsRdbFile(const std::string& path);
// The state's time is now, so keys that have expired are absent, as when Redis loads the file.
Result<std::unique_ptr<store::Machine>> LoadRdbFile(const std::string& path,
                                                    const KeyFilter& filter);

}  // namespace kvorum::server
