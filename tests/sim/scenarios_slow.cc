// SPDX-License-Identifier: Apache-2.0
//
// The promises about slow members and overload (docs/guarantees.md), as liveness properties.
#include <algorithm>
#include <list>
#include <set>

#include "server/commands/diagnosis.h"
#include "tests/sim/scenario.h"
#include "tests/sim/talker.h"

namespace kvorum::sim {
namespace {

constexpr Micros kOneSecond = 1'000'000;

class SlowStory {
 public:
  explicit SlowStory(Lab& lab, uint64_t log_bytes = 64 << 20) : lab_(lab) {
    lab.plan.election_most = 10;
    lab.plan.segment_bytes = 1 << 20;
    lab.plan.snapshot_log_bytes = log_bytes;
    leader = lab.Begin();
    const size_t which = lab.rng.Below(2);
    slow = lab.Others(leader)[which];
    other = lab.Others(leader)[1 - which];
    lab.Run(kOneSecond / 2);
    term_ = lab.term();
  }

  [[nodiscard]] const replica::Member& member(NodeId id) { return lab_.node(id).node().member(); }
  // Empty if the node is ready.
  [[nodiscard]] std::string NotReady(NodeId id) {
    const server::Diagnosis diagnosis = server::Diagnose(lab_.node(id).node());
    return diagnosis.ready() ? "" : diagnosis.findings.front().Text();
  }

