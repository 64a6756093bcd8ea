// SPDX-License-Identifier: Apache-2.0
//
// A subscriber gets every message, or it is disconnected
// (docs/decisions/0051-numbered-messages.md).
#include <absl/strings/str_split.h>

#include <algorithm>
#include <optional>

#include "tests/model/model.h"
#include "tests/sim/audience.h"
#include "tests/sim/scenario.h"
#include "tests/sim/three_shards.h"

namespace kvorum::sim {
namespace {

constexpr Micros kMsUs = 1'000;
constexpr Micros kSecondUs = 1'000'000;

constexpr const char* kSplitLine = "RAFT SPLIT 4 5 6 SLOTS 0 8191 FORCE";

void BeginWithLearners(Lab& lab) {
  lab.Begin();
  for (int i = 0; i < 3; ++i) {
    const NodeId id = lab.world().AddNode();
    lab.Start(id);
    MustTell(lab, AddLine(id) + " LEARNER");
  }
}

// A node without a leader then keeps its subscribers through the faults of these scenarios.
void UseDefaultParkTimeout(Lab& lab) {
  for (const NodeId id : lab.world().Ids())
    lab.node(id).config().election_park_timeout_ms = server::Config().election_park_timeout_ms;
}

enum class Layout : uint8_t { kOneShard, kShards, kMovingSlots, kSplit };

// Rounds of random faults. Each ends with a check.
class FaultyRounds {
 public:
  FaultyRounds(Lab& lab, Layout layout)
      : lab_(lab), layout_(layout), audience_(lab, layout <= Layout::kShards) {
    lab.plan.skew_percent = lab.rng.OneIn(1, 2) ? 0 : 15;
    lab.plan.narrow_links = lab.rng.OneIn(1, 5);
    // Otherwise a node that was away gets a snapshot.
    if (lab.rng.OneIn(2, 3)) lab.plan.snapshot_log_bytes = lab.plan.keep_log_bytes = 1 << 20;
    lab.plan.settings = {
        {store::Setting::kNotifyKeyspaceEvents, store::EventClass('E') | store::EventClass('$')}};
    if (layout == Layout::kOneShard) {
      lab.Begin(lab.rng.OneIn(1, 3) ? 5 : 3);
    } else if (layout == Layout::kSplit) {
      BeginWithLearners(lab);
    } else {
      shards_.emplace(lab);
    }
    UseDefaultParkTimeout(lab);
    lab.Run(500 * kMsUs);
    lab.Tap([this](NodeId /*from*/, NodeId to, const server::PeerMessage& message) {
      if (std::get_if<raft::InstallSnapshot>(std::get_if<raft::Message>(&message)) != nullptr)
        audience_.MayDisconnect(to);
      return true;
    });
  }
  ~FaultyRounds() { lab_.Untap(); }

  void Run() {
    for (int round = 0; round < 3 && !lab_.failed(); ++round) {
      audience_.Begin();
      lab_.Run(50 * kMsUs);
      const uint64_t faults = lab_.rng.Below(4);
      if (layout_ == Layout::kMovingSlots || (layout_ == Layout::kSplit && round == 0))
        MoveSlots(faults > 0);
      for (uint64_t i = 0; i < faults; ++i) {
        Disturb();
        lab_.Run(lab_.Random(0, 500 * kMsUs));
      }
      lab_.Run(lab_.Random(100 * kMsUs, kSecondUs));
      lab_.world().HealAll();
      lab_.Run(300 * kMsUs);
      audience_.Check();
    }
  }

 private:
  NodeId AnyNode() { return NodeId(1 + lab_.rng.Below(lab_.world().Ids().size())); }

  // With faults, a message of the new owner may overtake one of the old owner.
  void MoveSlots(bool has_faults) {
    for (const NodeId id : lab_.world().Ids()) {
      if (has_faults) audience_.MayDisconnect(id);
    }
    const Branch owner = lab_.world().OwnerOf({"GET", "{b}"});
    std::string line = kSplitLine;
    if (shards_) {
      const bool is_low = owner == lab_.world().SomeGroup(ThreeShards::kLow);
      line = shards_->Line(is_low ? ThreeShards::kHigh : ThreeShards::kLow, kSlotOfB);
    }
    const NodeId leader = lab_.world().Leader(owner);
    if (leader != NodeId()) Talker(lab_, leader).Say(absl::StrSplit(line, ' '), {});
  }

