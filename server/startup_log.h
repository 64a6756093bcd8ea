// SPDX-License-Identifier: Apache-2.0
//
// The lines with which a starting node says what it is, and how to connect to it.
#pragma once

#include "server/config/config.h"
#include "server/startup/boot.h"

namespace kvorum::server {

void Welcome(const Config& config, const Booted& booted);
void InviteClients(const Config& config, bool needs_password);

}  // namespace kvorum::server
