// SPDX-License-Identifier: Apache-2.0
//
// Commands of kvorum-tool (docs/backup-and-recovery.md). Results go to standard output, progress to
// standard error. The number of words was checked.
#pragma once

#include "server/tool/arguments.h"

namespace kvorum::server {

Status CallNode(const ToolArguments& arguments);      // call host:port command...
Status ShowStatus(const ToolArguments& arguments);    // status host:port
Status TakeBackup(const ToolArguments& arguments);    // backup host:port FILE
Status RestoreKeys(const ToolArguments& arguments);   // restore SOURCE --to host:port
Status ExportRdb(const ToolArguments& arguments);     // export SOURCE FILE
Status VerifySource(const ToolArguments& arguments);  // verify SOURCE
Status Migrate(const ToolArguments& arguments);       // migrate host:port host:port
Status ListCommands(const ToolArguments& arguments);  // log DIR
// restore SOURCE DIR ID. Prints its own errors, and returns the exit code.
int BeginCluster(const ToolArguments& arguments);

}  // namespace kvorum::server
