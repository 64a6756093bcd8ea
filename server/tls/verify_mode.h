// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <string_view>

#include "server/tls/context.h"

namespace kvorum::server {

// For a client's context. "full" changes nothing, "ca" accepts a valid certificate with any name,
// and "none" accepts any certificate. False: `mode` is none of these.
[[nodiscard]] bool SetVerifyMode(const TlsContext& context, std::string_view mode);

}  // namespace kvorum::server
