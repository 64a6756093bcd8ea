// SPDX-License-Identifier: Apache-2.0
//
// kvorum-tool wal and kvorum-tool snapshot (disk/inspect.h).
#include <iostream>

#include "disk/inspect.h"
#include "disk/posix_files.h"
#include "resp/format.h"
#include "server/tool/commands.h"

namespace kvorum::server {
namespace {

std::optional<disk::DumpOptions> DumpOptionsIn(const ToolArguments& arguments) {
  disk::DumpOptions options;
  for (const auto& [name, field] :
       {std::pair("--from", &options.from_index), {"--limit", &options.limit}}) {
    if (!arguments.Has(name)) continue;
    const std::optional<uint64_t> number = resp::ParseUnsigned(arguments.Option(name));
    if (!number) return std::nullopt;
    *field = *number;
  }
  return options;
}

}  // namespace

Status CheckWalDump(const ToolArguments& arguments) {
  if (DumpOptionsIn(arguments)) return Status::Ok();
  return {StatusCode::kInvalid, "--from and --limit take numbers"};
}

Status PrintWal(const ToolArguments& arguments) {
  disk::PosixFiles files("");
  return disk::DumpWal(files, arguments.words[0],
                       DumpOptionsIn(arguments).value_or(disk::DumpOptions()), std::cout);
}

Status CheckWal(const ToolArguments& arguments) {
  disk::PosixFiles files("");
  return disk::VerifyWal(files, arguments.words[0], std::cout);
}

Status DescribeSnapshots(const ToolArguments& arguments) {
  disk::PosixFiles files("");
  return disk::SnapshotInfo(files, arguments.words[0], std::cout);
}

}  // namespace kvorum::server
