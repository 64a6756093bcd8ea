// SPDX-License-Identifier: Apache-2.0
//
// Directives about data that leave the cluster: into the archive, and to replicas.
#include "server/config/directive_rows.h"

namespace kvorum::server {
namespace {

constexpr std::string_view kFormNames[] = {"auto", "redis", "valkey"};  // by store::RdbForm

std::string SetRdbForm(Config& config, Words words) {
  for (size_t i = 0; i < std::size(kFormNames); ++i) {
    if (!resp::EqualsIgnoreCase(words[0], kFormNames[i])) continue;
    config.repl_rdb_form = static_cast<store::RdbForm>(i);
    return {};
  }
  return "argument(s) must be one of the following: auto, redis, valkey";
}

std::string GetRdbForm(const Config& config) {
  return std::string(kFormNames[static_cast<size_t>(config.repl_rdb_form)]);
}

constexpr Directive kRows[] = {
    Text<&Config::archive_dir>("archive-dir",
                               "Directory to archive the Raft log and snapshots in, for "
                               "point-in-time recovery. Empty: off."),
    Number<&Config::archive_interval_ms, 10, 3'600'000>(
        "archive-interval", "Milliseconds between writes to the archive.", kRuntime),
    Number<&Config::archive_max_age_s, 1, UINT32_MAX>(
        "archive-max-age", "Seconds for which the archive keeps its files.", kRuntime),
    Bytes<&Config::archive_max_bytes, 1U << 20, INT64_MAX>(
        "archive-max-size",
        "Archive size, in bytes, above which the oldest files are deleted early.", kRuntime),
    Number<&Config::flush_undo_s, 0, UINT32_MAX>(
        "flush-undo-time",
        "Seconds for which a node keeps the files that undo a FLUSHALL or FLUSHDB. 0: off.",
        kRuntime),
    Bytes<&Config::repl_backlog_bytes, 1, INT64_MAX>(
        "repl-backlog-size",
        "Bytes of the replication stream kept for partial resyncs of Redis replicas. At least 16mb "
        "are kept.",
        kRuntime),
    Number<&Config::repl_backlog_ttl_s, 0, INT64_MAX>(
        "repl-backlog-ttl",
        "The replication backlog for Redis replicas is freed after this many seconds without a "
        "connected replica. 0: never.",
        kRuntime),
    {.name = "repl-ping-replica-period",
     .doc = "Seconds between pings to Redis replicas.",
     .set = SetNumber<&Config::repl_ping_period_s, 0, INT64_MAX>,
     .get = GetNumber<&Config::repl_ping_period_s>,
     .runtime = true,
     .old_name = "repl-ping-slave-period"},
    {.name = "repl-field-deadlines",
     .doc = "Redis and Valkey replicate the TTLs of hash fields in different formats. This selects "
            "the format for a replica that does not report its version: auto, redis or valkey.",
     .set = SetRdbForm,
     .get = GetRdbForm,
     .runtime = true},
};

}  // namespace

std::vector<Directive> BackupDirectives() { return {std::begin(kRows), std::end(kRows)}; }

}  // namespace kvorum::server
