// SPDX-License-Identifier: Apache-2.0
//
// RAFT: what this member knows of the group, its log and itself.
#include <vector>

#include "disk/files.h"
#include "server/commands/diagnosis.h"
#include "server/commands/families.h"
#include "server/commands/fields.h"
#include "server/commands/local_call.h"
#include "server/commands/shards.h"
#include "server/commands/slot_migration.h"
#include "server/commands/subcommands.h"
#include "server/config/cluster_id.h"
#include "server/config/cluster_nodes.h"
#include "server/config/limits.h"
#include "server/config/uniform_settings.h"
#include "server/node/acl/access.h"
#include "server/node/backup/backup_time.h"
#include "server/node/cluster/consistency_watch.h"
#include "server/node/cluster/feature_teller.h"
#include "server/node/cluster/liveness.h"
#include "server/node/cluster/neighbours.h"
#include "server/node/forward/carrier.h"
#include "server/node/session/statistics.h"
#include "server/node/topology/shard_map_cache.h"
#include "store/command/description.h"
#include "store/entry/envelope.h"

namespace kvorum::server {
namespace {

std::string_view RoleName(raft::RoleKind role) {
  switch (role) {
    case raft::RoleKind::kFollower:
      return "follower";
    case raft::RoleKind::kCandidate:
      return "candidate";
    case raft::RoleKind::kLeader:
      return "leader";
  }
  return "unknown";
}

std::string_view StateName(raft::Progress::State state) {
  switch (state) {
    case raft::Progress::State::kProbe:
      return "probe";
    case raft::Progress::State::kReplicate:
      return "replicate";
    case raft::Progress::State::kSnapshot:
      return "snapshot";
  }
  return "unknown";
}

// ---- RAFT INFO --------------------------------------------------------------------------------

// How old a follower's answers after READONLY may be: the entries that it knows to be committed and
// has not applied, and for how long it has lacked an entry or not heard the leader.
void AddReadLag(Fields& fields, const replica::Member& member) {
  const raft::Core& core = member.core();
  const Index committed = std::max(core.known_commit(), member.inbox().index());
  fields.Add("lag_entries", committed - std::min(committed, member.applied()));
  fields.Add("lag_cause", member.lag().is_severe() ? NameOf(member.lag().cause()) : "none");
  if (core.leader() == NodeId()) {
    fields.AddNull("lag_ms");
  } else {
    fields.Add("lag_ms",
               std::max(member.now().boot_us - core.heard_at(), member.lag().us()) / 1000);
  }
}

void AddGroup(Fields& fields, const Node& node) {
  const store::GroupState& group = node.machine().group();
  fields.Add("group", disk::Hex16(node.groups().branch().value()));
  fields.Add("groups", std::max<size_t>(node.groups().records().size(), 1));
  fields.Add("slots", group.own.slots.Text());
  fields.Add("closed_slots", group.child ? group.child->slots.Text() : "none");
  fields.AddBool("removes_moved_keys", group.sweeps());
  fields.Add("cross_slot_commands", node.stats().count().several_slots.Get());
  fields.Add("cross_slot_scripts", node.machine().stats().undeclared_slots.Get());
  fields.Add("whole_keyspace_commands", node.stats().count().whole_keyspace.Get());
}

void AddDiagnosis(Fields& fields, const Node& node) {
  const Diagnosis diagnosis = Diagnose(node);
  std::string names;
  for (size_t i = 0; i < std::size(kProblems); ++i) {
    if (!diagnosis.Has(static_cast<Problem>(i))) continue;
    names += (names.empty() ? "" : " ") + std::string(kProblems[i].name);
  }
  fields.AddBool("ready", diagnosis.ready());
  fields.Add("problems", names.empty() ? "none" : names);
  std::string silent;
  const auto add = [&](NodeId id) {
    silent += (silent.empty() ? "" : " ") + std::to_string(id.value());
  };
  for (const NodeId id : node.member().core().configuration().Members()) {
    if (node.liveness().IsSilent(id)) add(id);
  }
  for (const auto& [id, far] : node.groups().far_nodes()) {
    if (far.silent_s >= kSilentAfterS) add(id);
  }
  fields.Add("silent_nodes", silent.empty() ? "none" : silent);
}

void AddMaintenance(Fields& fields, const Node& node) {
  const Config& config = node.config();
  fields.Add("first_seed", config.auto_id ? AddressText(config.cluster_nodes.front()) : "none");
  NodeId removed = node.member().core().configuration().removed_up_to;
  for (const auto& [branch, record] : node.groups().all_records())
    removed = std::max(removed, HighestRemovedIdOf(record));
  fields.Add("highest_removed_id", removed);
  fields.Add("upgrade_hold", node.feature().hold().level);
  fields.Add("upgrade_serial", node.feature().hold().serial);
  const std::string obstacle = node.feature().ConversionObstacle();
  fields.Add("upgrade_needed", obstacle.empty() ? "none" : obstacle);
  fields.Add("last_backup_ms", node.backup_time().Newest());
  fields.AddBool("tls_reload_failed", node.host().TlsInForce().reload_failed);
  const MigrationStatus migration = MigrationStatusOf(node);
  fields.Add("slot_migration_jobs", migration.open_jobs);
  fields.Add("slot_migration", migration.text.empty() ? "none" : migration.text);
  const store::ImportState& import = node.machine().import();
  fields.Add("import", import.active() ? import.Description() : "none");
  fields.Add("peer_tls", std::string(kPeerTlsNames[static_cast<size_t>(config.peer_tls)]));
  fields.Add("settings_digest", uint64_t{DigestOfUniformSettings(config)});
  fields.Add("shard_number", config.auto_id ? config.shard_number : 0);
  std::string retired;
  for (const auto& [id, far] : node.groups().far_nodes()) {
    if (far.place && !node.groups().records().contains(far.branch))
      retired +=
          (retired.empty() ? "" : " ") + far.place->host + ":" + std::to_string(far.place->port);
  }
  fields.Add("retired_nodes", retired.empty() ? "none" : retired);
  std::string met;
  if (const disk::Acquaintances* const all = node.acquaintances()) {
    for (const NodeId id : all->ids()) met += (met.empty() ? "" : " ") + std::to_string(id.value());
  }
  fields.Add("met_nodes", met.empty() ? "none" : met);
}

void Info(LocalCall& call) {
  const replica::Member& member = call.node.member();
  const raft::Core& core = member.core();
  const raft::Options& options = core.options();
  const Config& config = call.node.config();
  Fields fields(call.reply.protocol());
  fields.Add("node_id", core.id());
  fields.Add("cluster_id", std::to_string(ClusterIdOf(config)));
  fields.Add("role", RoleName(core.role()));
  fields.AddBool("serves", member.Serves());
  fields.Add("term", core.term());
  fields.Add("vote", core.vote());
  fields.Add("leader", core.leader());
  fields.Add("voters", core.configuration().voters.size());
  fields.Add("learners", core.configuration().learners.size());
  fields.Add("membership",
             call.node.neighbours().Removed() ? "removed" : MembershipOf(core, core.id()));
  fields.Add("configuration_index", core.configuration_index());
  fields.AddBool("configuration_joint", core.configuration().IsJoint());
  fields.AddBool("may_vote", core.MayVote());
  fields.AddBool("transferring", core.IsTransferring());
  fields.Add("feature_level", call.node.machine().feature_level());
  fields.Add("feature_level_supported", call.node.machine().options().level_known);
  fields.Add("feature_level_max", config.feature_level_max);
  fields.AddBool("has_users",
                 call.node.access().table().exists() || call.node.access().IsLoadingUsers());
  fields.Add("commit_index", core.commit());
  fields.Add("applied_index", member.applied());
  fields.Add("last_index", core.log().last_index());
  fields.Add("durable_index", core.log().durable_index());
  fields.Add("snapshot_index", core.snapshot().index);
  fields.AddBool("snapshot_running", member.taker().running());
  fields.AddBool("restoring", member.restoring());
  fields.Add("log_first_index", member.stored_log().base + 1);
  fields.Add("log_entries", member.stored_log().entries);
  fields.Add("log_bytes", member.stored_log().bytes);
  fields.Add("uncommitted_bytes", core.uncommitted_bytes());
  fields.Add("proposals_pending", member.proposals_pending());
  fields.Add("proposals_committed", member.stats().proposals_committed.Get());
  fields.Add("proposals_failed", member.stats().proposals_failed.Get());
  fields.Add("carried_pending", call.node.carrier().pending());
  fields.Add("read_mode", config.lease_reads ? "lease" : "quorum");
  fields.Add("reads_by_lease", member.stats().reads_by_lease.Get());
  fields.Add("reads_by_quorum", member.stats().reads_by_quorum.Get());
  fields.Add("reads_by_leader", member.stats().reads_by_leader.Get());
  AddReadLag(fields, member);
  fields.Add("lease_duration_ms", member.core().lease_us() / 1000);
  fields.Add("clock_drift_percent", options.clock_drift_percent);
  fields.Add("leases_dropped", member.stats().leases_dropped.Get());
  fields.Add("clock_offset_ms", member.wall_ahead_ms());
  fields.Add("election_timeout_ms", core.election_timeout_us() / 1000);
  fields.Add("election_timeout_min_ms", options.election_timeout_us / 1000);
  fields.Add("election_timeout_max_ms", ElectionTimeoutMostMs(config));
  fields.Add("heartbeat_interval_ms", options.heartbeat_us / 1000);
  fields.Add("leader_priority", core.options().priority);
  fields.Add("handed_over_wish", member.stats().handed_over_wish.Get());
  fields.Add("disk_waits_us", member.health().disk_waits(member.now().boot_us));
  fields.Add("handed_over_sick",
             member.stats().handed_over_disk.Get() + member.stats().handed_over_full.Get() +
                 member.stats().handed_over_loop.Get() + member.stats().handed_over_link.Get());
  fields.Add("state_checked_index", call.node.watch().newest().index);
  fields.Add("state_divergences", call.node.watch().stats().divergences.Get());
  fields.Add("elections_started", core.stats().elections_started.Get());
  fields.Add("elections_won", core.stats().elections_won.Get());
  fields.Add("leader_changes", core.stats().leader_changes.Get());
  AddGroup(fields, call.node);
  AddDiagnosis(fields, call.node);
  AddMaintenance(fields, call.node);
  fields.WriteTo(call.reply);
}

// ---- RAFT NODES -------------------------------------------------------------------------------

// Facts about another member that only a leader knows. On a follower all of it is null.
void AddProgress(Fields& fields, const Node& node, NodeId id) {
  const raft::Core& core = node.member().core();
  const Index last = core.log().last_index();
  if (id == core.id()) {
    fields.Add("match_index", core.log().durable_index());
    fields.Add("next_index", last + 1);
    fields.Add("lag", last - core.log().durable_index());
    fields.Add("last_contact_ms", 0);
    fields.Add("round_trip_us", 0);
    fields.Add("state", "self");
    fields.Add("priority", core.options().priority);
    return;
  }
  const raft::Progress* progress = core.ProgressOf(id);
  if (progress == nullptr) {
    for (const std::string_view name : {"match_index", "next_index", "lag", "last_contact_ms",
                                        "round_trip_us", "state", "priority"}) {
      fields.AddNull(name);
    }
    return;
  }
  fields.Add("match_index", progress->match());
  fields.Add("next_index", progress->next());
  fields.Add("lag", last - std::min(last, progress->match()));
  fields.Add("last_contact_ms", (node.now().boot_us - progress->last_heard()) / 1000);
  fields.Add("round_trip_us", progress->round_trip());
  fields.Add("state", StateName(progress->state()));
  fields.Add("priority", progress->priority());
}

// The level that a member may be raised to. Members stop telling it when there is no higher level.
void AddFeature(Fields& fields, const Node& node, NodeId id) {
  const replica::Member& member = node.member();
  const bool known = id == member.core().id() || member.core().IsLeader();
  const store::FeatureLevel level = node.machine().feature_level();
  const std::optional<store::FeatureLevel> can =
      id == member.core().id() ? node.feature().Can() : member.FeatureOf(id);
  const bool silent = level < node.machine().options().level_known && !can;
  if (!known || silent) return fields.AddNull("feature_level_max");
  fields.Add("feature_level_max", std::max(level, can.value_or(level)));
}

void Nodes(LocalCall& call) {
  const raft::Core& core = call.node.member().core();
  const raft::Configuration::Ids members = core.configuration().Members();
  call.reply.Array(members.size());
  for (const NodeId id : members) {
    const Address address = AddressFor(call, id);
    const std::optional<NodeAddress> place = call.node.neighbours().PlaceOf(id);
    const bool self = id == core.id();
    Fields fields(call.reply.protocol());
    fields.Add("id", id);
    fields.Add("name", ClusterNodeName(ClusterIdOf(call.node.config()), id));
    fields.Add("address", address.host + ":" + std::to_string(address.port));
    if (!place || place->peer_port == 0) {
      fields.AddNull("peer_address");
    } else {
      fields.Add("peer_address", place->host + ":" + std::to_string(place->peer_port));
    }
    fields.Add("role", self                        ? RoleName(core.role())
                       : core.leader() == NodeId() ? "unknown"
                       : core.leader() == id       ? "leader"
                                                   : "follower");
    fields.Add("membership", MembershipOf(core, id));
    fields.AddBool("connected", self || call.node.wire().IsConnected(id));
    AddProgress(fields, call.node, id);
    AddFeature(fields, call.node, id);
    const uint64_t incarnation = call.node.IncarnationOf(id);
    incarnation == 0 ? fields.AddNull("incarnation")
                     : fields.Add("incarnation", disk::Hex16(incarnation));
    fields.WriteTo(call.reply);
  }
}

// ---- RAFT LOG ---------------------------------------------------------------------------------

// The bytes in a printable and short form.
std::string Shown(std::string_view bytes) {
  constexpr std::string_view kHex = "0123456789abcdef";
  std::string text;
  for (const char c : bytes.substr(0, kRaftLogArgumentBytes)) {
    const auto byte = static_cast<unsigned char>(c);
    if (c == '\\') {
      text += "\\\\";
    } else if (c == '\n') {
      text += "\\n";
    } else if (c == '\r') {
      text += "\\r";
    } else if (byte < 0x20 || byte > 0x7E) {
      text += "\\x";
      text += kHex[byte >> 4];
      text += kHex[byte & 0xF];
    } else {
      text += c;
    }
  }
  if (bytes.size() > kRaftLogArgumentBytes) {
    text += "... (" + std::to_string(bytes.size() - kRaftLogArgumentBytes) + " more bytes)";
  }
  return text;
}

void WriteCommand(resp::Reply& reply, std::string_view name,
                  const store::EnvelopeCommand& command) {
  const size_t arguments = command.args.size() - 1;
  const size_t shown = std::min(arguments, kRaftLogArguments);
  reply.Array(1 + shown + (shown < arguments ? 1 : 0));
  reply.Bulk(name);
  for (size_t i = 1; i <= shown; ++i) reply.Bulk(Shown(command.args[i]));
  if (shown < arguments) {
    reply.Bulk("... (" + std::to_string(arguments - shown) + " more arguments)");
  }
}

void WriteEntry(LocalCall& call, const raft::Entry& entry) {
  const bool batch = entry.type == raft::EntryType::kBatch;
  resp::Reply& reply = call.reply;
  reply.Map(batch ? 7 : 4);
  reply.Bulk("index");
  reply.Integer(Signed(entry.index));
  reply.Bulk("term");
  reply.Integer(Signed(entry.term));
  reply.Bulk("type");
  reply.Bulk(batch ? "batch" : entry.type == raft::EntryType::kConfig ? "config" : "noop");
  reply.Bulk("bytes");
  reply.Integer(Signed(entry.payload.size()));
  if (!batch) return;
  store::EnvelopeReader reader(entry.payload.view());
  reply.Bulk("time_ms");
  reply.Integer(reader.log_time());
  reply.Bulk("command_count");
  reply.Integer(reader.count());
  std::string commands;
  size_t count = 0;
  resp::Reply writer(&commands, reply.protocol());
  store::EnvelopeCommand command;
  while (count < kRaftLogCommands && reader.Next(command)) {
    const CommandRow* row = call.node.commands().Find(command.opcode);
    if (row != nullptr) command.args = store::WithoutSecrets(*row, command.args);
    WriteCommand(writer, row == nullptr ? std::string_view("?") : row->name, command);
    ++count;
  }
  reply.Bulk("commands");
  reply.Array(count);
  reply.Raw(commands);
}

void Log(LocalCall& call) {
  const std::optional<size_t> most = CountArgument(call, kRaftLogDefault, kRaftLogMax);
  if (!most) return;
  const raft::Log& log = call.node.member().core().log();
  const uint64_t there = log.last_index() - log.evicted_index();
  const uint64_t count = std::min<uint64_t>(there, *most);
  call.reply.Array(count);
  for (Index index = log.last_index() - count + 1; index <= log.last_index(); ++index) {
    WriteEntry(call, log.At(index));
  }
}

void Snapshot(LocalCall& call) {
  if (call.node.member().taker().running()) {
    return call.reply.Error("ERR Background save already in progress");
  }
  call.node.member().RequestSnapshot();
  call.reply.Simple("Background saving started");
}

constexpr uint32_t kFlagsAdmin = kFlagsLocal | store::kFlagAdmin;

constexpr CommandRow kSubcommands[] = {
    {.name = "raft|info",
     .arity = 2,
     .flags = kFlagsLocal | store::kAclDangerous | store::kFlagWhileJoining,
     .scope = Scope::kNode,
     .docs = {"Shows this node's role, term, Raft log and leader.", "7.2.0", "raft", "O(1)"},
     .local = Info},
    {.name = "raft|nodes",
     .arity = 2,
     .flags = kFlagsLocal | store::kAclDangerous | store::kFlagWhileJoining,
     .scope = Scope::kShard,
     .docs = {"Lists the shard's members and, on the leader, their replication progress.", "7.2.0",
              "raft", "O(N), for N nodes."},
     .local = Nodes},
    {.name = "raft|identity",
     .arity = -2,
     .flags = kFlagsLocal | store::kFlagNoAuth | store::kFlagWhileJoining,
     .scope = Scope::kNode,
     .docs = {"Returns this node's identity, or its id if it has met a node with one of these "
              "identities.",
              "7.2.0", "raft", "O(N), for N identities."},
     .syntax = "[identity ...]",
     .local = RaftIdentity},
    {.name = "raft|add",
     .arity = -4,
     .flags = kFlagsAdmin | store::kFlagBlocking | store::kFlagNoMulti,
     .scope = Scope::kShard,
     .docs = {"Adds a node as a learner. Without LEARNER it becomes a voter once it has caught up.",
              "7.2.0", "raft", "O(N), for N nodes."},
     .syntax = "node host:port@peer-port [LEVEL level:integer] [INCARNATION incarnation] [LEARNER]",
     .local = RaftAdd},
    {.name = "raft|join",
     .arity = -5,
     .flags = kFlagsAdmin | store::kFlagNoMulti | store::kFlagWhileJoining,
     .scope = Scope::kShard,
     .docs = {"Asks for a node id. Sent by nodes with node-id auto.", "7.2.0", "raft",
              "O(N), for N nodes."},
     .syntax = "host:port@peer-port INCARNATION incarnation [LEVEL level:integer] "
               "[ABOVE node] [REPLACES node] [CLUSTER cluster] [FORMERLY node incarnation] "
               "[LEARNER] [SHARD number:integer]",
     .local = RaftJoin},
    {.name = "raft|remove",
     .arity = -3,
     .flags = kFlagsAdmin | store::kFlagBlocking | store::kFlagNoMulti,
     .scope = Scope::kShard,
     .docs = {"Removes a member permanently. Its id cannot be used again.", "7.2.0", "raft",
              "O(N), for N nodes."},
     .syntax = "node [FORCE]",
     .local = RaftRemove},
    {.name = "raft|promote",
     .arity = -3,
     .flags = kFlagsAdmin | store::kFlagBlocking | store::kFlagNoMulti,
     .scope = Scope::kShard,
     .docs = {"Turns a learner into a voter.", "7.2.0", "raft", "O(N), for N nodes."},
     .syntax = "node [FORCE]",
     .local = RaftPromote},
    {.name = "raft|demote",
     .arity = -3,
     .flags = kFlagsAdmin | store::kFlagBlocking | store::kFlagNoMulti,
     .scope = Scope::kShard,
     .docs = {"Turns a voter into a learner.", "7.2.0", "raft", "O(N), for N nodes."},
     .syntax = "node [FORCE]",
     .local = RaftDemote},
    {.name = "raft|divide",
     .arity = -4,
     .flags = kFlagsAdmin | store::kFlagBlocking | store::kFlagNoMulti,
     .scope = Scope::kShard,
     .docs = {"Splits the shard: the named learners become a new shard with a range of slots.",
              "7.2.0", "raft", "O(N), for N slots."},
     .syntax = "node [node ...] <SLOTS first:integer last:integer | KEYS percent | "
               "EMPTY [SHARD number:integer]> [DRYRUN] [FORCE]",
     .local = RaftDivide,
     .alias = "raft|split"},
    {.name = "raft|slotsizes",
     .arity = -2,
     .flags = kFlagsAdmin,
     .scope = Scope::kShard,
     .docs = {"Lists this shard's slots that have keys, with their keys and estimated bytes.",
              "9.0.0", "raft", "O(N), for N slots."},
     .syntax = "[first:integer last:integer]",
     .local = RaftSlotSizes},
    {.name = "raft|retire",
     .arity = -2,
     .flags = kFlagsAdmin | store::kFlagBlocking | store::kFlagNoMulti,
     .scope = Scope::kShard,
     .docs = {"Removes a shard without slots from the cluster.", "9.0.0", "raft",
              "O(N), for N shards."},
     .syntax = "[shard FORCE]",
     .local = RaftRetire},
    {.name = "raft|begin",
     .arity = 2,
     .flags = kFlagsAdmin | store::kFlagBlocking | store::kFlagNoMulti,
     .scope = Scope::kNode,
     .docs = {"Stops waiting for missing nodes at a bootstrap, or for shards after a restore.",
              "7.2.0", "raft", "O(N), for N shards."},
     .local = RaftBegin},
    {.name = "raft|groups",
     .arity = 2,
     .flags = kFlagsLocal | store::kAclDangerous,
     .scope = Scope::kShard,
     .docs = {"Lists all shards with their slots, nodes and leaders.", "7.2.0", "raft",
              "O(N), for N nodes."},
     .local = RaftGroups,
     .alias = "raft|shards"},
    {.name = "raft|log",
     .arity = -2,
     .flags = kFlagsAdmin,
     .scope = Scope::kNode,
     .docs = {"Shows the last entries of the Raft log, 10 by default, oldest first.", "7.2.0",
              "raft", "O(N), for N entries."},
     .syntax = "[count]",
     .local = Log,
     .reach = store::Reach::kAllKeys},
    {.name = "raft|snapshot",
     .arity = 2,
     .flags = kFlagsAdmin,
     .scope = Scope::kNode,
     .docs = {"Starts a snapshot of this node in the background.", "7.2.0", "raft", "O(1)"},
     .local = Snapshot},
    {.name = "raft|backup",
     .arity = -2,
     .flags = kFlagsAdmin | store::kFlagBlocking | store::kFlagNoMulti,
     .scope = Scope::kShard,
     .docs = {"Takes a snapshot, or reads a part of its file. Used by kvorum-tool backup.", "7.2.0",
              "server", "O(N), for N bytes."},
     .syntax = "[DONE | MARK milliseconds:integer | UNMARK | FLUSHES | KEEP | "
               "UNDO entry:integer [file from:integer] | index term offset]",
     .local = RaftBackup,
     .reach = store::Reach::kAllKeys},
    {.name = "raft|resume-expiry",
     .arity = 2,
     .flags = kFlagsAdmin | store::kFlagNoMulti,
     .scope = Scope::kShard,
     .docs = {"Lets keys expire again after a restore.", "7.2.0", "server", "O(1)"},
     .local = RaftResumeExpiry},
    {.name = "raft|end-stream",
     .arity = 2,
     .flags = kFlagsAdmin | store::kFlagNoMulti,
     .scope = Scope::kShard,
     .docs = {"Ends the replication stream. Each Redis replica then needs a full sync.", "7.2.0",
              "server", "O(1)"},
     .local = RaftEndStream},
    {.name = "raft|digest",
     .arity = 2,
     .flags = kFlagsLocal | store::kAclDangerous,
     .scope = Scope::kNode,
     .docs = {"Shows the latest consistency checksum, and up to where other members agreed.",
              "7.2.0", "raft", "O(N), for N nodes."},
     .local = RaftDigest},
    {.name = "raft|events",
     .arity = -2,
     .flags = kFlagsLocal | store::kAclDangerous | store::kAclAdmin,
     .scope = Scope::kNode,
     .docs = {"Shows this node's last elections, role changes and snapshots, 32 by default.",
              "7.2.0", "raft", "O(N), for N events."},
     .syntax = "[count]",
     .local = RaftEvents},
    {.name = "raft|transfer",
     .arity = -2,
     .flags = kFlagsAdmin | store::kFlagBlocking | store::kFlagNoMulti,
     .scope = Scope::kShard,
     .docs = {"Transfers leadership to a node, or to the most advanced follower, and waits for it.",
              "7.2.0", "raft", "O(1)"},
     .syntax = "[node]",
     .local = RaftTransfer},
    {.name = "raft|upgrade",
     .arity = -4,
     .flags = kFlagsAdmin | store::kFlagNoMulti,
     .scope = Scope::kShard,
     .docs = {"Holds the feature level, or lets it rise. Used by kvorum-tool upgrade.", "7.2.0",
              "raft", "O(1)"},
     .syntax = "serial:integer <HOLD level:integer | FINALIZE>",
     .local = RaftUpgrade},
    {.name = "raft|reload-secrets",
     .arity = -2,
     .flags = kFlagsAdmin | store::kFlagNoMulti,
     .scope = Scope::kNode,
     .docs = {"Reads this node's cluster-secret-file and requirepass-file again.", "7.2.0",
              "server", "O(1)"},
     .syntax = "[DRYRUN]",
     .local = RaftReloadSecrets},
    {.name = "raft|help",
     .arity = 2,
     .flags = store::kFlagLoading | store::kFlagStale,
     .scope = Scope::kConnection,
     .docs = {"Lists the subcommands.", "7.2.0", "raft", "O(1)"},
     .local = LocalHelp},
};
static_assert(store::ValidRows(kSubcommands));

constexpr CommandRow kRows[] = {
    {.name = "raft",
     .arity = -2,
     .docs = {"Inspects and administers the shard's Raft group.", "7.2.0", "raft",
              "That of the subcommand."},
     .subcommand_rows = kSubcommands,
     .subcommand_count = std::size(kSubcommands)},
};
static_assert(store::ValidRows(kRows));

}  // namespace

std::span<const CommandRow> RaftCommands() { return kRows; }

}  // namespace kvorum::server
