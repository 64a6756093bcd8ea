# SPDX-License-Identifier: Apache-2.0
"""Prints the Grafana dashboard. scripts/dashboard writes it to dashboards/kvorum.json."""
import json

from grafana_foundation_sdk.builders import dashboard
from grafana_foundation_sdk.cog.encoder import JSONEncoder
from grafana_foundation_sdk.models import dashboard as models
from panels import SOURCE, Panel, graph, tile, timeline

NODE = "{{instance}}"
PEER = "node {{peer}}"
JOB = 'job=~"$cluster"'
# Only kvorum_node_info has the shard, so the shard selects nodes by a join.
OTHER_SHARDS = f'kvorum_node_info{{{JOB},shard!~"$shard"}}'
HUNG = f"kvorum_gauges_age_seconds{{{JOB}}} > 5"


def series(name: str, match: str = "") -> str:
    prefix = "" if name.startswith("process_") else "kvorum_"
    return f'{prefix}{name}{{{JOB},instance=~"$node"{"," if match else ""}{match}}}'


def gauge(name: str, match: str = "") -> str:
    """Hung nodes are left out, because their gauges are stale."""
    return f"({series(name, match)} unless on (job, instance) ({OTHER_SHARDS} or {HUNG}))"


def rate(name: str, by: str = "", match: str = "") -> str:
    """$__rate_interval is one minute unless Grafana was told the scrape interval. If that holds only one
    sample, the last two are used, as long as the node is scraped."""
    counter = series(name, match)
    rates = f"(rate({counter}[$__rate_interval]) or irate({counter}[150s]) and {counter})"
    return f"sum by ({by}) ({rates} unless on (job, instance) {OTHER_SHARDS})"


def quantile(share: float, name: str, by: str = "") -> str:
    buckets = rate(f"{name}_latency_seconds_bucket", f"le, {by}" if by else "le")
    return f"histogram_quantile({share}, {buckets})"


def of_shards(name: str) -> str:
    """The best view that any running node has of each shard, whichever nodes are selected. A node that
    missed a split or migration still reports the old shards, so the node with the newest map names them."""
    views = f"kvorum_shard_up{{{JOB}}}"
    versions = (f"kvorum_shard_map_version{{{JOB}}} and on (instance) {views} "
                f"or on (instance) count by (instance) ({views})")
    return (f'max by (job, shard) (kvorum_{name}{{{JOB},shard=~"$shard"}} unless on (job, instance) {HUNG} '
            f"and on (shard) ({views} and on (instance) topk(1, {versions})))")


def each_node(name: str) -> dict[str, str]:
    return {NODE: rate(name, "instance") if name.endswith("_total") else gauge(name)}


def p50_p99(name: str) -> dict[str, str]:
    return {f"p50 {NODE}": quantile(0.5, name, "instance"), f"p99 {NODE}": quantile(0.99, name, "instance")}


HITS = rate("keyspace_hits_total")
HIT_RATE = f"{HITS} / ({HITS} + {rate('keyspace_misses_total')} > 0)"
ERRORS = rate("errors_total", match='code!="MOVED"')
MEMORY_LIMIT = f"({gauge('maxmemory_bytes')} > 0 or {gauge('maxmemory_hard_bytes')} > 0)"
# A full disk stops writes only at the leader, or if the leader says that a majority needs it.
REFUSES = (f'(kvorum_problem{{{JOB},problem=~"out_of_memory|shard_full"}} == 1 or '
           f'kvorum_problem{{{JOB},problem="disk_full"}} == 1 and on (instance) kvorum_raft_is_leader{{{JOB}}} == 1) '
           f"unless on (job, instance) ({OTHER_SHARDS} or {HUNG})")
SERVING = f"min({of_shards('shard_up')}) * (max({REFUSES}) or vector(2)) or vector(0)"
PROBLEMS = {f"{{{{problem}}}} {NODE}": f"{gauge('problem')} == 1",
            f"hung {NODE}": f"{series('gauges_age_seconds')} > bool 5 == 1",
            f"down {NODE}": f'1 - up{{{JOB},instance=~"$node"}} == 1 and on (job) '
                            f"last_over_time(kvorum_build_info{{{JOB}}}[1d])"}
# Each step is compared with the one before, so no election falls between two windows. A restart resets
# the count.
WON, STARTED = series("raft_elections_won_total"), series("process_start_time_seconds")
HAS_WON = (f"{WON} > 0 and ({WON} != {WON} offset $__interval or "
           f"{STARTED} > time() - $__interval_ms / 1000 or {STARTED} != {STARTED} offset $__interval)")

