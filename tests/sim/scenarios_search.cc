// SPDX-License-Identifier: Apache-2.0
//
// Queries that continue across entries, through faults (docs/decisions/0054-search.md). The world
// compares the digests of all nodes, while they drop their indexes at random.
#include <deque>

#include "resp/reply_reader.h"
#include "store/search/engine.h"
#include "tests/model/model.h"
#include "tests/sim/roaming_client.h"
#include "tests/sim/scenario.h"

namespace kvorum::sim {
namespace {

constexpr uint64_t kDocuments = 60;

struct Progress {
  int64_t sent = 0;
  int64_t known = 0;  // the most transfers that any reply has shown
  size_t answers = 0;
};

RoamingClient::Request DrawTransfer(Lab& lab, Progress& progress) {
  ++progress.sent;
  return {
      {"EVAL", std::string(model::kTransfer), "2", "d:" + std::to_string(lab.rng.Below(kDocuments)),
       "d:" + std::to_string(lab.rng.Below(kDocuments))},
      [&progress](const std::string& reply) {
        if (reply[0] == ':')
          progress.known = std::max(progress.known, resp::ReplyView(reply).Number());
      }};
}

RoamingClient::Request DrawQuery(Lab& lab, Progress& progress) {
  if (lab.rng.OneIn(1, 2)) {
    return {{"FT.SEARCH", "i", "@c:{token} | @n:[1e9 inf]", "LIMIT", "0", "0"},
            [&lab](const std::string& reply) {
              lab.Expect(reply[0] == '-' || reply == "*1\r\n:1\r\n", "one token, not " + reply);
            }};
  }
  return {
      {"FT.AGGREGATE", "i", "*", "GROUPBY", "0", "REDUCE", "COUNT", "0", "REDUCE", "SUM", "1",
       "@n"},
      [&lab, &progress, before = progress.known](const std::string& reply) {
        if (reply[0] == '-') return;
        const std::vector<std::string> values = resp::ValuesIn(reply);
        const int64_t sum = values.size() == 5 ? std::stoll(values[4]) : -1;
        lab.Expect(
            sum >= before && sum <= progress.sent && values[2] == std::to_string(kDocuments),
            "all documents and at least " + std::to_string(before) + " transfers, not " + reply);
        progress.known = std::max(progress.known, sum);
        ++progress.answers;
      }};
}

NodeId AnyNode(Lab& lab) { return lab.world().Ids()[lab.rng.Below(lab.world().Ids().size())]; }

void UseShortSlices(Lab& lab) {
  for (const NodeId id : lab.world().Ids()) {
    if (lab.node(id).alive()) lab.node(id).node().machine().search().slice_work = 2000;
  }
}

void DefineAndFill(Lab& lab) {
  Talker admin(lab, lab.Begin());
  lab.Run(lab.ET(5));
  lab.Expect(admin.Ask({"FT.CREATE", "i", "PREFIX", "1", "d:", "SCHEMA", "n", "NUMERIC", "c",
                        "TAG"}) == "+OK\r\n",
             "an index");
  for (uint64_t i = 0; i < kDocuments; ++i) admin.Ask({"HSET", "d:" + std::to_string(i), "n", "0"});
  admin.Ask({"HSET", "d:0", "c", "token"});
  admin.Ask({"SET", "holder", "d:0"});
  UseShortSlices(lab);
}

void QueriesAreLinearizable(Lab& lab) {
  DefineAndFill(lab);
  Progress progress;
  std::deque<RoamingClient> clients;
  for (int i = 0; i < 3; ++i) {
    clients.emplace_back(lab, [&] { return DrawTransfer(lab, progress); });
    clients.emplace_back(lab, [&] { return DrawQuery(lab, progress); });
  }
  for (int round = 0; round < 12 && !lab.failed(); ++round) {
    const NodeId id = AnyNode(lab);
    const uint64_t fault = lab.rng.Below(5);
    if (fault == 0) {
      lab.Isolate(id);
      lab.Run(lab.Random(0, lab.ET(4)));
      lab.network().Heal();
    } else if (fault == 1) {
      lab.Power(id);
      lab.Run(lab.Random(0, lab.ET(4)));
      lab.Start(id);
    } else if (lab.node(id).alive()) {
      if (fault == 2) Talker(lab, id).Ask({"RAFT", "SNAPSHOT"});
      lab.node(id).node().machine().search().RebuildAll();
    }
    lab.Run(lab.ET(2));
    UseShortSlices(lab);
  }
  lab.Run(lab.ET(6));
  lab.Expect(progress.answers > 10 && progress.known > 10, "queries and writes succeed");
}

// No other write brings an entry, and the leader's regular pulse would come too late.
void NoQueryFindsAnExpiredDocument(Lab& lab) {
  DefineAndFill(lab);
  for (int round = 0; round < 10; ++round) {
    Talker talker(lab, AnyNode(lab));
    talker.Ask({"HSET", "d:short", "c", "brief"});
    talker.Ask(round % 2 == 0 ? Talker::Words{"PEXPIRE", "d:short", "30"}
                              : Talker::Words{"HPEXPIRE", "d:short", "30", "FIELDS", "1", "c"});
    lab.Run(35'000);
    const std::string reply = talker.Ask({"FT.SEARCH", "i", "@c:{brief}", "NOCONTENT"});
    lab.Expect(reply == "*1\r\n:0\r\n", "no match, not " + reply);
  }
}

// The write must wait for the last slice of the query before it.
void APipelineKeepsItsOrder(Lab& lab) {
  DefineAndFill(lab);
  const Talker::Words query{"FT.SEARCH", "i", "*", "LIMIT", "0", "0"};
  const auto count = [](uint64_t documents) {
    return "*1\r\n:" + std::to_string(documents) + "\r\n";
  };
  for (const NodeId id : lab.world().Ids()) {
    Talker talker(lab, id);
    std::string replies;
    for (const Talker::Words& words :
         {query, {"HSET", "d:new", "n", "1"}, query, query, {"DEL", "d:new"}, query})
      talker.Say(words, [&replies](const std::string& bytes) { replies += bytes; });
    lab.Run(1'000'000);
    lab.Expect(replies == count(kDocuments) + ":1\r\n" + count(kDocuments + 1) +
                              count(kDocuments + 1) + ":1\r\n" + count(kDocuments),
               "each query sees the earlier writes only, not " + replies);
  }
}

constexpr Scenario kScenarios[] = {
    {306, "queries are linearizable while nodes fail and drop their indexes",
     QueriesAreLinearizable},
    {307, "no query finds an expired document", NoQueryFindsAnExpiredDocument},
    {308, "a pipeline of queries and writes keeps its order", APipelineKeepsItsOrder},
};

}  // namespace

std::span<const Scenario> SearchScenarios() { return kScenarios; }

}  // namespace kvorum::sim
