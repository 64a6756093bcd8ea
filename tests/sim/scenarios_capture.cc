// SPDX-License-Identifier: Apache-2.0
//
// Capture rules through faults and slot migrations (docs/decisions/0042-capture.md).
#include <deque>
#include <map>
#include <set>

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
    if (event.name == "expired")
      lab.Expect(std::exchange(mirror[event.key], "") == event.value, "the value of " + event.id);
  }
  for (int i = 0; i < keys; ++i) {
    const std::string key = "{b}k" + std::to_string(i);
    const std::vector<std::string> value = BulksIn(talker.Ask({"GET", key}));
    lab.Expect(mirror[key] == (value.empty() ? "" : value[0]), "the mirror has " + key);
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
  for (const auto& [value, reply] : replies) {
    const auto times = std::ranges::count_if(all, [&written = value](const CapturedEvent& event) {
      return event.name == "set" && event.value == written;
    });
    const bool is_in_doubt = reply.empty() || reply.starts_with("-INDOUBT");
    lab.Expect(is_in_doubt ? times <= 1 : times == (reply == "+OK\r\n" ? 1 : 0),
               std::to_string(times) + " events of a write that got " + reply);
  }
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

constexpr Scenario kScenarios[] = {
    {293, "captured events mirror the data through faults and migrations", EventsMirrorTheData},
    {294, "a key that expires during a handover is captured once",
     ExpiryDuringAHandoverIsCapturedOnce},
};

}  // namespace

std::span<const Scenario> CaptureScenarios() { return kScenarios; }

}  // namespace kvorum::sim
