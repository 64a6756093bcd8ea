// SPDX-License-Identifier: Apache-2.0
//
// Slot migration at the moments that random runs rarely meet, and as standalone clients see it
// (docs/decisions/0037-slot-migration.md).
#include <deque>
#include <optional>
#include <set>

#include "server/config/cluster_id.h"
#include "server/node/topology/slot_ownership.h"
#include "store/keyspace/key_events.h"
#include "store/keyspace/migration_state.h"
#include "tests/model/model.h"
#include "tests/sim/operator.h"
#include "tests/sim/scenario.h"
#include "tests/sim/sim_node.h"
#include "tests/sim/talker.h"
#include "tests/sim/three_shards.h"

namespace kvorum::sim {
namespace {

void WatchBreaksWhenItsSlotMoves(Lab& lab) {
  ThreeShards shards(lab);
  Talker writer(lab, shards.AnyNode());
  // The first log must be the longest, so that its positions would hide changes in the others.
  for (int i = 0; i < 100; ++i) writer.Ask({"INCR", "{b}"});
  for (const bool returns : {true, false}) {
    std::deque<Talker> watchers;
    for (const NodeId id : lab.world().Ids())
      shards.Expect(watchers.emplace_back(lab, id), {"WATCH", "{b}"}, "+OK");
    shards.Move(ThreeShards::kLow, ThreeShards::kHigh, kSlotOfB);
    shards.Expect(writer, {"INCR", "{b}"}, ":");
    if (returns) shards.Move(ThreeShards::kHigh, ThreeShards::kLow, kSlotOfB);
    for (Talker& watcher : watchers) {
      watcher.Ask({"MULTI"});
      watcher.Ask({"SET", "{b}", "0"});
      shards.Expect(watcher, {"EXEC"}, "*-1");
    }
  }
}

void WholeDatabaseCrossesMigrations(Lab& lab) {
  ThreeShards shards(lab);
  Talker writer(lab, shards.AnyNode());
  for (int i = 0; i < 40; ++i) writer.Ask({"SET", "key" + std::to_string(i), "v"});
  for (size_t from = 0; from < 6 && !lab.failed(); ++from) {
    Talker reader(lab, shards.AnyNode());
    // The target hears late that it has been given the slots.
    const Micros until = lab.world().events().now() + lab.Random(0, 60'000);
    lab.Tap([&lab, until, target = shards.Leader((from + 1) % 3)](NodeId, NodeId to,
                                                                  const auto& message) {
      return to != target || lab.world().events().now() >= until ||
             !std::holds_alternative<raft::Message>(message) ||
             !lab.node(to).node().ownership().AwaitsSlots();
    });
    shards.Start(from % 3, (from + 1) % 3, "1000 7000");
    while (shards.StateOf(from % 3).Current() != nullptr && !lab.failed()) {
      shards.Expect(reader, {"DBSIZE"}, ":40\r");
      std::multiset<std::string> keys;
      for (std::string cursor; cursor != "0" && !lab.failed();) {
        const auto found = BulksIn(reader.Ask({"SCAN", cursor.empty() ? "0" : cursor}));
        if (found.empty()) return lab.Expect(false, "SCAN is answered");
        cursor = found[0];
        keys.insert(found.begin() + 1, found.end());
      }
      lab.Expect(keys.size() == 40 && std::ranges::adjacent_find(keys) == keys.end(),
                 "SCAN has each key once");
    }
  }
  lab.Untap();
}

void BlockedClientsFollowTheirSlot(Lab& lab) {
  ThreeShards shards(lab);
  std::deque<Talker> waiting;
  const auto replies = std::make_shared<std::string>();
  const auto hear = [replies](const std::string& bytes) { *replies += bytes; };
  for (const NodeId id : lab.world().Ids()) {
    waiting.emplace_back(lab, id).Say({"BLPOP", "{b}list", "0"}, hear);
    waiting.emplace_back(lab, id).Say({"XREAD", "BLOCK", "0", "STREAMS", "{b}stream", "$"}, hear);
  }
  lab.Run(100'000);
  shards.Move(ThreeShards::kLow, ThreeShards::kHigh, "0 8191");
  Talker writer(lab, NodeId(4));
  writer.Ask({"XADD", "{b}stream", "*", "field", "entry"});
  lab.Expect(Tell(lab, shards.Leader(ThreeShards::kLow), "RAFT RETIRE") == "+OK\r\n", "it retires");
  for (int i = 0; i < 7; ++i) writer.Ask({"RPUSH", "{b}list", "job"});
  lab.Run(500'000);
  const std::vector<std::string> words = BulksIn(*replies);
  lab.Expect(std::ranges::count(words, "job") == 7 && std::ranges::count(words, "entry") == 7,
             "each client is served, not: " + *replies);
}

void ShardsSendToEachOther(Lab& lab) {
  ThreeShards shards(lab);
  lab.CutBoth(shards.Leader(ThreeShards::kLow), shards.Leader(ThreeShards::kHigh));
  shards.Start(ThreeShards::kLow, ThreeShards::kHigh, "0 4000");
  shards.Start(ThreeShards::kHigh, ThreeShards::kLow, "12000 16383");
  lab.network().Heal();
  shards.Await(ThreeShards::kLow);
  shards.Await(ThreeShards::kHigh);
  // This target's epoch is far ahead of its source's.
  shards.Move(ThreeShards::kLow, ThreeShards::kEmpty, "5000 5000 5002 5002 5004 5004");
  shards.Move(ThreeShards::kHigh, ThreeShards::kLow, "0 4000");
}

// The source keeps the range, and gives it to a third shard, before the first target hears of it.
void ReadyTargetWaitsForTheDecision(Lab& lab) {
  ThreeShards shards(lab);
  const NodeId target(7);
  lab.Tap([](NodeId, NodeId, const server::PeerMessage& message) {
    const auto* const ack = std::get_if<server::SlotAck>(&message);
    return ack == nullptr || ack->state != server::SlotAck::State::kReady;
  });
  shards.Start(ThreeShards::kLow, ThreeShards::kEmpty, kSlotOfB);
  const auto is_ready = [&] { return lab.node(target).node().ownership().AwaitsSlots(); };
  lab.Expect(lab.Until(is_ready, kAnswerUs), "the target gets ready");
  lab.Isolate(target);
  lab.Untap();
  Tell(lab, shards.Leader(ThreeShards::kLow), "CLUSTER CANCELSLOTMIGRATIONS");
  shards.Await(ThreeShards::kLow, JobState::kCancelled);
  shards.Move(ThreeShards::kLow, ThreeShards::kHigh, kSlotOfB);
  lab.Run(11'000'000);
  lab.Expect(is_ready(), "a ready target does not give up");
  lab.network().Heal();
  lab.Expect(lab.Until([&] { return !is_ready(); }, kAnswerUs), "it hears the decision");
  lab.Expect(lab.node(target).node().machine().group().own.slots.empty(), "and adopts nothing");
}

void OldAnswerEndsNoHandover(Lab& lab) {
  ThreeShards shards(lab);
  const NodeId source = shards.Leader(ThreeShards::kLow);
  std::optional<server::SlotAck> old;
  bool is_closed = false;
  lab.Tap([&](NodeId, NodeId, const server::PeerMessage& message) {
    if (const auto* const sent = std::get_if<server::SlotPiece>(&message)) {
      is_closed |= old && sent->piece.run != old->run &&
                   sent->piece.kind == store::MigrationPiece::Kind::kLast;
      return !is_closed;
    }
    if (is_closed) return true;
    const auto* const ack = std::get_if<server::SlotAck>(&message);
    if (ack == nullptr || ack->state != server::SlotAck::State::kReady) return true;
    old = *ack;
    return false;
  });
  shards.Start(ThreeShards::kLow, ThreeShards::kEmpty, kSlotOfB);
  lab.Expect(lab.Until([&] { return is_closed; }, 2 * kAnswerUs), "a second run loses its LAST");
  if (old) lab.network().Inject(NodeId(7), source, *old, 0);
  lab.Run(200'000);
  lab.Untap();
  shards.Await(ThreeShards::kLow);
}

void TargetLosesItsLastPiece(Lab& lab) {
  ThreeShards shards(lab);
  const NodeId target = shards.Leader(ThreeShards::kHigh);
  bool is_sent = false;
  lab.Tap([&](NodeId from, NodeId, const server::PeerMessage& message) {
    const auto* const sent = std::get_if<server::SlotPiece>(&message);
    is_sent |= sent != nullptr && sent->piece.kind == store::MigrationPiece::Kind::kLast;
    return !is_sent || from != target || !std::holds_alternative<raft::Message>(message);
  });
  shards.Start(ThreeShards::kLow, ThreeShards::kHigh, kSlotOfB);
  shards.Await(ThreeShards::kLow);
  lab.Untap();
}

void SourceLosesItsGive(Lab& lab) {
  ThreeShards shards(lab);
  const NodeId source = shards.Leader(ThreeShards::kLow);
  bool is_ready = false;
  lab.Tap([&](NodeId from, NodeId, const server::PeerMessage& message) {
    const auto* const ack = std::get_if<server::SlotAck>(&message);
    is_ready |= ack != nullptr && ack->state == server::SlotAck::State::kReady;
    return !is_ready || from != source || !std::holds_alternative<raft::Message>(message);
  });
  shards.Start(ThreeShards::kLow, ThreeShards::kHigh, kSlotOfB);
  shards.Await(ThreeShards::kLow);
  lab.Expect(shards.Leader(ThreeShards::kLow) != source, "another leader has moved the slot");
  lab.Untap();
}

// The source has given the slot away, so its own FLUSHALL does not reach the key.
void FlushAtReadyTargetCoversItsNewSlots(Lab& lab) {
  ThreeShards shards(lab);
  const NodeId source = shards.Leader(ThreeShards::kLow);
  const NodeId target(7);
  Talker writer(lab, source);
  shards.Expect(writer, {"SET", "{b}", "v"}, "+OK");
  shards.Start(ThreeShards::kLow, ThreeShards::kEmpty, kSlotOfB);
  const auto is_ready = [&] { return lab.node(target).node().ownership().AwaitsSlots(); };
  lab.Tap([&](NodeId from, NodeId to, const server::PeerMessage&) {
    if (to == target && is_ready()) lab.network().Cut(from, to);
    return true;
  });
  const auto is_given = [&] {
    return !lab.node(source).node().machine().group().own.slots.Has(3300);
  };
  lab.Expect(lab.Until(is_given, kAnswerUs) && is_ready(), "the target has not heard of the gift");
  lab.world().events().After(50'000, [&lab] {
    lab.Untap();
    lab.network().Heal();
  });
  lab.Expect(Tell(lab, target, "FLUSHALL") == "+OK\r\n", "the target flushes");
  lab.Run(50'000);
  shards.Await(ThreeShards::kLow);
  shards.Expect(writer, {"EXISTS", "{b}"}, ":0");
}

// A cluster client flushes the target first, and the source a little later.
void FlushOfEachShardCoversMovingSlots(Lab& lab) {
  ThreeShards shards(lab);
  const NodeId source = shards.Leader(ThreeShards::kLow);
  Talker writer(lab, source);
  shards.Expect(writer, {"SET", "{b}", "v"}, "+OK");
  lab.Tap([](NodeId, NodeId, const server::PeerMessage& message) {
    const auto* const sent = std::get_if<server::SlotPiece>(&message);
    return sent == nullptr || sent->piece.kind != store::MigrationPiece::Kind::kSteps;
  });
  shards.Start(ThreeShards::kLow, ThreeShards::kEmpty, kSlotOfB);
  lab.Expect(
      lab.Until([&] { return shards.StateOf(ThreeShards::kEmpty).arrival.has_value(); }, kAnswerUs),
      "the copy begins");
  lab.Expect(Tell(lab, NodeId(7), "FLUSHALL") == "+OK\r\n", "the target flushes");
  lab.Untap();
  lab.Run(lab.Random(1'000'000, 4'000'000));
  lab.Expect(Tell(lab, source, "FLUSHALL") == "+OK\r\n", "the source flushes");
  shards.Await(ThreeShards::kLow);
  shards.Expect(writer, {"EXISTS", "{b}"}, ":0");
}

// The target's answer to the last piece is late, or so late that the source keeps the slot.
void ExpiryDuringAHandoverIsAnnouncedOnce(Lab& lab) {
  constexpr size_t kKeys = 40;
  lab.plan.settings = {
      {store::Setting::kNotifyKeyspaceEvents, store::EventClass('E') | store::EventClass('x')}};
  ThreeShards shards(lab);
  std::deque<std::string> heard_by_each;
  std::deque<Talker> subscribers;
  for (const NodeId id : {NodeId(1 + lab.rng.Below(3)), NodeId(7)}) {
    std::string& heard = heard_by_each.emplace_back();
    subscribers.emplace_back(lab, id).Say({"SUBSCRIBE", "__keyevent@0__:expired"},
                                          [&heard](const std::string& bytes) { heard += bytes; });
  }
  Talker writer(lab, shards.AnyNode());
  for (size_t i = 0; i < kKeys; ++i)
    shards.Expect(
        writer, {"SET", "{b}" + std::to_string(i), "v", "PX", std::to_string(200 + 50 * i)}, "+OK");
  lab.Tap([](NodeId, NodeId, const server::PeerMessage& message) {
    const auto* const ack = std::get_if<server::SlotAck>(&message);
    return ack == nullptr || ack->state != server::SlotAck::State::kReady;
  });
  shards.Start(ThreeShards::kLow, ThreeShards::kEmpty, kSlotOfB);
  lab.Run(lab.rng.OneIn(1, 2) ? 600'000 : Micros{lab.plan.division_ms} * 1000 + 500'000);
  lab.Untap();
  shards.Await(ThreeShards::kLow);
  lab.Run(3'000'000);
  for (const std::string& heard : heard_by_each) {
    std::vector<std::string> keys = BulksIn(heard);
    std::erase_if(keys, [](const std::string& word) { return !word.starts_with("{b}"); });
    lab.Expect(keys.size() == kKeys && std::set(keys.begin(), keys.end()).size() == kKeys,
               "one event for each key, not " + std::to_string(keys.size()));
  }
}

// Scripts publish m1 and m2 at the slot's old owner, and m3 at its new one.
class MovingPublisher {
 public:
  explicit MovingPublisher(Lab& lab) : lab_(lab), shards_(lab) {}

  [[nodiscard]] NodeId source() const { return source_; }
  [[nodiscard]] NodeId target() const { return target_; }
  NodeId AnyOther() {
    NodeId id = source_;
    while (id == source_ || id == target_) id = shards_.AnyNode();
    return id;
  }
  std::vector<NodeId> FollowersOf(NodeId leader) {
    std::vector<NodeId> ids = lab_.node(leader).node().member().core().configuration().voters;
    std::erase(ids, leader);
    return ids;
  }

  void BeginWithSubscriberAt(NodeId id) {
    subscriber_.emplace(lab_, id).Say({"SUBSCRIBE", "news"},
                                      [this](const std::string& bytes) { heard_ += bytes; });
    lab_.Run(100'000);
    Publish(source_, "m1");
    lab_.Run(100'000);
  }
  void PublishAcrossTheMove(size_t via = ThreeShards::kLow, const std::string& key = "{b}") {
    Publish(source_, "m2", key);
    if (via != ThreeShards::kLow) shards_.Move(ThreeShards::kLow, via, kSlotOfB);
    shards_.Move(via, ThreeShards::kHigh, kSlotOfB);
    Publish(target_, "m3");
    lab_.Run(20'000);
  }
  void ExpectInTheEnd(const Talker::Words& expected, bool is_disconnected = false) {
    lab_.network().Heal();
    lab_.Run(500'000);
    std::vector<std::string> texts = BulksIn(heard_);
    std::erase_if(texts, [](const std::string& word) { return word.size() != 2; });
    lab_.Expect(texts == expected, "the messages in order, not: " + heard_);
    lab_.Expect(subscriber_->closed() == is_disconnected, "a disconnect only for a lost message");
  }

  void Publish(NodeId at, const std::string& text, const std::string& key = "{b}") {
    Talker(lab_, at).Ask({"EVAL", std::string(model::kPublishNews), "1", key, text});
  }

 private:
  Lab& lab_;
  ThreeShards shards_;
  const NodeId source_ = shards_.Leader(ThreeShards::kLow);
  const NodeId target_ = shards_.Leader(ThreeShards::kHigh);
  std::string heard_;
  std::optional<Talker> subscriber_;
};

// One subscriber hears the source's leader late.
void ScriptMessagesKeepTheirOrder(Lab& lab) {
  MovingPublisher publisher(lab);
  const NodeId late = publisher.AnyOther();
  publisher.BeginWithSubscriberAt(late);
  lab.network().Cut(publisher.source(), late);
  publisher.PublishAcrossTheMove();
  publisher.ExpectInTheEnd({"m1", "m2", "m3"});
}

// At a follower that lags, m2 arrives behind a message that waits for the entry of m3.
void ScriptMessagesPassAWaitingOne(Lab& lab) {
  MovingPublisher publisher(lab);
  const std::vector<NodeId> followers = publisher.FollowersOf(publisher.target());
  const NodeId late = followers[0];
  publisher.BeginWithSubscriberAt(late);
  lab.network().Clog(publisher.source(), late);
  lab.network().Cut(publisher.target(), late);
  publisher.PublishAcrossTheMove();
  Talker other(lab, followers[1]);
  other.Ask({"GET", "{b}"});
  other.Ask({"PUBLISH", "news", "p1"});
  lab.Run(20'000);
  lab.network().Open(publisher.source(), late);
  lab.Run(20'000);
  publisher.ExpectInTheEnd({"m1", "m2", "m3", "p1"});
}

// The receiver misses it if it is a repeat.
bool Spoil(server::PeerMessage& message) {
  using Use = server::EntryMessage::Use;
  auto* const numbered = std::get_if<server::NumberedMessage>(&message);
  auto* const one =
      numbered == nullptr ? nullptr : std::get_if<server::EntryMessage>(&numbered->body);
  if (one != nullptr && one->use != Use::kFirst) *one = {Branch(1), {}, Use::kExpired, {}, 1};
  return true;
}

// A follower of the target gets the entry of m3 before any copy of m2. If m2 is of another slot,
// nothing has overtaken it.
template <size_t Via, bool kSameSlot = true>
void OvertakenScriptMessageIsDropped(Lab& lab) {
  MovingPublisher publisher(lab);
  const NodeId late = publisher.FollowersOf(publisher.target())[0];
  publisher.BeginWithSubscriberAt(late);
  lab.network().Clog(publisher.source(), late);
  lab.Tap([late](NodeId /*from*/, NodeId to, server::PeerMessage& message) {
    return to != late || Spoil(message);
  });
  publisher.PublishAcrossTheMove(Via, kSameSlot ? "{b}" : "{c}");
  lab.Run(200'000);
  lab.Untap();
  if (!kSameSlot) return publisher.ExpectInTheEnd({"m1", "m3", "m2"});
  publisher.ExpectInTheEnd({"m1", "m3"}, /*is_disconnected=*/true);
}

// As after a restart, a follower of the source lags, and has missed the target's repeats.
void OvertakenMessageOfTheOwnLogIsDropped(Lab& lab) {
  MovingPublisher publisher(lab);
  const NodeId late = publisher.FollowersOf(publisher.source())[0];
  publisher.BeginWithSubscriberAt(late);
  lab.network().Cut(publisher.source(), late);
  lab.Tap([late](NodeId /*from*/, NodeId to, server::PeerMessage& message) {
    return to != late || Spoil(message);
  });
  publisher.PublishAcrossTheMove();
  lab.Untap();
  publisher.ExpectInTheEnd({"m1", "m3"}, /*is_disconnected=*/true);
}

void SetClocks(Lab& lab, NodeId id, UnixMs ahead_ms) {
  lab.node(id).JumpWallClock(ahead_ms);
  lab.Run(3'000'000);
}

void ExpiredKeysDoNotReturn(Lab& lab) {
  ThreeShards shards(lab);
  SetClocks(lab, NodeId(7), -60'000);
  Talker writer(lab, shards.Leader(ThreeShards::kLow));
  // Far more keys than the entries before the handover remove.
  Talker::Words words{"MSETEX", "8000"};
  for (int i = 0; i < 8000; ++i) words.insert(words.end(), {"{b}" + std::to_string(i), "1"});
  words.insert(words.end(), {"PX", "1000"});
  shards.Expect(writer, words, ":1");
  const store::Machine& source = lab.node(shards.Leader(ThreeShards::kLow)).node().machine();
  const auto& member = lab.node(shards.Leader(ThreeShards::kLow)).node().member();
  const UnixMs deadline = source.next_deadline().value_or(0);
  lab.Until([&, lead = lab.Random(0, 25)] { return member.log_time() + lead >= deadline; },
            kAnswerUs);
  shards.Move(ThreeShards::kLow, ThreeShards::kEmpty, kSlotOfB);
  const size_t keys = lab.node(NodeId(7)).node().machine().KeyCount(0);
  lab.Expect(keys == 0 || keys == 8000,
             "all keys have expired or none, not " + std::to_string(keys));
}

void ClockAheadFailsTheJob(Lab& lab) {
  ThreeShards shards(lab);
  SetClocks(lab, NodeId(7), 60'000);
  shards.Start(ThreeShards::kLow, ThreeShards::kEmpty, kSlotOfB);
  shards.Await(ThreeShards::kLow, JobState::kFailed);
}

// The target has not timed a piece yet, and cannot commit. Its own writes would wait for all
// pieces in its log.
void TargetKeepsFewPiecesInItsLog(Lab& lab) {
  ThreeShards shards(lab);
  Talker writer(lab, shards.Leader(ThreeShards::kLow));
  Talker::Words words{"MSET"};
  for (int i = 0; i < 20'000; ++i) words.insert(words.end(), {"{b}" + std::to_string(i), "1"});
  shards.Expect(writer, words, "+OK");
  const NodeId target = shards.Leader(ThreeShards::kHigh);
  size_t pieces = 0;
  lab.Tap([&pieces, target](NodeId, NodeId to, const server::PeerMessage& message) {
    const auto* const sent = std::get_if<server::SlotPiece>(&message);
    if (sent != nullptr && sent->piece.kind == store::MigrationPiece::Kind::kSteps) ++pieces;
    const auto* const raft = std::get_if<raft::Message>(&message);
    return pieces == 0 || to != target || std::get_if<raft::AppendReply>(raft) == nullptr;
  });
  shards.Start(ThreeShards::kLow, ThreeShards::kHigh, kSlotOfB);
  lab.Expect(lab.Until([&] { return pieces > 3; }, kAnswerUs), "the source sends pieces ahead");
  lab.Run(20'000);
  const raft::Core& core = lab.node(target).node().member().core();
  const uint64_t in_log = core.log().last_index().value() - core.commit().value();
  lab.Expect(in_log == 2, "two pieces in the log, not " + std::to_string(in_log));
  lab.Untap();
  shards.Await(ThreeShards::kLow);
}

constexpr Scenario kScenarios[] = {
    {260, "WATCH breaks when its slot moves, and when it moves back", WatchBreaksWhenItsSlotMoves},
    {261, "DBSIZE and SCAN see each key once while slots move", WholeDatabaseCrossesMigrations},
    {262, "blocked clients follow their slot out of a retiring shard",
     BlockedClientsFollowTheirSlot},
    {263, "two shards send slots to each other", ShardsSendToEachOther},
    {264, "a ready target waits for the source's decision", ReadyTargetWaitsForTheDecision},
    {265, "expired keys do not return at a target whose clock is behind", ExpiredKeysDoNotReturn},
    {266, "a target whose clock is ahead gets no slots", ClockAheadFailsTheJob},
    {267, "messages of scripts keep their order when their slot moves",
     ScriptMessagesKeepTheirOrder},
    {267, "they pass a message that waits for the log", ScriptMessagesPassAWaitingOne},
    {267, "one that has been overtaken disconnects its subscribers",
     OvertakenScriptMessageIsDropped<ThreeShards::kLow>},
    {267, "also after two moves", OvertakenScriptMessageIsDropped<ThreeShards::kEmpty>},
    {267, "but not one of another slot", OvertakenScriptMessageIsDropped<ThreeShards::kLow, false>},
    {267, "also if it is from the node's own log", OvertakenMessageOfTheOwnLogIsDropped},
    {268, "an answer to an earlier run does not end a handover", OldAnswerEndsNoHandover},
    {269, "the target's leader cannot commit the last piece", TargetLosesItsLastPiece},
    {270, "the source's leader cannot commit its GIVE", SourceLosesItsGive},
    {271, "FLUSHALL at a ready target covers its new slots", FlushAtReadyTargetCoversItsNewSlots},
    {273, "a flush of each shard in turn covers slots that are moving",
     FlushOfEachShardCoversMovingSlots},
    {274, "a key that expires during a handover is announced once",
     ExpiryDuringAHandoverIsAnnouncedOnce},
    {292, "a target keeps few pieces in its log", TargetKeepsFewPiecesInItsLog},
};

}  // namespace

std::span<const Scenario> MigrationScenarios() { return kScenarios; }

}  // namespace kvorum::sim
