// SPDX-License-Identifier: Apache-2.0
//
// An RDB file, an AOF file, or the folder of an AOF with its manifest.
#pragma once

#include <string>

#include "server/import/piece_writer.h"

namespace kvorum::server {

// The last piece is kEnd or kFailure. The text of kEnd says if half a command was cut off.
void ImportFiles(const std::string& path, PieceSink& sink);

}  // namespace kvorum::server
