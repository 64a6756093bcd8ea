# SPDX-License-Identifier: Apache-2.0
"""One pipeline of clients_test.py, and the waiters that it wakes.

The reference server runs it request by request. Kvorum gets it in one piece, except where the manual lets a
request see the moment between a push and its waiter's pop. There the test first awaits the waiter's reply."""
from clients_connections import KVORUM, REDIS, Participant, text_of
from clients_differences import documented
from kvorum_cluster import wait_until
from route_pipelines import Step
from spread_connections import Twins, step

MOVES = (b"BLMOVE", b"BRPOPLPUSH")
# They must not take what is due to a waiter, and their replies show only what they took.
REMOVALS = (b"LPOP", b"RPOP", b"LMPOP", b"LREM", b"LTRIM", b"ZPOPMIN", b"ZPOPMAX", b"ZMPOP", b"ZREM",
            b"ZREMRANGEBYRANK", b"ZREMRANGEBYSCORE", b"XREADGROUP", b"XTRIM", b"DEL", b"UNLINK",
            b"BLPOP", b"BRPOP", b"BLMPOP", b"BZPOPMIN", b"BZPOPMAX", b"BZMPOP")
GROUP_CHANGES = {b"XGROUP", b"XREADGROUP", b"XACK", b"XNACK", b"XSETID"}


def is_compound(request: Step) -> bool:
    return request.command[0].upper().startswith((b"MULTI", b"EVAL", b"FCALL"))


class SeveralOutcomes(Exception):
    """For this request, the manual allows another outcome than the reference server's. The test resets both."""


def has_several_outcomes(request: list[Step], woken: dict[Participant, list[bytes]]) -> bool:
    pops = [waiter.waiting[0] for waiter in woken]
    moves = any(pop.command[0] in MOVES for pop in pops)
    named = {word for each in request for word in each.command} if is_compound(request[0]) else set()
    # A move's push may come between an earlier push to its destination and the pop there.
    if moves and len(pops) > (1 if named else 2):
        return documented("late pop")
    # If both keys of a waiter get elements at once, Redis 7.0 serves the one that got them first.
    feeds_both = any(len(pop.keys) > 1 and pop.command[0] not in MOVES and (moves or named >= {*pop.keys})
                     for pop in pops)
    # It also wakes a stream's waiters if the new entries are already gone.
    is_empty = any(replies[0].endswith(b"*0\r\n") for replies in woken.values())
    return (feeds_both or is_empty) and documented("references disagree")


class Pipeline:
    """`witness`: an idle connection at the sender's node."""

    def __init__(self, sender: Participant, everyone: list[Participant], witness: Twins) -> None:
        self.sender, self.everyone, self.witness = sender, everyone, witness
        self.answered: list[tuple[Step, bytes]] = []  # by the reference server only
        self.woken: dict[Participant, list[bytes]] = {}  # with the reference server's replies

    def may_overtake_pop(self, request: Step) -> bool:
        if not self.woken:
            return False
        if any(is_compound(earlier) for earlier, _ in self.answered) or is_compound(request):
            return documented("scripts overtake")
        if any(replies[0].startswith(b"-") for replies in self.woken.values()):
            return documented("late pop")  # which error it gets depends on what it finds then
        name, pops = request.command[0].upper(), [waiter.waiting[0].command for waiter in self.woken]
        if name == b"XADD" and all(b" COUNT 1 " in b" ".join(pop) for pop in pops):
            return False
        # The push of a move is as late as its pop.
        return (name not in REMOVALS or any(pop[0] in MOVES for pop in pops)) and documented("late pop")

    def add(self, steps: list[Step], may_block: bool = False) -> None:
        """`steps`: a transaction, or a command and perhaps local commands behind it."""
        sender = self.sender
        if steps[0].command == (b"MULTI",):
            if sender.may_abort:
                self.add([step("UNWATCH")])
            sender.watched, sender.may_abort = set(), False
        if self.may_overtake_pop(steps[0]):
            self.flush()
        self.note_disputed_changes(sender, steps)
        sender.write(REDIS, steps)
        if may_block:
            self.await_reply_or_block(REDIS)
            if not sender.has_reply(REDIS):
                sender.waiting = steps
                return
        self.answered += [(each, sender.read(REDIS, each)) for each in steps]
        woken = {one: one.reference_replies() for one in self.everyone
                 if one.waiting and one not in self.woken and not one.is_blocked(REDIS, self.witness)}
        if has_several_outcomes(steps, woken):
            raise SeveralOutcomes
        for waiter in woken:
            self.note_disputed_changes(waiter, waiter.waiting)
        self.woken |= woken

    def note_disputed_changes(self, author: Participant, steps: list[Step]) -> None:
        """Looks for commands that only one server may count as a change, for waiters, WATCH and tracking."""
        for each in steps:
            self.note_disputed_changes(author, list(each.queued))
            name = each.command[0].upper()
            if b"SETID" in map(bytes.upper, each.command) and documented("rewound group") and any(
                    one.waiting[0].keys == each.keys for one in self.everyone if one.waiting):
                raise SeveralOutcomes
            changes_group = name in GROUP_CHANGES and documented("watched groups")
            changes_all = name in (b"FLUSHDB", b"FLUSHALL", b"SWAPDB") and documented("watched database")
            # Redis counts a trim that removes nothing, and Valkey does not.
            trims = name == b"LTRIM" and documented("references disagree")
            for client in self.everyone:
                if (changes_all and client.watched) or ((changes_group or trims) and client.watched & {*each.command}):
                    client.may_abort = True
                if trims or (changes_group and client is author and "NOLOOP" in client.role.tracking):
                    client.disputed.update(each.command)

    def await_reply_or_block(self, side: int) -> None:
        wait_until(lambda: self.sender.has_reply(side) or self.sender.is_blocked(side, self.witness),
                   "a reply, or a blocked client", pause=0.001)

    def flush(self) -> None:
        sender = self.sender
        if steps := [each for each, _ in self.answered] + sender.waiting:
            sender.note(text_of(steps) + " (blocks)" * bool(sender.waiting))
        sender.write(KVORUM, steps)
        for each, theirs in self.answered:
            sender.expect(each, theirs)
        for waiter, replies in self.woken.items():
            waiter.end_wait(replies)
        self.answered, self.woken = [], {}
        if sender.waiting:
            self.await_reply_or_block(KVORUM)
