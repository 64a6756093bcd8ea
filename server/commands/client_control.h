// SPDX-License-Identifier: Apache-2.0
//
// CLIENT KILL, UNBLOCK, PAUSE and UNPAUSE. On a proxy port, they act at every node that they reach,
// and an error names the nodes that they may have missed.
#pragma once

#include "server/commands/local_call.h"

namespace kvorum::server {

void KillClients(LocalCall& call);
void UnblockClient(LocalCall& call);
void PauseClients(LocalCall& call);
void UnpauseClients(LocalCall& call);

}  // namespace kvorum::server
