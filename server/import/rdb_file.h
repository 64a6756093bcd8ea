// SPDX-License-Identifier: Apache-2.0
//
// RDB files of Redis up to 8.8 and of Valkey up to 9.1. A file has the same bytes for a value as
// DUMP. So this reader only finds the end of each value, and makes a RESTORE of it.
#pragma once

#include <cstdint>

#include "server/import/piece_writer.h"
#include "server/import/source_bytes.h"

namespace kvorum::server {

[[nodiscard]] bool BeginsWithRdb(SourceBytes& in);
// Reads up to and with the checksum. An error stays in `in`. Returns the database in which a
// master's stream goes on.
uint8_t ReadRdb(SourceBytes& in, PieceWriter& out);

}  // namespace kvorum::server
