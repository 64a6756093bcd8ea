// SPDX-License-Identifier: Apache-2.0
//
// Capture rules through faults, splits and slot migrations (docs/decisions/0042-capture.md).
#include <deque>
#include <map>
#include <set>

#include "store/keyspace/evictor.h"
#include "tests/model/text.h"
#include "tests/sim/roaming_client.h"
#include "tests/sim/scenario.h"
#include "tests/sim/three_shards.h"

namespace kvorum::sim {
namespace {

struct CapturedEvent {
  std::string id;
  std::string name;
  std::string key;
  std::string value{};

  [[nodiscard]] uint64_t number() const { return std::stoull(id.substr(id.find('-') + 1)); }
  friend bool operator==(const CapturedEvent&, const CapturedEvent&) = default;
};
using CapturedEvents = std::vector<CapturedEvent>;

// Adds the events behind the last one. False: the node has failed to answer.
bool ReadCaptured(Lab& lab, NodeId at, const std::string& stream, CapturedEvents& events) {
  Talker reader(lab, at);
  for (;;) {
    const std::string from = events.empty() ? "-" : "(" + events.back().id;
    const std::string reply = reader.Ask({"XRANGE", stream, from, "+", "COUNT", "1"});
    const std::vector<std::string> words = BulksIn(reply);
    if (words.size() < 5) return reply == "*0\r\n";
    events.push_back({words[0], words[2], words[4], words.size() > 6 ? words[6] : ""});
  }
}

void ExpectConsecutive(Lab& lab, const CapturedEvents& events, uint64_t first) {
  for (const CapturedEvent& event : events)
    lab.Expect(event.number() == first++, "consecutive numbers, not " + event.id);
}

// Returns the shard that owns the slot afterwards.
size_t DisturbOwner(Lab& lab, ThreeShards& shards, size_t owner) {
  const NodeId leader = shards.Leader(owner);
  const uint64_t fault = lab.rng.Below(4);
  if (fault == 0) {
    shards.Move(owner, 1 - owner, kSlotOfB);
    return 1 - owner;
  }
  if (fault == 1) {
    lab.Isolate(leader);
    lab.Run(lab.ET(5));
    lab.network().Heal();
  } else {
    if (fault == 2) Tell(lab, leader, "RAFT SNAPSHOT");
    lab.Run(fault == 2 ? 100'000 : 0);
    lab.Power(leader);
    lab.Run(lab.Random(0, lab.ET(4)));
    lab.Start(leader);
  }
  lab.Run(lab.ET(8));
  return owner;
}

void ExpectMirror(Lab& lab, Talker& talker, const CapturedEvents& events, int keys) {
  std::map<std::string, std::string> mirror;
  for (const CapturedEvent& event : events) {
    if (event.name == "set") mirror[event.key] = event.value;
    if (event.name == "del" || event.name == "evicted")
      lab.Expect(!std::exchange(mirror[event.key], "").empty(), "a key for " + event.id);
    if (event.name == "expired")
      lab.Expect(std::exchange(mirror[event.key], "") == event.value, "the value of " + event.id);
  }
  for (int i = 0; i < keys; ++i) {
    const std::string key = "{b}k" + std::to_string(i);
    const std::vector<std::string> value = BulksIn(talker.Ask({"GET", key}));
    lab.Expect(mirror[key] == (value.empty() ? "" : value[0]), "the mirror has " + key);
  }
}

// `replies` are by the written value.
void ExpectOneEventForEachWrite(Lab& lab, const CapturedEvents& all,
                                const std::map<std::string, std::string>& replies) {
  for (const auto& [value, reply] : replies) {
    const auto times = std::ranges::count_if(all, [&written = value](const CapturedEvent& event) {
      return event.name == "set" && event.value == written;
    });
    const bool is_in_doubt = reply.empty() || reply.starts_with("-INDOUBT");
    lab.Expect(is_in_doubt ? times <= 1 : times == (reply == "+OK\r\n" ? 1 : 0),
               std::to_string(times) + " events of a write that got " + reply);
  }
}

void EventsMirrorTheData(Lab& lab) {
  constexpr int kKeys = 12;
  ThreeShards shards(lab);
  Talker admin(lab, NodeId(7));
  shards.Expect(admin, {"XCAPTURE", "{b}all", "PREFIX", "{b}k", "VALUES"}, "$");
  shards.Expect(admin, {"XCAPTURE", "{b}few", "PREFIX", "{b}k", "VALUES", "MAXBYTES", "64kb"}, "$");
  std::map<std::string, std::string> replies;  // by value
  std::deque<Talker> writers;
  CapturedEvents followed;
  size_t owner = ThreeShards::kLow;
  for (int round = 0; round < 8; ++round) {
    for (int i = 0; i < 10; ++i) {
      const std::string value = lab.Unique() + std::string(1000, 'v');
      Talker::Words words{"SET", "{b}k" + std::to_string(lab.rng.Below(kKeys)), value};
      if (i % 2 == 0) words.insert(words.end(), {"PX", std::to_string(lab.Random(1, 900))});
      writers.emplace_back(lab, shards.AnyNode())
          .Say(words, [&reply = replies[value]](const std::string& bytes) { reply += bytes; });
      lab.Run(lab.Random(0, 500));
    }
    owner = DisturbOwner(lab, shards, owner);
    ReadCaptured(lab, shards.AnyNode(), "{b}all", followed);
  }
  lab.Run(12'000'000);
  CapturedEvents all;
  CapturedEvents few;
  lab.Expect(ReadCaptured(lab, shards.AnyNode(), "{b}all", all) &&
                 ReadCaptured(lab, shards.AnyNode(), "{b}all", followed) &&
                 ReadCaptured(lab, shards.AnyNode(), "{b}few", few) && !few.empty(),
             "the streams can be read");
  lab.Expect(followed == all, "all readers see the same events");
  ExpectConsecutive(lab, all, 1);
  ExpectConsecutive(lab, few, all.size() - few.size() + 1);
  ExpectMirror(lab, admin, all, kKeys);
  ExpectOneEventForEachWrite(lab, all, replies);
}

// The last piece is late, and so is the answer to it. It may be so late that the source keeps the
// slot.
void ExpiryDuringAHandoverIsCapturedOnce(Lab& lab) {
  constexpr size_t kKeys = 60;
  ThreeShards shards(lab);
  Talker writer(lab, shards.AnyNode());
  shards.Expect(writer, {"XCAPTURE", "{b}s", "PREFIX", "{b}", "EVENTS", "x", "VALUES"}, "$");
  for (size_t i = 0; i < kKeys; ++i) {
    const std::string key = "{b}" + std::to_string(i);
    shards.Expect(writer, {"SET", key, key, "PX", std::to_string(200 + 25 * i)}, "+OK");
  }
  const store::Machine& source = lab.node(shards.Leader(ThreeShards::kLow)).node().machine();
  bool holds_pieces = true;
  lab.Tap([&](NodeId, NodeId, const server::PeerMessage& message) {
    const auto* const ack = std::get_if<server::SlotAck>(&message);
    if (ack != nullptr) return ack->state != server::SlotAck::State::kReady;
    return !holds_pieces || !source.group().child ||
           !std::holds_alternative<server::SlotPiece>(message);
  });
  shards.Start(ThreeShards::kLow, ThreeShards::kEmpty, kSlotOfB);
  lab.Run(300'000);
  holds_pieces = false;
  lab.Run(lab.rng.OneIn(1, 2) ? 600'000 : Micros{lab.plan.division_ms} * 1000 + 500'000);
  lab.Untap();
  shards.Await(ThreeShards::kLow);
  lab.Run(3'000'000);
  CapturedEvents events;
  ReadCaptured(lab, shards.AnyNode(), "{b}s", events);
  ExpectConsecutive(lab, events, 1);
  std::set<std::string> keys;
  for (const CapturedEvent& event : events) {
    if (event.name == "expired" && event.value == event.key) keys.insert(event.key);
  }
  lab.Expect(events.size() == 1 + kKeys && keys.size() == kKeys,
             "one event for each key, not " + std::to_string(events.size() - 1));
}

// A short write that takes much memory.
Talker::Words Filler(Lab& lab, const char* bytes) {
  return {"SETRANGE", "{b}fill" + std::to_string(lab.rng.Next()), bytes, "x"};
}

void FillUntilEviction(Lab& lab) {
  const auto has_evicted = [&lab] {
    return lab.node(NodeId(1)).node().machine().stats().evicted_keys.Get() > 0;
  };
  std::string reply;
  for (int i = 0; i < 200 && !has_evicted(); ++i)
    reply = Talker(lab, NodeId(1)).Ask(Filler(lab, "8000"));
  lab.Expect(has_evicted(), "an eviction, after " + reply);
}

RoamingClient::Request DrawWrite(Lab& lab, int keys, std::map<std::string, std::string>& replies) {
  const std::string key = "{b}k" + std::to_string(lab.rng.Below(keys));
  const uint64_t kind = lab.rng.Below(8);
  if (kind == 0) return {{"DEL", key}};
  if (kind <= 2 && lab.plan.seed % 2 == 0) return {Filler(lab, "3000")};
  const std::string value = "v" + std::to_string(replies.size());
  Talker::Words words{"SET", key, value};
  if (kind >= 5) words = {"PSETEX", key, std::to_string(lab.Random(1, 200)), value};
  return {words, [&reply = replies[value]](const std::string& bytes) { reply = bytes; }};
}

RoamingClient::Request NextWatch(CapturedEvents& events) {
  return {{"XREAD", "BLOCK", "100", "STREAMS", "{b}all", events.empty() ? "0" : events.back().id},
          [&events](const std::string& bytes) {
            for (const model::Reply& stream : model::ReadReply(bytes).elements) {
              for (const model::Reply& entry : stream.elements.at(1).elements) {
                const std::vector<model::Reply>& fields = entry.elements.at(1).elements;
                events.push_back({entry.elements[0].text, fields.at(1).text, fields.at(3).text,
                                  fields.size() > 5 ? fields[5].text : ""});
              }
            }
          }};
}

// The faults, splits and migrations are those of `kvorum-sim --migrations`. With an even seed, the
// cache is full.
void EventsMirrorTheDataInRandomRuns(Lab& lab) {
  constexpr int kKeys = 12;
  const bool traces = lab.plan.trace;
  lab.plan = Plan::Migrating(lab.plan.seed);
  lab.plan.trace = traces;
  lab.plan.release = Release::kNew;
  lab.plan.upgrades = lab.plan.full_cache = false;
  lab.plan.settings = {{store::Setting::kMaxmemory, 320 << 10},
                       {store::Setting::kMaxmemoryPolicy,
                        static_cast<int64_t>(store::EvictionPolicy::kAllkeysRandom)}};
  lab.Begin(lab.plan.nodes, 10 * kLeaderPatienceUs);
  const Talker::Words rule{"XCAPTURE", "{b}all", "PREFIX", "{b}k", "VALUES", "MAXBYTES", "128kb"};
  lab.Expect(lab.Until([&] { return Talker(lab, NodeId(1)).Ask(rule).starts_with('$'); },
                       10 * kLeaderPatienceUs),
             "a rule");
  if (lab.plan.seed % 2 == 0) FillUntilEviction(lab);
  std::map<std::string, std::string> replies;
  std::array<CapturedEvents, 2> watches;
  std::deque<RoamingClient> clients;
  for (int i = 0; i < 4; ++i)
    clients.emplace_back(lab, [&] { return DrawWrite(lab, kKeys, replies); });
  for (CapturedEvents& events : watches)
    clients.emplace_back(lab, [&events] { return NextWatch(events); });
  lab.world().Chaos();
  lab.world().HealAll();
  lab.Run(300'000);
  clients.clear();
  lab.world().Converge(6 * kLeaderPatienceUs);
  lab.Run(3'000'000);  // for abandoned writes, and their TTLs
  const NodeId owner = lab.world().Leader(lab.world().OwnerOf({"GET", "{b}"}));
  lab.Expect(owner != NodeId(), "a leader of the rule's shard");
  if (lab.failed()) return;
  CapturedEvents all;
  lab.Expect(ReadCaptured(lab, owner, "{b}all", all) && !all.empty(), "the stream can be read");
  for (const CapturedEvents& events : watches)
    lab.Expect(std::ranges::mismatch(events, all).in1 == events.end(), "a watch misses nothing");
  ExpectConsecutive(lab, all, 1);
  Talker reader(lab, owner);
  ExpectMirror(lab, reader, all, kKeys);
  ExpectOneEventForEachWrite(lab, all, replies);
}

constexpr Scenario kScenarios[] = {
    {293, "captured events mirror the data through faults and migrations", EventsMirrorTheData},
    {294, "a key that expires during a handover is captured once",
     ExpiryDuringAHandoverIsCapturedOnce},
    {295, "captured events mirror the data in random runs with splits and eviction",
     EventsMirrorTheDataInRandomRuns},
};

}  // namespace

std::span<const Scenario> CaptureScenarios() { return kScenarios; }

}  // namespace kvorum::sim