  void Disturb() {
    using enum FaultKind;
    constexpr FaultKind kKinds[] = {
        kKill,     kPower,  kIsolate,  kOneWay,       kRandomCuts,    kBridge,      kRing,
        kFlap,     kReset,  kPause,    kMachinePause, kIsolateLeader, kResetLeader, kSwizzle,
        kTransfer, kHalves, kTransfer, kSlowLinks,    kSlowDisk};
    const FaultKind kind = kKinds[lab_.rng.Below(std::size(kKinds))];
    const NodeId id = AnyNode();
    const Micros length = lab_.Random(10 * kMsUs, 1'500 * kMsUs);
    if (kind != kKill && kind != kPower) return lab_.Fault(kind, id, length, AnyNode());
    if (!lab_.node(id).alive()) return;
    kind == kKill ? lab_.Kill(id) : lab_.Power(id);
    audience_.Died(id);
    lab_.world().events().After(length, [&node = lab_.node(id)] { node.Start(); });
  }

  Lab& lab_;
  Layout layout_;
  Audience audience_;
  std::optional<ThreeShards> shards_;
};

template <Layout kLayout>
void NoMessageIsLostInSilence(Lab& lab) {
  FaultyRounds(lab, kLayout).Run();
}

class Subscriber {
 public:
  Subscriber(Lab& lab, NodeId at, const Talker::Words& request = {"SUBSCRIBE", "news"})
      : talker_(lab, at) {
    talker_.Say(request, [this](const std::string& bytes) { heard_ += bytes; });
    lab.Run(20 * kMsUs);
    // A node that does not answer delays the confirmation.
    lab.Until([this] { return !heard_.empty(); }, kSecondUs);
    lab.Expect(heard_.starts_with("*3"), "a confirmation, not: " + heard_);
  }

  [[nodiscard]] bool closed() const { return talker_.closed(); }
  // The texts of its messages.
  [[nodiscard]] std::string Heard() const {
    const std::vector<std::string> words = BulksIn(heard_);
    std::string texts;
    for (size_t i = 4; i < words.size(); i += 3) texts += words[i];
    return texts + (closed() ? " and the end" : "");
  }

