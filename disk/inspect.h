// SPDX-License-Identifier: Apache-2.0
//
// Prints what the files of a node contain. These functions create, cut and lock nothing. So they
// may run beside a server, and may then see a batch that is being written.
#pragma once

#include <cstdint>
#include <ostream>
#include <string>

#include "base/status.h"
#include "disk/files.h"

namespace kvorum::disk {

struct DumpOptions {
  uint64_t from_index = 0;      // the dump begins with this entry, and omits lower ones
  uint64_t limit = UINT64_MAX;  // lines
};

// Prints one line for each record. kCorrupt (file and offset) after all that was readable.
Status DumpWal(Files& files, const std::string& dir, const DumpOptions& options, std::ostream& out);

// Checks all that recovery checks, and prints a summary.
Status VerifyWal(Files& files, const std::string& dir, std::ostream& out);

// A snapshot file, or each one in a directory: meta data, sizes, and whether all checksums are
// right.
Status SnapshotInfo(Files& files, const std::string& path, std::ostream& out);

}  // namespace kvorum::disk
