// SPDX-License-Identifier: Apache-2.0
//
// Commands of kvorum-tool (docs/backup-and-recovery.md). Results go to standard output, progress to
// standard error. The number of words was checked.
#pragma once

#include "server/tool/arguments.h"

namespace kvorum::server {

Status CallNode(const ToolArguments& arguments);           // call host:port command...
Status ShowStatus(const ToolArguments& arguments);         // status host:port
Status TakeBackup(const ToolArguments& arguments);         // backup host:port FILE
Status RestoreKeys(const ToolArguments& arguments);        // restore SOURCE --to host:port
Status ExportRdb(const ToolArguments& arguments);          // export SOURCE FILE
Status VerifySource(const ToolArguments& arguments);       // verify SOURCE
Status Migrate(const ToolArguments& arguments);            // migrate host:port host:port
Status ListCommands(const ToolArguments& arguments);       // log DIR
Status RestoreByConfig(const ToolArguments& arguments);    // restore SOURCE --config FILE
Status InitCluster(const ToolArguments& arguments);        // init DIR HOST...
Status ResetNode(const ToolArguments& arguments);          // reset DIR
Status CheckWal(const ToolArguments& arguments);           // wal verify DIR
Status DescribeSnapshots(const ToolArguments& arguments);  // snapshot info PATH

Status RenewCertificates(const ToolArguments& arguments);       // certs renew DIR
Status IssueClientCertificate(const ToolArguments& arguments);  // certs client DIR NAME

// The first word of these has the cluster's addresses, wherever they came from.
Status AddMember(const ToolArguments& arguments);      // member add HOST
Status ReplaceMember(const ToolArguments& arguments);  // member replace ID HOST
Status RemoveMember(const ToolArguments& arguments);   // member remove ID
Status SplitShard(const ToolArguments& arguments);     // split HOST...
Status ScaleShards(const ToolArguments& arguments);    // scale NUMBER
Status Rebalance(const ToolArguments& arguments);
Status HoldUpgrade(const ToolArguments& arguments);
Status FinalizeUpgrade(const ToolArguments& arguments);
Status ReloadSecrets(const ToolArguments& arguments);
Status UndoFlush(const ToolArguments& arguments);

// These have a check of their arguments, which must have passed.
Status CheckNewNode(const ToolArguments& arguments);
Status RestoreNewNode(const ToolArguments& arguments);  // restore SOURCE DIR ID
Status CheckWalDump(const ToolArguments& arguments);
Status PrintWal(const ToolArguments& arguments);  // wal dump DIR

}  // namespace kvorum::server
