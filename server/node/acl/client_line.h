// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <string>

#include "server/node/session/session.h"

namespace kvorum::server {

// The session as CLIENT LIST shows it, without the end of the line.
std::string ClientLine(const Session& session, bool monitors, Micros now);

}  // namespace kvorum::server