  // A client writes so many values, one after the other. Each write must succeed.
  void Write(NodeId at, int count, size_t bytes, Micros pause = 0) {
    std::string value(bytes, '\0');
    for (char& c : value) c = static_cast<char>('A' + lab_.rng.Below(58));
    ++writers_;
    Talker& talker = talkers_.emplace_back(lab_, at);
    Continue(talker, {"SET", "bulk" + std::to_string(talkers_.size()), value}, count, pause);
  }
  void AwaitWriters() {
    lab_.Expect(lab_.Until([this] { return writers_ == 0; }, 60 * kOneSecond), "all writes end");
  }
  void AwaitEqual(Micros patience) {
    const auto equal = [this] { return member(slow).applied() == member(leader).applied(); };
    lab_.Expect(lab_.Until(equal, patience), "the slow member catches up");
  }
  void ExpectSameLeader() { lab_.Expect(lab_.term() == term_, "the leader stays"); }
  // Runs until the writers have finished.
  void ExpectCalm() {
    for (int i = 0; i < 600 && writers_ > 0 && !lab_.failed(); ++i) {
      lab_.Run(kOneSecond / 10);
      for (const NodeId id : lab_.world().Ids()) {
        if (lab_.node(id).alive()) lab_.Expect(NotReady(id).empty(), "ready, but " + NotReady(id));
      }
    }
    AwaitWriters();
    ExpectSameLeader();
  }
  // A tenth of a processor, in bursts.
  void Throttle(NodeId id, Micros length) {
    for (Micros at = lab_.Random(0, 100'000); at < length; at += 100'000)
      lab_.world().events().After(at, [&node = lab_.node(id)] { node.Pause(90'000); });
  }
  void LimitLinksOf(NodeId id, uint64_t bytes_per_s) {
    for (const NodeId peer : lab_.Others(id)) {
      lab_.network().Slow(id, peer, 0, bytes_per_s);
      lab_.network().Slow(peer, id, 0, bytes_per_s);
    }
  }

  NodeId leader;
  NodeId slow;
  NodeId other;

 private:
  void Continue(Talker& talker, const Talker::Words& words, int left, Micros pause) {
    if (left == 0) {
      --writers_;
      return;
    }
    talker.Say(words, [=, this, &talker](const std::string& reply) {
      lab_.Expect(reply == "+OK\r\n", "a write gets OK, but got " + reply);
      lab_.world().events().After(pause, [=, this, &talker, alive = std::weak_ptr(alive_)] {
        if (!alive.expired()) Continue(talker, words, left - 1, pause);
      });
    });
  }

  Lab& lab_;
  Term term_;
  std::list<Talker> talkers_;
  int writers_ = 0;
  std::shared_ptr<bool> alive_ = std::make_shared<bool>();
};

void DiskHangs(Lab& lab) {
  SlowStory story(lab);
  const bool of_leader = lab.rng.OneIn(1, 2);
  const NodeId stuck = of_leader ? story.leader : story.slow;
  Talker user(lab, stuck);
  Talker cache(lab, stuck);
  Talker subscriber(lab, stuck);
  Talker worker(lab, stuck);
  cache.Ask({"HELLO", "3"});
  cache.Ask({"CLIENT", "TRACKING", "ON"});
  subscriber.Ask({"SUBSCRIBE", "news"});
  worker.Ask({"BLPOP", "jobs", "0"}, 50'000);
  lab.node(stuck).StickDisk(9 * kOneSecond);
  story.Write(story.other, 60, 100'000, 20'000);
  story.AwaitWriters();
  lab.Expect(lab.leader() != stuck, "a slow leader hands over");
  lab.Expect(user.Ask({"SET", "price", "2"}, 100'000) == "+OK\r\n", "writes are forwarded");
  lab.Expect(user.Ask({"GET", "price"}, 400'000) == "$1\r\n2\r\n", "reads are forwarded");
  lab.Expect(user.Ask({"LPOP", "none"}, 100'000) == "$-1\r\n", "so are writes without effect");
  user.Ask({"RPUSH", "list", "a"});
  lab.Expect(user.Ask({"BLPOP", "list", "0"}, 100'000).ends_with("a\r\n"),
             "a pop finds its element");
  lab.Expect(user.Ask({"BLPOP", "list", "0.1"}) == "*-1\r\n", "or times out as usual");
  lab.Expect(cache.Ask({"SET", "price", "3"}, 100'000).find("+OK") != std::string::npos,
             "and those of a client with a cache");
  lab.Expect(story.NotReady(stuck).empty() && !subscriber.closed(), "a short lag releases nobody");
  lab.Expect(user.Ask({"WATCH", "price"}, 6 * kOneSecond).starts_with("-CLUSTERDOWN"),
             "a command that cannot be forwarded gets an error");
  lab.Expect(story.NotReady(stuck).ends_with("disk"), "the node names the cause");
  lab.Expect(cache.closed() && subscriber.closed() && worker.closed(), "listeners are released");
  lab.Expect(lab.network().SentBytes(lab.leader(), stuck) < 7'200'000, "nothing is sent twice");
  lab.Expect(lab.Until([&] { return story.NotReady(stuck).empty(); }, 4 * kOneSecond),
             "ready again");
}

void ThinLinkCatchesUp(Lab& lab) {
  SlowStory story(lab);
  const uint64_t rate = 500'000 + lab.rng.Below(3'000'000);
  story.LimitLinksOf(story.slow, rate);
  story.Write(story.leader, 50, 100'000);
  story.Write(story.leader, 100, 10'000, 50'000);
  lab.Run(kOneSecond / 2);
  lab.Expect(Talker(lab, story.slow).Ask({"INCR", "n"}, 100'000) == ":1\r\n",
             "replies pass the entries");
  story.AwaitWriters();
  story.AwaitEqual(static_cast<Micros>(4'000'000 * kOneSecond / rate));
  lab.Expect(lab.network().SentBytes(story.leader, story.slow) < 7'200'000, "each byte about once");
  story.ExpectSameLeader();
}

// A pause makes the leader check for lost pieces, although none is lost.
void SnapshotToAPausingNode(Lab& lab) {
  SlowStory story(lab, 1 << 20);
  lab.Kill(story.slow);
  lab.Run(kOneSecond);
  for (int i = 0; i < 20; ++i) story.Write(story.leader, 1, 100'000);
  story.AwaitWriters();
  lab.Run(kOneSecond);
  story.LimitLinksOf(story.slow, 300'000);
  std::set<uint64_t> offsets;
  lab.network().SetTap([&](NodeId /*from*/, NodeId /*to*/, server::PeerMessage& message) {
    const auto* piece = std::get_if<raft::InstallSnapshot>(std::get_if<raft::Message>(&message));
    if (piece != nullptr && !piece->bytes.empty())
      lab.Expect(offsets.insert(piece->offset).second, "each piece once");
    return true;
  });
  lab.Start(story.slow);
  for (int i = 0; i < 4; ++i) {
    lab.Run(kOneSecond);
    lab.node(story.slow).Pause(lab.ET(3));
  }
  story.AwaitEqual(18 * kOneSecond);
  lab.network().SetTap(nullptr);
  lab.Expect(offsets.size() > 1, "a snapshot is sent");
}

void SnapshotOverAThinLink(Lab& lab) {
  SlowStory story(lab, 1 << 20);
  lab.Kill(story.slow);
  lab.Run(kOneSecond);
  for (int i = 0; i < 20; ++i) story.Write(story.leader, 1, 100'000);
  story.AwaitWriters();
  lab.Run(kOneSecond);
  story.LimitLinksOf(story.slow, 100'000 + lab.rng.Below(200'000));
  lab.Start(story.slow);
  lab.Run(6 * kOneSecond);
  lab.Expect(story.member(story.slow).inbox().bytes_received().Get() > 0, "a snapshot is sent");
  story.AwaitEqual(18 * kOneSecond);
  lab.Expect(lab.network().SentBytes(story.leader, story.slow) < 2'400'000, "each byte about once");
}

void BulkLoadThroughASlowFollower(Lab& lab) {
  SlowStory story(lab, 256 << 10);
  lab.node(story.slow).SlowDisk(lab.Random(0, 30'000), 4 * kOneSecond, 2'000'000);
  for (int i = 0; i < 3; ++i) story.Write(story.slow, 60, 60'000);
  for (int i = 0; i < 3; ++i) story.Write(story.slow, 400, 10);
  story.AwaitWriters();
  lab.Expect(story.member(story.slow).inbox().bytes_received().Get() > 0, "it needs a snapshot");
  story.ExpectSameLeader();
}

// The queue of writes is several times as long as indoubt-timeout.
void AllAreOverloaded(Lab& lab) {
  SlowStory story(lab);
  const bool of_disks = lab.rng.OneIn(1, 2);
  if (lab.rng.OneIn(1, 2)) lab.Kill(story.slow);
  for (const NodeId id : lab.world().Ids()) {
    of_disks ? lab.node(id).SlowDisk(0, 20 * kOneSecond, 2'500'000)
             : story.LimitLinksOf(id, 2'000'000);
  }
  for (int i = 0; i < 60; ++i) story.Write(i % 2 == 0 ? story.leader : story.other, 1, 250'000);
  story.ExpectCalm();
}

void DisksStallInTurnWithOneNodeDown(Lab& lab) {
  SlowStory story(lab);
  lab.Kill(story.slow);
  for (int i = 0; i < 8; ++i) {
    SimNode& node = lab.node(i % 2 == 0 ? story.leader : story.other);
    lab.world().events().After(i * kOneSecond, [&node] { node.StickDisk(800'000); });
  }
  story.Write(story.leader, 100, 10, 20'000);
  story.ExpectCalm();
}

void AllAreThrottled(Lab& lab) {
  SlowStory story(lab);
  for (const NodeId id : lab.world().Ids()) story.Throttle(id, 12 * kOneSecond);
  story.Write(story.other, 40, 10);
  story.ExpectCalm();
}

void SlowLeaderHandsOver(Lab& lab) {
  SlowStory story(lab);
  lab.rng.OneIn(1, 2) ? story.Throttle(story.leader, 10 * kOneSecond)
                      : story.LimitLinksOf(story.leader, 400'000);
  for (int i = 0; i < 8; ++i) story.Write(story.leader, 30, 20'000);
  lab.Expect(
      lab.Until([&] { return !story.member(story.leader).core().IsLeader(); }, 8 * kOneSecond),
      "the leader hands over");
  const NodeId next = lab.WaitForLeader(kOneSecond);
  story.AwaitWriters();
  lab.Expect(next != story.leader && lab.leader() == next, "once");
}

// Writers that start one after the other keep the queue longer than a transfer may take.
void LeaderWithALongQueueHandsOver(Lab& lab) {
  SlowStory story(lab);
  story.LimitLinksOf(story.leader, 400'000);
  for (int writer = 0; writer < 30; ++writer) {
    story.Write(story.leader, 10, 20'000);
    lab.Run(10'000);
  }
  const auto replaced = [&] {
    return story.member(story.slow).Serves() || story.member(story.other).Serves();
  };
  lab.Expect(lab.Until(replaced, 8 * kOneSecond), "the leader hands over");
  lab.Expect(story.member(story.leader).stats().handed_over_link.Get() == 1,
             "at its first attempt");
  story.AwaitWriters();
}

// The queue is empty between the bursts.
void LeaderHandsOverBetweenBursts(Lab& lab) {
  SlowStory story(lab);
  story.LimitLinksOf(story.leader, 200'000);
  story.Write(story.leader, 4, 250'000, kOneSecond);
  story.AwaitWriters();
  lab.Expect(lab.leader() != story.leader, "the leader hands over");
}

// The follower's writes wait for the link for longer than indoubt-timeout.
void FailoverDecidesALongWait(Lab& lab) {
  SlowStory story(lab);
  const Micros timeout = Micros{lab.node(story.other).node().config().indoubt_timeout_ms} * 1000;
  story.LimitLinksOf(story.leader, 20'000);
  for (int i = 0; i < 4; ++i) story.Write(story.other, 1, 250'000);
  lab.Run(timeout + kOneSecond / 2);
  if (lab.rng.OneIn(1, 2)) {
    lab.Kill(story.leader);
  } else {
    lab.node(story.leader).Pause(2 * kOneSecond);
  }
  story.AwaitWriters();
}

void FailoverAfterAPause(Lab& lab) {
  SlowStory story(lab);
  const Micros pause = lab.Random(100'000, 300'000);
  lab.node(story.slow).Pause(pause);
  lab.Run(pause + lab.Random(10'000, 300'000));
  lab.node(story.leader).Pause(kOneSecond);
  const auto serves = [&] {
    return story.member(story.slow).Serves() || story.member(story.other).Serves();
  };
  lab.Expect(lab.Until(serves, lab.ET(2)), "the failover takes as long as ever");
}

constexpr Scenario kSlowScenarios[] = {
    {240, "a node whose disk hangs forwards, and then releases its clients", DiskHangs},
    {241, "a follower behind a thin link catches up", ThinLinkCatchesUp},
    {242, "a snapshot crosses a thin link once", SnapshotOverAThinLink},
    {242, "pauses of its receiver repeat no piece of a snapshot", SnapshotToAPausingNode},
    {243, "a bulk load through a slow follower", BulkLoadThroughASlowFollower},
    {244, "overload only slows writers down", AllAreOverloaded},
    {245, "disks stall in turn while a node is down", DisksStallInTurnWithOneNodeDown},
    {246, "all nodes are throttled", AllAreThrottled},
    {247, "a leader with a slow processor or link hands over", SlowLeaderHandsOver},
    {248, "a failover after a follower's pause", FailoverAfterAPause},
    {249, "a leader with a long queue on a thin link hands over", LeaderWithALongQueueHandsOver},
    {250, "a leader with a thin link hands over between bursts", LeaderHandsOverBetweenBursts},
    {251, "a failover decides writes that have waited long", FailoverDecidesALongWait},
};

}  // namespace

std::span<const Scenario> SlowScenarios() { return kSlowScenarios; }

}  // namespace kvorum::sim