ROWS: dict[str, list[Panel]] = {
    "Overview": [
        tile("Serving", "none", "Whether every selected shard has a leader and accepts writes.", SERVING,
             states={0: ("Down", "red"), 1: ("Reads only", "orange"), 2: ("Yes", "green")}),
        tile("Requests per second", "reqps", "Replies to clients, including errors.",
             rate("replies_total"), color="text"),
        tile("Latency, p99", "s", "From the arrival of a request to its reply.",
             f"{quantile(0.99, 'command')} >= 0", steps=[(0.05, "orange"), (0.25, "red")]),
        tile("Errors per second", "reqps", "Error replies, without MOVED.", ERRORS, steps=[(0.01, "orange")]),
        tile("Memory used", "percentunit", "The fullest node. A cache that evicts is meant to be full.",
             f"max({gauge('store_bytes')} / {MEMORY_LIMIT})", color="text"),
        tile("Hit rate", "percentunit", "Key lookups that found the key.", HIT_RATE, color="text"),
        graph("Commands per second", "ops", "Includes the commands inside transactions and scripts.",
              {"{{command}}": f"{rate('commands_total', 'command')} > 0"}),
        graph("Latency by command, p99", "s", "Includes waiting for a leader, but not for a blocked key.",
              {"{{command}}": f"{quantile(0.99, 'command', 'command')} > 0"}),
        # Grafana shows an error in a timeline without series, so the first one always exists.
        timeline("Problems", "What each node reports.",
                 {"any": f"group({' or '.join(f'({problem})' for problem in PROBLEMS.values())}) or vector(0)",
                  **PROBLEMS},
                 {0: ("none", "green"), 1: ("problem", "red")}),
    ],
    "Elections and commits": [
        timeline("Role", "The Raft role of each node.", each_node("raft_role"),
                 {0: ("follower", "blue"), 1: ("candidate", "orange"), 2: ("leader", "green")}),
        graph("Elections", "short", "Elections started per minute.",
              {NODE: f"60 * {rate('raft_elections_started_total', 'instance')}"}),
        graph("Commit latency", "s", "From proposing a log entry until a majority has it on disk.",
              p50_p99("commit")),
        graph("Log entries committed per second", "ops", "One entry holds a batch of writes.",
              each_node("proposals_committed_total")),
        graph("Apply latency", "s", "The time to execute one log entry.", p50_p99("apply")),
        graph("Backlog", "short", "Log entries that wait to be committed or applied.",
              {f"not committed {NODE}": f"{gauge('raft_last_index')} - {gauge('raft_commit_index')}",
               f"not applied {NODE}": f"{gauge('raft_commit_index')} - {gauge('raft_applied_index')}"}),
    ],
    "Replication": [
        graph("Lag in time", "s", "The age of the oldest entry that a follower lacks.",
              {PEER: gauge("peer_lag_seconds"), NODE + " ({{cause}})": gauge("lag_seconds")}),
        graph("Lag in entries", "short", "Unknown until the follower has answered the leader.",
              {PEER: gauge("peer_lag_entries")}),
        graph("Round-trip time", "s", "Measured by the leader.", {PEER: gauge("peer_round_trip_seconds")}),
        graph("Peer traffic", "Bps", "Replication and forwarded commands.",
              {f"sent {NODE}": rate("peer_sent_bytes_total", "instance"),
               f"received {NODE}": rate("peer_received_bytes_total", "instance")}),
        graph("Snapshot transfers", "Bps", "Received by followers that were too far behind for the log.",
              each_node("snapshot_received_bytes_total")),
        graph("Clock offset", "s", "How far each wall clock is from the time that TTLs use.",
              {NODE: f"abs({gauge('clock_offset_seconds')})"}),
    ],
    "Clients": [
        graph("Reads per second", "ops", "Counted at the client's node.",
              {NODE: rate("operations_total", "instance", 'kind="read"')}),
        graph("Writes per second", "ops", "Counted at the client's node.",
              {NODE: rate("operations_total", "instance", 'kind="write"')}),
        graph("Errors by code", "reqps", "Empty while there are no errors.",
              {"{{code}}": f"{rate('errors_total', 'code')} > 0"}),
        graph("Connections", "short", "Open connections, and those that wait.",
              {**each_node("connected_clients"), "blocked": f"sum({gauge('blocked_clients')})",
               "waiting for a leader": f"sum({gauge('parked_clients')})",
               "with small socket buffers": f"sum({gauge('socket_limited_clients')})"}),
        graph("Waiting for admission", "short",
              "Clients that wait for their share of a resource, on average. Greedy clients wait here.",
              {"{{resource}}": rate("admission_wait_seconds_total", by="resource")}),
        graph("Client limits used", "percentunit", "At 100%, clients are refused or disconnected.",
              {f"maxclients {NODE}": f"{gauge('connected_clients')} / {gauge('maxclients')}",
               f"maxmemory-clients {NODE}":
                   f"{gauge('client_buffer_bytes')} / ({gauge('maxmemory_clients_bytes')} > 0)"}),
        graph("Pub/Sub buffer", "bytes", "Messages that are kept for other nodes. It grows while one is away.",
              each_node("pubsub_buffer_bytes")),
        graph("Subscribers disconnected", "ops", "They may have missed a message. The server log says why.",
              {NODE: rate("pubsub_gap_disconnections_total", "instance")}),
        graph("Client traffic", "Bps", "Requests and replies.",
              {"received": rate("received_bytes_total"), "sent": rate("sent_bytes_total")}),
        graph("Routing", "ops", "Commands that the client's node did not execute itself.",
              {"forwarded to the leader": rate("forwarded_total"), "retried": rate("forwards_resent_total"),
               "forwarded to another shard": rate("relayed_total"), "MOVED": rate("redirected_total"),
               "dropped after the client closed": rate("abandoned_commands_total")}),
        graph("New connections", "ops", "Per second.",
              {"accepted": rate("connections_received_total"), "refused": rate("connections_rejected_total"),
               "failed TLS handshakes": rate("tls_handshake_failures_total")}),
        graph("CPU", "percentunit", "100% is one core.", each_node("process_cpu_seconds_total")),
        graph("Audit log", "ops", "Lines per second. Lines are dropped while the output fails or is blocked.",
              {"written": rate("audit_lines_total"), "dropped": rate("audit_dropped_total")}),
    ],
    "Cache": [
        graph("Hits and misses", "ops", "Key lookups.",
              {"hits": HITS, "misses": rate("keyspace_misses_total")}),
        graph("Evictions and expiries", "ops", "Keys removed per second.",
              {"evicted": rate("evicted_keys_total"), "expired": rate("expired_keys_total")}),
        graph("Captured events", "ops", "Events of XCAPTURE rules. Lost ones were dropped, or trimmed unacknowledged.",
              {"captured": rate("capture_events_total"), "lost": rate("capture_lost_total")}),
        graph("Keys", "short", "Summed over the leaders of the selected shards.",
              {name: f"sum({gauge(metric)} and {gauge('raft_is_leader')} == 1)"
               for name, metric in (("all", "keys"), ("with a TTL", "expiring_keys"))}),
        graph("Data size", "bytes", "The limit is maxmemory, or else maxmemory-hard.",
              {**each_node("store_bytes"), "limit": f"min({MEMORY_LIMIT})"}),
        graph("Process memory", "bytes", "Resident memory. The limit is that of the smallest machine or container.",
              {**each_node("process_resident_memory_bytes"), "limit": f"min({gauge('memory_limit_bytes')} > 0)"}),
    ],
    "Search": [
        graph("Indexed documents", "short", "A document is left out if one of its values does not fit its field.",
              {**each_node("search_documents"), "left out": f"max({gauge('search_unfit_documents')})"}),
        graph("Search memory", "bytes", "Indexes count for maxmemory. Queries include their cursors.",
              {f"indexes {NODE}": gauge("search_index_bytes"), f"queries {NODE}": gauge("search_query_bytes")}),
        graph("Backfill progress", "percent", "The slowest index that each node is building, or 100% if there is none.",
              each_node("search_backfill_percent")),
        graph("Running queries", "short", "Queries that have begun and have no reply yet.",
              each_node("search_running_queries")),
        graph("Search indexes", "short", "A node cannot use an index that it is building or has dropped.",
              {"defined": f"max({gauge('search_indexes')})", f"building {NODE}": gauge("search_backfills"),
               f"without memory {NODE}": gauge("search_indexes_without_memory")}),
    ],
    "Disk": [
        graph("Free disk space", "bytes", "Below the limit, a leader refuses writes.",
              {**each_node("disk_free_bytes"), "limit": f"max({gauge('disk_reserved_bytes')})"}),
        graph("WAL fsync latency", "s", "Every write waits for one fsync on a majority of the nodes.",
              p50_p99("wal_fsync")),
        graph("WAL write rate", "Bps", "Appended to the write-ahead log.",
              each_node("wal_appended_bytes_total")),
        graph("WAL and snapshot size", "bytes", "The WAL includes spare files.",
              {f"WAL {NODE}": gauge("wal_bytes"), f"snapshot {NODE}": gauge("snapshot_bytes")}),
        graph("Log since the snapshot", "bytes", "A restart replays it. At the limit, a snapshot is due.",
              {**each_node("raft_log_since_snapshot_bytes"), "limit": f"max({gauge('raft_log_limit_bytes')})"}),
        graph("Outage without a snapshot", "s",
              "How long a member may be away, at the current write rate, and still catch up from this node's log. "
              "Shown up to a day.",
              {NODE: f"clamp_max({gauge('raft_log_retention_bytes')} / on (instance) "
                     f"clamp_min({rate('wal_appended_bytes_total', 'instance')}, 1), 86400)"}),
        graph("Snapshot age", "s", "0 until a node has written its first.",
              each_node("snapshot_age_seconds")),
    ],
    "Shards": [
        timeline("Shard state", "Shards are named by their hash slots.", {"{{shard}}": of_shards("shard_up")},
                 {0: ("down", "red"), 1: ("up", "green")}),
        graph("Voters up", "short", "A shard needs more than half of its voters.",
              {"{{shard}}": of_shards("shard_voters_up"),
               "limit {{shard}}": f"floor({of_shards('shard_voters')} / 2) + 1"}),
        graph("Cross-slot requests", "ops", "They fail once the cluster has several shards.",
              {"commands": rate("cross_slot_commands_total"),
               "scripts": f"max({rate('cross_slot_scripts_total', 'instance')})",
               "whole keyspace": rate("whole_keyspace_commands_total")}),
        graph("Slot migration jobs", "short", "Open jobs of each node's shard.",
              each_node("slot_migration_jobs")),
        graph("Slot migration speed", "Bps", "Sent by the source's leader. snapshot-rate limits the copy.",
              {NODE: rate("slot_migration_sent_bytes_total", "instance")}),
        graph("Slot migration memory", "bytes", "The source's backlog, and the keys that have arrived.",
              {"backlog": f"max({gauge('slot_migration_backlog_bytes')})",
               "arrived": f"max({gauge('slot_migration_staged_bytes')})"}),
    ],
    "Archive, migration and TLS": [
        graph("Archive lag", "short", "Log entries that are not archived. Empty without archive-dir.",
              {NODE: f"clamp_min({gauge('raft_commit_index')} - ({gauge('archive_index')} > 0), 0)"}),
        graph("Archive size", "bytes", "0 without archive-dir.", each_node("archive_bytes")),
        graph("Recovery window", "s", "How far back point-in-time recovery reaches. Empty without an archive.",
              {NODE: f"time() - ({gauge('archive_oldest_timestamp_seconds')} > 0)"}),
        graph("Migration lag", "bytes", "Imported from Redis, but not applied yet.",
              each_node("import_lag_bytes")),
        graph("Certificate validity", "s", "Time until the certificate expires. Empty without TLS.",
              {NODE: f"{gauge('tls_certificate_expiry_seconds')} < Inf"}),
    ],
}


