// SPDX-License-Identifier: Apache-2.0
//
// Commands as Redis writes them into an AOF, and sends them to a replica.
#pragma once

#include <cstdint>

#include "server/import/piece_writer.h"
#include "server/import/source_bytes.h"

namespace kvorum::server {

// Reads until the bytes end. If they end within a command or a transaction, `in` has ended(), and
// neither that part nor its offset is handed on.
void ReadCommands(SourceBytes& in, uint8_t database, PieceWriter& out);

}  // namespace kvorum::server
