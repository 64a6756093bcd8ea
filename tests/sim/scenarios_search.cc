// SPDX-License-Identifier: Apache-2.0
//
// Queries that continue across entries, through faults (docs/decisions/0054-search.md). The world
// compares the digests of all nodes, while they drop their indexes at random.
#include <deque>

#include "resp/reply_reader.h"
#include "server/config/cluster_id.h"
#include "store/keyspace/migration_state.h"
#include "store/search/engine.h"
#include "tests/model/model.h"
#include "tests/sim/operator.h"
#include "tests/sim/roaming_client.h"
#include "tests/sim/scenario.h"
#include "tests/sim/search_twin.h"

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

// Changes the layout at random, without a fault. So each query must get the right reply.
class Reshaping {
 public:
  explicit Reshaping(Lab& lab) : lab_(lab), twin_(lab, /*has_faults=*/false) {}

  void Run() {
    for (int round = 0; round < 10 && !lab_.failed(); ++round) {
      const Branch shard = AnyShard();
      if (shards_.size() < 3) {
        Split(shard);
      } else if (lab_.rng.OneIn(1, 4)) {
        twin_.ChangeDefinitions();
      } else if (lab_.rng.OneIn(1, 5)) {
        Retire(shard);
        if (lab_.rng.OneIn(1, 3)) Retire(AnyShard());
      } else if (!SlotsOf(shard).empty()) {
        Move(shard, SomeOf(SlotsOf(shard)));
      }
      lab_.Run(lab_.Random(0, 30'000));
    }
    twin_.AwaitReplies();
    lab_.Expect(twin_.answers() > 100, "many answers, not " + std::to_string(twin_.answers()));
  }

  // A new node is on the first shard's branch until it has joined another.
  void ReplaceTheFirstShard() {
    Split(Branch());
    Retire(Branch());
    Split(shards_.front());
    lab_.Run(500'000);
    for (const NodeId id : lab_.world().Members(shards_.back()).Members()) {
      const std::string reply = Tell(lab_, id, "ACL SETUSER app on");
      lab_.Expect(reply == "+OK\r\n", "a change reaches all shards, not " + reply);
    }
  }

 private:
  Branch AnyShard() { return shards_[lab_.rng.Below(shards_.size())]; }
  NodeId Leader(Branch shard) {
    lab_.Expect(lab_.Until([&] { return lab_.world().Leader(shard) != NodeId(); }, kAnswerUs),
                "a leader");
    return std::max(lab_.world().Leader(shard), NodeId(1));
  }
  const store::Machine& MachineOf(Branch shard) {
    return lab_.node(Leader(shard)).node().machine();
  }
  SlotSet SlotsOf(Branch shard) { return MachineOf(shard).group().own.slots; }
  SlotRange SomeOf(const SlotSet& slots) {
    SlotRange range = slots.ranges[lab_.rng.Below(slots.ranges.size())];
    const auto spared = static_cast<uint16_t>(range.size() / 2);
    lab_.rng.OneIn(1, 2) ? range.first += spared : range.last -= spared;
    return range;
  }
  static std::string WordsOf(SlotRange range) {
    return std::to_string(range.first) + " " + std::to_string(range.last);
  }

  // Other shards may not have heard of the last change yet.
  void Order(Branch shard, const std::string& line) {
    std::string reply;
    for (int i = 0; i < 100 && reply != "+OK\r\n" && !lab_.failed(); ++i) {
      if (i > 0) lab_.Run(20'000);
      reply = Tell(lab_, Leader(shard), line);
    }
    lab_.Expect(reply == "+OK\r\n", line + " is done, not: " + reply);
  }

  void Split(Branch shard) {
    std::vector<NodeId> founders(lab_.rng.OneIn(1, 2) ? 1 : 3);
    std::string line = "RAFT SPLIT";
    for (NodeId& id : founders) {
      id = lab_.world().AddNode(shard);
      twin_.Avoid(id);
      lab_.Start(id);
      Order(shard, AddLine(id) + " LEARNER");
      line += " " + std::to_string(id.value());
    }
    lab_.Run(100'000);
    for (const NodeId id : founders) twin_.Admit(id);
    const SlotSet slots = SlotsOf(shard);
    const bool is_empty = slots.size() < 2 || lab_.rng.OneIn(1, 3);
    Order(shard, line + (is_empty ? " EMPTY" : " SLOTS " + WordsOf(SomeOf(slots))) + " FORCE");
    const auto branch = [&] { return lab_.node(founders[0]).node().machine().group().own.branch; };
    lab_.Expect(lab_.Until([&] { return branch() != shard; }, kAnswerUs), "a new shard");
    shards_.push_back(branch());
  }

  void Move(Branch source, SlotRange range) {
    Branch target = source;
    while (target == source) target = AnyShard();
    const uint64_t cluster = server::ClusterIdOf(lab_.node(NodeId(1)).config());
    Order(source, "CLUSTER MIGRATESLOTS SLOTSRANGE " + WordsOf(range) + " NODE " +
                      ClusterNodeName(cluster, Leader(target)));
    const auto moves = [&] {
      return MachineOf(source).migration().active() || MachineOf(target).migration().active();
    };
    for (int i = 0; i < 1000 && moves() && !lab_.failed(); ++i) {
      if (lab_.rng.OneIn(1, 3)) twin_.WriteSomething();
      lab_.Run(lab_.Random(0, 10'000));
    }
    lab_.Expect(SlotsOf(target).Contains(range), "the slots move");
  }

  void Retire(Branch shard) {
    for (const SlotRange range : SlotsOf(shard).ranges) Move(shard, range);
    for (const NodeId id : lab_.world().Members(shard).Members()) twin_.Avoid(id);
    Order(shard, "RAFT RETIRE");
    std::erase(shards_, shard);
  }

  Lab& lab_;
  SearchTwin twin_;
  std::vector<Branch> shards_{Branch()};
};

void ShardsAnswerLikeOneMachine(Lab& lab) {
  lab.Begin();
  Reshaping(lab).Run();
}

void NewNodesForgetARetiredFirstShard(Lab& lab) {
  lab.Begin();
  Reshaping(lab).ReplaceTheFirstShard();
}

void ShardsAnswerRightOrFail(Lab& lab) {
  lab.plan.migrates = true;
  lab.Begin();
  SearchTwin twin(lab, /*has_faults=*/true);
  lab.world().growth().KeepMigrating();
  for (int round = 0; round < 12 && !lab.failed(); ++round) {
    if (round % 4 == 0) lab.world().growth().Begin();
    lab.Run(lab.Random(0, 400'000));
    twin.WriteSomething();
  }
  lab.world().growth().Stop();
  lab.Expect(twin.answers() > 20, "many answers, not " + std::to_string(twin.answers()));
}

constexpr Scenario kScenarios[] = {
    {306, "queries are linearizable while nodes fail and drop their indexes",
     QueriesAreLinearizable},
    {307, "no query finds an expired document", NoQueryFindsAnExpiredDocument},
    {308, "a pipeline of queries and writes keeps its order", APipelineKeepsItsOrder},
    {309, "shards answer queries like one machine through splits, migrations and retirement",
     ShardsAnswerLikeOneMachine},
    {310, "the same in random runs with faults, where a query may also get an error",
     ShardsAnswerRightOrFail},
    {311, "a node that joins after the first shard has retired does not wait for it",
     NewNodesForgetARetiredFirstShard},
};

}  // namespace

std::span<const Scenario> SearchScenarios() { return kScenarios; }

}  // namespace kvorum::sim
