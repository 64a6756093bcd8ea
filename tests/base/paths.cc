// SPDX-License-Identifier: Apache-2.0
#include "tests/base/paths.h"

#include <string>
#include <string_view>

namespace kvorum {

std::string SourcePath(std::string_view relative) {
  return std::string(KVORUM_SOURCE_DIR "/").append(relative);
}

std::string BuiltPath(std::string_view name) {
  return std::string(KVORUM_PROGRAM_DIR "/").append(name);
}

}  // namespace kvorum
