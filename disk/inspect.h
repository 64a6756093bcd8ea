// SPDX-License-Identifier: Apache-2.0
//
// The output of kvorum-tool. Only `restore` writes, into a new directory. The others create, cut
// and lock nothing. So they may run beside a server, and may then see a batch that is being
// written.
#pragma once

#include <cstdint>
#include <functional>
#include <optional>
#include <ostream>
#include <string>
#include <vector>

#include "base/status.h"
#include "disk/files.h"
#include "disk/restore.h"

namespace kvorum::disk {

// For restore. Makes the first state of a cluster with this id and these members. Nothing: the
// source's files are copied as they are.
using StateMaker = std::function<Result<std::optional<MadeState>>(
    uint64_t cluster, const raft::Configuration::Ids& members)>;

struct DumpOptions {
  uint64_t from_index = 0;      // entries below this index are left out
  uint64_t limit = UINT64_MAX;  // lines
};

// Prints one line for each record. kCorrupt (file and offset) after all that was readable.
Status DumpWal(Files& files, const std::string& dir, const DumpOptions& options, std::ostream& out);

// Checks all that recovery checks, and prints a summary.
Status VerifyWal(Files& files, const std::string& dir, std::ostream& out);

// A snapshot file, or each one in a directory: meta data, sizes, and whether all checksums are
// right.
Status SnapshotInfo(Files& files, const std::string& path, std::ostream& out);

// The commands that only need files. `arguments` are without the program's name. Returns the exit
// code: 0, 1 (the files are damaged or unreadable; `err` says why), 2 (wrong arguments; nothing was
// printed).
int RunTool(Files& files, const std::vector<std::string>& arguments, std::ostream& out,
            std::ostream& err, const StateMaker& make = {});

}  // namespace kvorum::disk
