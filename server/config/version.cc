// SPDX-License-Identifier: Apache-2.0
#include "server/config/version.h"

#include <string>

namespace kvorum::server {

std::string_view VersionWithCommit() {
  static const std::string text = std::string(kVersion) + KVORUM_COMMIT;
  return text;
}

}  // namespace kvorum::server
