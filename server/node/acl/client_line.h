// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <string>

#include "server/node/session/session.h"

namespace kvorum::server {

// The letters of its field `flags`.
std::string ClientFlags(const Session& session, bool monitors);
// The session as CLIENT LIST shows it, without the end of the line.
std::string ClientLine(const Session& session, bool monitors, Micros now);

}  // namespace kvorum::server