 private:
  Talker talker_;
  std::string heard_;
};

void ExpectHeard(Lab& lab, const Subscriber& subscriber, const std::string& texts) {
  lab.Expect(subscriber.Heard() == texts,
             "a subscriber hears " + texts + ", not " + subscriber.Heard().substr(0, 100));
}

void Publish(Lab& lab, NodeId at, const std::string& text, const std::string& channel = "news") {
  lab.Expect(Talker(lab, at).Ask({"PUBLISH", channel, text}, 50 * kMsUs).starts_with(':'),
             "PUBLISH does not wait");
}

std::vector<NodeId> BeginWithFollowers(Lab& lab) {
  const NodeId leader = lab.Begin();
  UseDefaultParkTimeout(lab);
  lab.Run(500 * kMsUs);
  return lab.Others(leader);
}

void MessagesPassALastingPartition(Lab& lab) {
  const std::vector<NodeId> followers = BeginWithFollowers(lab);
  const Subscriber subscriber(lab, followers[0]);
  lab.CutBoth(followers[0], followers[1]);
  std::string texts;
  for (int i = 0; i < 20; ++i) {
    texts += std::to_string(i);
    Publish(lab, followers[1], std::to_string(i));
    lab.Run(lab.Random(700 * kMsUs, 6 * kSecondUs));
    ExpectHeard(lab, subscriber, texts);
  }
  const std::string silent = "silent_nodes\r\n$1\r\n" + std::to_string(followers[1].value());
  lab.Expect(Tell(lab, followers[0], "RAFT INFO").find(silent) != std::string::npos, silent);
}

void RepeatsReachNoLaterSubscriber(Lab& lab) {
  const std::vector<NodeId> followers = BeginWithFollowers(lab);
  const Subscriber early(lab, followers[0]);
  lab.Isolate(followers[0]);
  Publish(lab, followers[1], "a");
  lab.Run(2 * kSecondUs);
  const Subscriber late(lab, followers[0]);
  Publish(lab, followers[1], "b");
  lab.network().Heal();
  lab.Run(1'500 * kMsUs);
  ExpectHeard(lab, early, "ab");
  ExpectHeard(lab, late, "b");

  lab.Kill(followers[0]);
  Publish(lab, followers[1], "c");
  lab.Run(2 * kSecondUs);
  lab.Isolate(followers[0]);
  lab.Start(followers[0]);
  const Subscriber returned(lab, followers[0]);
  Publish(lab, followers[1], "d");
  lab.network().Heal();
  lab.Run(kSecondUs);
  ExpectHeard(lab, returned, "d");
}

// By its boot clock, the subscription is younger than the message.
void PausedMachineGetsItsRepeats(Lab& lab) {
  const std::vector<NodeId> followers = BeginWithFollowers(lab);
  const Subscriber subscriber(lab, followers[0]);
  lab.Isolate(followers[0]);
  lab.node(followers[0]).PauseMachine(3 * kSecondUs);
  Publish(lab, followers[1], "a");
  lab.Run(3 * kSecondUs);
  lab.network().Heal();
  lab.Run(1'500 * kMsUs);
  ExpectHeard(lab, subscriber, "a");
}

// The opposite rule: a subscriber whose messages all arrive stays connected. They exceed the
// sender's buffer, but its link has them.
void PausedNodeKeepsItsSubscribers(Lab& lab) {
  const std::vector<NodeId> followers = BeginWithFollowers(lab);
  const Subscriber subscriber(lab, followers[0]);
  lab.node(followers[1]).config().machine_memory = uint64_t{128} << 20;
  // Until the receiver has caught up, its own link is slower than the way through a third node.
  lab.network().Slow(followers[1], followers[0], lab.Random(0, 300 * kMsUs));
  lab.node(followers[0]).Pause(8 * kSecondUs);
  lab.Run(lab.Random(0, 5 * kSecondUs));
  Publish(lab, followers[1], "a");
  for (int i = 0; i < 6; ++i)
    Publish(lab, followers[1], std::string(size_t{1} << 20, 'x'), "other");
  lab.Run(11 * kSecondUs);
  ExpectHeard(lab, subscriber, "a");
}

// The link stays open, and delivers nothing.
void GapIsToldThroughAThirdNode(Lab& lab) {
  const std::vector<NodeId> followers = BeginWithFollowers(lab);
  const Subscriber subscriber(lab, followers[0]);
  lab.node(followers[1]).config().machine_memory = uint64_t{128} << 20;
  lab.network().Slow(followers[1], followers[0], 60 * kSecondUs);
  for (int i = 0; i < 6; ++i)
    Publish(lab, followers[1], std::string(size_t{1} << 20, 'x'), "other");
  lab.Run(10 * kSecondUs);
  ExpectHeard(lab, subscriber, " and the end");
}

// No message follows the lost ones.
void GapDisconnectsEarlierSubscribers(Lab& lab) {
  const std::vector<NodeId> followers = BeginWithFollowers(lab);
  const Subscriber early(lab, followers[0]);
  const Subscriber elsewhere(lab, lab.leader());
  lab.Isolate(followers[0]);
  Publish(lab, followers[1], std::string(size_t{33} << 20, 'x'), "other");
  lab.Run(2 * kSecondUs);
  const Subscriber late(lab, followers[0]);
  lab.network().Heal();
  lab.Run(1'500 * kMsUs);
  ExpectHeard(lab, early, " and the end");
  Publish(lab, followers[1], "a");
  lab.Run(100 * kMsUs);
  ExpectHeard(lab, late, "a");
  ExpectHeard(lab, elsewhere, "a");
}

void SnapshotDisconnectsSubscribers(Lab& lab) {
  lab.plan.keep_log_bytes = 0;
  const std::vector<NodeId> followers = BeginWithFollowers(lab);
  const Subscriber subscriber(lab, followers[0]);
  lab.Isolate(followers[0]);
  Talker writer(lab, lab.leader());
  writer.Ask({"EVAL", std::string(model::kPublishNews), "0", "a"});
  for (int i = 0; i < 100; ++i) writer.Ask({"SET", "k", std::string(2'000, 'x')});
  lab.Run(kSecondUs);
  lab.network().Heal();
  lab.Run(kSecondUs);
  ExpectHeard(lab, subscriber, " and the end");
}

void StaleOwnerReportsItsShardMessages(Lab& lab) {
  ThreeShards shards(lab);
  const NodeId source = shards.Leader(ThreeShards::kLow);
  const NodeId stale(source.value() % 3 + 1);
  lab.Isolate(stale);
  shards.Move(ThreeShards::kLow, ThreeShards::kHigh, kSlotOfB);
  lab.Run(200 * kMsUs);
  const NodeId target = shards.Leader(ThreeShards::kHigh);
  const Subscriber subscriber(lab, target, {"SSUBSCRIBE", "{b}news"});
  const Subscriber other(lab, target, {"SSUBSCRIBE", "{a}news"});
  Talker publisher(lab, stale);
  shards.Expect(publisher, {"SPUBLISH", "{b}news", "a"}, ":");
  lab.network().Heal();
  lab.Run(2 * kSecondUs);
  ExpectHeard(lab, subscriber, " and the end");
  ExpectHeard(lab, other, "");
}

// Its snapshot is from before the split, so it does not know the other shard yet.
void RestartedNodePassesItsMessagesOn(Lab& lab) {
  lab.plan.snapshot_log_bytes = 1 << 20;
  BeginWithLearners(lab);
  const NodeId publisher(lab.leader().value() % 3 + 1);
  lab.Run(500 * kMsUs);
  lab.node(publisher).Input([&] { lab.node(publisher).node().member().RequestSnapshot(); });
  lab.Run(500 * kMsUs);
  MustTell(lab, kSplitLine);
  lab.Run(500 * kMsUs);
  const Subscriber subscriber(lab, NodeId(5));
  lab.Kill(publisher);
  lab.Isolate(publisher);
  lab.Start(publisher);
  Publish(lab, publisher, "a");
  lab.Run(2 * kSecondUs);
  lab.network().Heal();
  lab.Run(2 * kSecondUs);
  ExpectHeard(lab, subscriber, "a");
}

// It has not heard the other shard's feature level.
void RestartedNodeFindsAThirdNode(Lab& lab) {
  ThreeShards shards(lab);
  const NodeId publisher(shards.Leader(ThreeShards::kLow).value() % 3 + 1);
  const Subscriber subscriber(lab, NodeId(5));
  lab.Kill(publisher);
  for (const uint64_t id : {4, 5, 6}) lab.CutBoth(publisher, NodeId(id));
  lab.Start(publisher);
  lab.Run(kSecondUs);
  Publish(lab, publisher, "a");
  lab.Run(kSecondUs);
  ExpectHeard(lab, subscriber, "a");
}

void StoppingNodeAwaitsTheReceipts(Lab& lab) {
  const std::vector<NodeId> followers = BeginWithFollowers(lab);
  const Subscriber subscriber(lab, followers[0]);
  lab.network().Slow(followers[1], followers[0], 200 * kMsUs);
  if (lab.rng.OneIn(1, 2)) lab.CutBoth(followers[1], followers[0]);
  Publish(lab, followers[1], "a");
  SimNode& stopping = lab.node(followers[1]);
  stopping.Input([&stopping] { stopping.node().BeginDrain(); });
  lab.Expect(lab.Until([&] { return stopping.node().Drained(); }, 2 * kSecondUs), "it stops");
  lab.Kill(followers[1]);
  ExpectHeard(lab, subscriber, "a");
}

constexpr Scenario kScenarios[] = {
    {300, "no message is lost in silence under random faults",
     NoMessageIsLostInSilence<Layout::kOneShard>},
    {300, "also across shards", NoMessageIsLostInSilence<Layout::kShards>},
    {300, "also while slots move", NoMessageIsLostInSilence<Layout::kMovingSlots>},
    {300, "also through a split", NoMessageIsLostInSilence<Layout::kSplit>},
    {301, "messages pass a lasting partition between followers", MessagesPassALastingPartition},
    {302, "a repeat reaches no later subscriber", RepeatsReachNoLaterSubscriber},
    {302, "but one whose machine was paused", PausedMachineGetsItsRepeats},
    {302, "a paused node keeps its subscribers", PausedNodeKeepsItsSubscribers},
    {303, "a gap disconnects the subscribers from before it", GapDisconnectsEarlierSubscribers},
    {303, "also if only a third node can tell of it", GapIsToldThroughAThirdNode},
    {303, "so does a snapshot", SnapshotDisconnectsSubscribers},
    {303, "so does SPUBLISH at a former owner of the slot", StaleOwnerReportsItsShardMessages},
    {304, "a node that has just started passes its messages on", RestartedNodePassesItsMessagesOn},
    {304, "also through a third node", RestartedNodeFindsAThirdNode},
    {304, "so does one that stops", StoppingNodeAwaitsTheReceipts},
};

}  // namespace

std::span<const Scenario> SubscriberScenarios() { return kScenarios; }

}  // namespace kvorum::sim