def variable(name: str, query: str) -> dashboard.QueryVariable:
    return (dashboard.QueryVariable(name).label(name.capitalize()).datasource(SOURCE).query(query)
            .refresh(models.VariableRefresh.ON_TIME_RANGE_CHANGED).sort(models.VariableSort.NUMERICAL_ASC))


def with_all(choice: dashboard.QueryVariable) -> dashboard.QueryVariable:
    everything = models.VariableOption(True, "All", "$__all")
    return choice.multi(True).include_all(True).all_value(".+").current(everything)


def build() -> models.Dashboard:
    board = (
        dashboard.Dashboard("Kvorum").uid("kvorum").tags(["kvorum"]).editable().refresh("5s")
        .time("now-15m", "now").timezone("browser").tooltip(models.DashboardCursorSync.CROSSHAIR)
        .with_variable(dashboard.DatasourceVariable("datasource").label("Data source").type("prometheus"))
        # Grafana would replace a cluster that is down with another one.
        .with_variable(variable("cluster", "query_result(group by (job) (last_over_time(kvorum_build_info[1d])))")
                       .regex('/job="([^"]+)"/'))
        .with_variable(with_all(variable("shard", f"label_values(kvorum_shard_up{{{JOB}}}, shard)")))
        .with_variable(with_all(variable(
            "node", f'label_values(kvorum_node_info{{{JOB},shard=~"$shard"}}, instance)')))
        .annotation(dashboard.AnnotationQuery().name("Elections won").datasource(SOURCE).enable(True)
                    .icon_color("orange").expr(HAS_WON)))
    number = 0
    for title, row in ROWS.items():
        board.with_row(dashboard.Row(title).id(number := number + 1))
        for panel in row:
            board.with_panel(panel.id(number := number + 1))
    return board.build()


if __name__ == "__main__":
    document = json.loads(JSONEncoder().encode(build()))
    # The SDK lacks this field of Prometheus's annotations.
    document["annotations"]["list"][0]["titleFormat"] = f"{NODE} became the leader"
    print(json.dumps(document, sort_keys=True, indent=2))
