// SPDX-License-Identifier: Apache-2.0
//
// The text of INFO. Fields have Redis's names if they have Redis's meaning, because monitoring
// tools and clients parse them.
#pragma once

#include <span>
#include <string>
#include <string_view>

#include "server/node/node.h"

namespace kvorum::server {

// `sections`: names in any case, "default", "all", "everything"; empty: the default ones. Unknown
// names add nothing. The port of `client` decides whether it sees a cluster or a single server.
std::string InfoText(const Node& node, const Session& client,
                     std::span<const std::string_view> sections);

// For LASTSAVE: when a snapshot was last written or found to be current, or the start. Seconds
// since 1970.
int64_t LastSaveTime(const Node& node);

}  // namespace kvorum::server
