// SPDX-License-Identifier: Apache-2.0
//
// RAFT UPGRADE and RAFT RELOAD-SECRETS. kvorum-tool sends them to every node.
#include "server/commands/local_call.h"
#include "server/commands/subcommands.h"
#include "server/config/secrets.h"
#include "server/node/cluster/feature_teller.h"
#include "server/node/edits/file_edits.h"

namespace kvorum::server {

void RaftUpgrade(LocalCall& call) {
  const bool holds = call.argv.size() == 5 && resp::EqualsIgnoreCase(call.argv[3], "hold");
  const bool finalizes = call.argv.size() == 4 && resp::EqualsIgnoreCase(call.argv[3], "finalize");
  if (!holds && !finalizes) return call.reply.Error(store::kErrSyntax);
  const int64_t serial = resp::ParseInteger(call.argv[2]).value_or(0);
  const int64_t level = holds ? resp::ParseInteger(call.argv[4]).value_or(0) : 0;
  if (serial < 1 || serial > UINT32_MAX || level > UINT16_MAX || (holds && level < 1))
    return call.reply.Error(store::kErrNotInteger);
  const Status status = call.node.feature().SetHold(
      {static_cast<uint32_t>(serial), static_cast<store::FeatureLevel>(level)});
  if (!status.ok()) return call.reply.Error("ERR " + status.message());
  if (Config& config = call.node.config(); finalizes && config.feature_level_max != 0) {
    config.feature_level_max = 0;
    config.changed.insert("feature-level-max");
  }
  call.reply.Ok();
}

// Replies with the directives whose files have changed.
void RaftReloadSecrets(LocalCall& call) {
  const bool dry_run = call.argv.size() == 3 && resp::EqualsIgnoreCase(call.argv[2], "dryrun");
  if (call.argv.size() > 2 && !dry_run) return call.reply.Error(store::kErrSyntax);
  Node& node = call.node;
  Config reloaded = node.config();
  const Result<std::vector<std::string>> changed = ReloadSecretFiles(reloaded);
  if (!changed.ok()) return call.reply.Error("ERR " + changed.status().message());
  call.reply.Array(changed.value().size());
  for (const std::string& name : changed.value()) call.reply.Bulk(name);
  if (dry_run) return;
  const bool has_new_password = reloaded.password_in_file != node.config().password_in_file;
  node.config() = std::move(reloaded);
  if (has_new_password) node.file_edits().PasswordReloaded();
  for (const std::string& name : changed.value()) {
    node.Happened({"secret-reloaded", node.member().core().term(), {{"directive", name}}});
    node.host().Log(Host::Level::kNotice, "reloaded " + name);
  }
}

}  // namespace kvorum::server
