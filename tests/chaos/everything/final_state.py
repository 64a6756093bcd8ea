# SPDX-License-Identifier: Apache-2.0
"""After healing: the replica, a restored backup and the restored archive equal the cluster."""
from backups import check_backup
from deployment import PATIENCE_S, STAYING, TAGS
from kvorum_cluster import ReplyError, wait_until
from redis_server import content, info


def compare(name, expected, found, report):
    if len(expected) <= 2:  # the functions and the end marker
        report.add(f"the run did too little: no keys to compare with {name}")
    report.count("keys compared with the cluster", len(expected))
    for key in expected.keys() | found.keys():
        if expected.get(key) != found.get(key):
            report.add(f"{name} has {key} = {found.get(key)!s:.200}, the cluster {expected.get(key)!s:.200}")


def at_leader(cluster, tag, action):
    """Calls action(client), which must be idempotent: a busy machine can cause a failover at any time."""
    def attempt():
        try:
            with cluster.client(cluster.wait_for(tag)) as client:
                return [action(client)]
        except ReplyError as error:
            if error.word not in ("MOVED", "CLUSTERDOWN", "INDOUBT"):
                raise
            return None
    return wait_until(attempt, f"a stable leader for {tag}", PATIENCE_S)[0]


def end_marker(tag):
    return f"{{{tag}}}end"


def history_name(cluster, tag):
    """The name of the shard's history, once the archive has all of its entries."""
    leader = cluster.wait_for(tag)
    state = cluster.info(leader)
    with cluster.client(leader) as client:
        wait_until(lambda: int(info(client, "persistence")["archive_index"]) >= state["commit_index"],
                   f"the archive of {tag} is complete", PATIENCE_S)
    snapshot = wait_until(lambda: next(cluster.archive.glob(f"*-{state['group']}-*-*-*.snap"), None),
                          f"a snapshot of {tag} in the archive", PATIENCE_S)
    return "-".join(snapshot.name.split("-")[:2])


def check_copies(run, replica, backups):
    """Stops the cluster before the restores, because a restored node would contact the other shards."""
    cluster, report = run.cluster, run.report
    data, final_backups, histories = {}, {}, {}
    for tag in TAGS:
        at_leader(cluster, tag, lambda client, tag=tag: client("SET", end_marker(tag), 1))
        data[tag] = at_leader(cluster, tag, content)
        final_backups[tag] = backups.take(cluster.wait_for(tag), (tag,))
        histories[tag] = history_name(cluster, tag)
    compare("the replica", data[STAYING], replica.content_after(end_marker(STAYING)), report)
    run.stop_nodes()
    for tag in TAGS:
        if final_backups[tag]:
            compare(f"the backup of {tag}", data[tag], backups.restore(final_backups[tag].path), report)
        else:
            report.add(f"the backup of {tag} failed after healing")
        restored = backups.restore(cluster.archive, "--history", histories[tag])
        compare(f"the archive of {tag}", data[tag], restored, report)
    for backup in backups.during_faults:
        check_backup(backup, backups.restore_by_tag(backup), data, run.requests, report)
