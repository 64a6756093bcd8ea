// SPDX-License-Identifier: Apache-2.0
//
// The promises of docs/guarantees.md, "Overload", in counts and virtual time. NEIGHBOURS_FIRST and
// NEIGHBOURS_SEEDS choose other seeds.
#include <gtest/gtest.h>

#include <vector>

#include "base/rng.h"
#include "server/node/capacity/room.h"
#include "server/node/forward/carrier.h"
#include "tests/base/environment.h"
#include "tests/server/loaded_nodes.h"

namespace kvorum::server {
namespace {

constexpr Micros kOneSecond = 1'000'000;

class DrawnLoad : public testing::TestWithParam<uint64_t>, protected LoadedNodes {
 protected:
  template <class T>
  T OneOf(std::initializer_list<T> values) {
    return values.begin()[rng_.Next() % values.size()];
  }
  Via AnyRoute() { return OneOf({Via::kLeader, Via::kFollower, Via::kOtherShard}); }

  // A node loses its disk space, or the memory for its clients to one that never reads.
  void ExhaustOneResource() {
    const Via via = OneOf({Via::kLeader, Via::kFollower});
    TestNode& node = NodeFor(via);
    if (OneOf({true, false})) {
      node.files().SetCapacity(node.files().UsedBytes() +
                               node.config().min_free_disk_bytes / 10 * 9);
      node.node().room().LookAtMachine();
      group().Advance(4 * kOneSecond);
      return;
    }
    node.config().maxmemory_clients = 4'000'000;
    Ask("SETRANGE {b}unread 999999 x");
    LoadedClient& deaf =
        Start({.via = via, .request = Always({"GET", "{b}unread"}), .pipeline = 20});
    RunFor(kStep);
    deaf.load.bytes_per_step = 0;
  }

 private:
  Rng rng_{GetParam()};
};

TEST_P(DrawnLoad, ALightClientWaitsBrieflyAndGreedyOnesShareTheRest) {
  ExhaustOneResource();
  const auto round_trip = OneOf<Micros>({0, 0, 4'000, 20'000});
  SetRoundTrip(round_trip);
  std::vector<std::vector<LoadedClient*>> crowds(OneOf<size_t>({1, 2}));
  Micros longest = 0;
  for (std::vector<LoadedClient*>& crowd : crowds) {
    const auto cost = OneOf<Micros>({250, 1'000, 1'500, 3'000});
    longest = std::max(longest, cost);
    const auto [clients, pipeline] = OneOf<std::pair<int, size_t>>({{1, 400}, {8, 50}, {60, 1}});
    const ClientLoad load{.via = AnyRoute(),
                          .request = OneOf({SlowRead, SlowWrite, SlowWrite})(cost),
                          .pipeline = pipeline,
                          .reconnects = OneOf({false, false, true})};
    for (int i = 0; i < clients; ++i) crowd.push_back(&Start(load));
  }
  RunFor(kOneSecond / 2);
  for (const auto& crowd : crowds) {
    for (LoadedClient* const greedy : crowd) greedy->replies = 0;
  }
  const Via via = AnyRoute();
  LoadedClient& reader = Start({.via = via, .request = Always({"GET", "{b}light"})});
  LoadedClient& writer = Start({.via = via, .request = Always({"INCR", "{b}light"})});
  RunFor(kOneSecond / 4);
  const Micros first_wait = std::max(reader.longest_round, writer.longest_round);
  reader.longest_round = writer.longest_round = 0;
  RunFor(3 * kOneSecond / 2);

  // Each hop between nodes may meet a turn with a slow read and a slow write. Another shard may
  // relay to a follower.
  const Micros hops = via == Via::kLeader ? 1 : via == Via::kFollower ? 2 : 3;
  const Micros most = hops * (round_trip + 10'000 + 6 * longest);
  // The first request meets the window of a node without light clients.
  EXPECT_LE(first_wait, most + round_trip / 2 + 15'000);
  for (const LoadedClient* const light : {&reader, &writer}) {
    EXPECT_EQ(light->trouble, "");
    EXPECT_GT(light->replies, 0U);
    EXPECT_LE(light->longest_round, most);
  }
  for (const auto& crowd : crowds) {
    const auto [least, greatest] = std::ranges::minmax(crowd, {}, &LoadedClient::replies);
    EXPECT_GT(least->replies, 0U);
    EXPECT_LE(greatest->replies, 2 * least->replies + 2);
    for (const LoadedClient* const greedy : crowd) EXPECT_EQ(greedy->trouble, "");
  }
}

TEST_P(DrawnLoad, AClientOfAnySizeSharesTheLinkWithBulkJobs) {
  const Via via = AnyRoute();
  const auto padding = OneOf<size_t>({2'000, 4'000});
  const std::string busy_loop = "for i = 1, 4 do redis.call('GET', KEYS[1]) end return 1";
  const auto job = Always({"EVAL", "redis.call('INCR', KEYS[2]) " + busy_loop, "2", "{b}missing",
                           "{b}done", std::string(padding, 'j')});
  std::vector<LoadedClient*> jobs(OneOf<size_t>({1, 3}));
  for (LoadedClient*& one : jobs) one = &Start({via, job, 2 * kCarriedBytes / padding});
  RunFor(kOneSecond / 10);
  const auto bytes = OneOf<size_t>({10, 2'000, 30'000});
  const LoadedClient& light = Start({via, Always({"SET", "{b}session", std::string(bytes, 's')})});
  RunFor(kOneSecond / 2);
  EXPECT_EQ(light.trouble, "");
  EXPECT_GE(light.replies, 5U);
  EXPECT_LE(light.longest_round, 100'000);
  for (const LoadedClient* const one : jobs) {
    EXPECT_GT(one->replies, 0U);
    EXPECT_EQ(one->trouble, "");
  }
  const auto waited = [&](size_t resource) {
    return NodeFor(via).node().stats().count().admission[resource].waited_us.Get();
  };
  EXPECT_GT(waited(static_cast<size_t>(via == Via::kLeader ? Resource::kLog : Resource::kLink)),
            0U);
}

TEST_P(DrawnLoad, ClientsOfAFullCacheWaitForMemory) {
  const auto memory = OneOf<uint64_t>({64'000'000, 96'000'000});
  for (uint64_t id = 1; id <= 4; ++id) group().at(id).SetProcess(memory, 4'000'000);
  group().Advance(2 * kOneSecond);
  ASSERT_EQ(Ask("CONFIG SET maxmemory-policy volatile-lru maxmemory " +
                std::to_string(memory / 10 * OneOf<uint64_t>({4, 8}))),
            "+OK\r\n");
  const auto bytes = OneOf<size_t>({100'000, 400'000, 900'000});
  Ask("SETRANGE {b}page " + std::to_string(bytes) + " x");
  for (uint64_t i = 0; i < memory / 1'000'000; ++i) {
    const std::string key = "{b}old" + std::to_string(i);
    Ask(Multibulk({"SETRANGE", key, "499999", "x"}).append("EXPIRE ").append(key).append(" 999"));
  }
  const size_t count = 15'000'000 / bytes;
  int keys = 0;
  const auto store = [&] {
    return Multibulk({"SET", "{b}" + std::to_string(++keys), std::string(bytes, 'v'), "EX", "999"});
  };
  const Via writers_via = AnyRoute();
  const Via readers_via = AnyRoute();
  const auto read =
      OneOf({Always({"GET", "{b}page"}),
             Always({"EVAL_RO", "return redis.call('GET', KEYS[1])", "1", "{b}page"})});
  std::vector<LoadedClient*> clients;
  for (size_t i = 0; i < count; ++i) {
    clients.push_back(
        &Start({writers_via, store, OneOf<size_t>({1, 2}), 3, OneOf<size_t>({20'000, 1'000'000})}));
    clients.push_back(
        &Start({readers_via, read, OneOf<size_t>({1, 2}), 3, OneOf<size_t>({5'000, 50'000})}));
  }
  const LoadedClient& light = Start({.via = readers_via, .request = Always({"GET", "{b}light"})});
  const auto has_ended = [](const LoadedClient* one) {
    return one->IsDone() || !one->trouble.empty();
  };
  EXPECT_TRUE(RunUntil([&] { return std::ranges::all_of(clients, has_ended); }, 20 * kOneSecond));
  for (const LoadedClient* const client : clients) ASSERT_EQ(client->trouble, "");
  EXPECT_EQ(light.trouble, "");
  EXPECT_LE(light.longest_round, 20'000);
  // Each writer's first read comes on top of the limit.
  EXPECT_LE(peak_buffers(), memory / 3 + count * resp::kReadStepBytes);
}

INSTANTIATE_TEST_SUITE_P(
    Seeds, DrawnLoad,
    [] {
      const uint64_t first = NumberFromEnvironment("NEIGHBOURS_FIRST", 1);
      return testing::Range(first, first + NumberFromEnvironment("NEIGHBOURS_SEEDS", 24));
    }(),
    testing::PrintToStringParamName());

// ---- on each route ------------------------------------------------------------------------------

class GreedyClient : public testing::TestWithParam<Via>, protected LoadedNodes {};

TEST_P(GreedyClient, KeepsItsRateWhenItIsAloneAndFarAway) {
  SetRoundTrip(40'000);
  const LoadedClient& alone = Start({GetParam(), SlowWrite(1'000), 3'000});
  RunFor(kOneSecond / 2);
  const size_t before = alone.replies;
  RunFor(2 * kOneSecond);
  EXPECT_GE(alone.replies - before, 1'900U);
}

TEST_P(GreedyClient, RunsOnlyItsWindowAfterItIsKilled) {
  const LoadedClient& greedy = Start({GetParam(), SlowWrite(1'000), 2'000});
  RunFor(100'000);
  ASSERT_EQ(Ask("CLIENT KILL ID " + std::to_string(greedy.socket->session->id), GetParam()),
            ":1\r\n");
  RunFor(kOneSecond);
  EXPECT_LE(SlowWritesDone(), static_cast<int64_t>(greedy.replies) + 30);
  EXPECT_EQ(greedy.node->node().carrier().pending(), 0U);
}

TEST_P(GreedyClient, LosesNoWriteIfItSendsAndCloses) {
  for (int i = 0; i < 5; ++i) Start({.request = SlowRead(1'000)});
  TestNode& node = NodeFor(GetParam());
  TestClient& client = node.Connect(PortKind::kProxy);
  for (int i = 0; i < 400; ++i) node.Push(client, SlowWrite(2'000)());
  node.HalfClose(client);
  EXPECT_TRUE(RunUntil([&] { return client.closed; }, 10 * kOneSecond));
  EXPECT_EQ(SlowWritesDone(), 400);
}

TEST_P(GreedyClient, WaitsForTheMemoryOfItsPipelinesReplies) {
  NodeFor(GetParam()).config().maxmemory_clients = 4'000'000;
  Ask("SETRANGE {b}page 199999 x");
  std::vector<LoadedClient*> clients(20);
  for (LoadedClient*& client : clients)
    client = &Start({GetParam(), Always({"GET", "{b}page"}), 8, 1, 5'000});
  EXPECT_TRUE(RunUntil([&] { return std::ranges::all_of(clients, &LoadedClient::IsDone); },
                       2 * kOneSecond));
  for (const LoadedClient* const client : clients) ASSERT_EQ(client->trouble, "");
}

TEST_P(GreedyClient, ShowsItsTimeInClientList) {
  const LoadedClient& greedy = Start({GetParam(), SlowWrite(1'000), 1, 50});
  ASSERT_TRUE(RunUntil([&] { return greedy.IsDone(); }, kOneSecond));
  RunFor(100'000);
  TestNode* node = greedy.node;
  for (uint64_t id = 1; id <= 3 && GetParam() == Via::kOtherShard; ++id) {
    if (group().at(id).relayed_reply_bytes() >= 200) node = &group().at(id);
  }
  const std::string list = Exchange(group(), *node, node->Connect(), "CLIENT LIST\r\n");
  EXPECT_NE(list.find(" tot-usec=500"), std::string::npos) << list;
}

// Each request has its own connection, and three times as many arrive as the node can execute.
TEST_P(GreedyClient, MostWorkIsTimelyWhileOthersTimeOut) {
  constexpr Micros kCost = 6'000;
  TestNode& node = NodeFor(GetParam());
  const LoadedClient& patient = Start({GetParam(), SlowWrite(kCost)});
  std::deque<TestClient*> waiting;
  Micros timely_work = 0;
  size_t patient_replies = 0;
  for (Micros time = 0; time < 9 * kOneSecond; time += kCost / 3) {
    waiting.push_back(&node.Connect(PortKind::kProxy));
    node.Push(*waiting.back(), SlowWrite(kCost)());
    RunFor(kCost / 3);
    if (time < kOneSecond) continue;
    if (time < 3 * kOneSecond) patient_replies = patient.replies;
    if (time >= 3 * kOneSecond && waiting.front()->received == ":1\r\n") timely_work += kCost;
    node.HalfClose(*waiting.front());
    waiting.pop_front();
  }
  EXPECT_GE(timely_work, 6 * kOneSecond * 8 / 10);
  EXPECT_GT(patient.replies, patient_replies);
}

INSTANTIATE_TEST_SUITE_P(Routes, GreedyClient,
                         testing::Values(Via::kLeader, Via::kFollower, Via::kOtherShard));

// ---- single cases -------------------------------------------------------------------------------

class Admitting : public testing::Test, protected LoadedNodes {};

TEST_F(Admitting, ANewConnectionsCheapWritesTakeOneRoundTrip) {
  SetRoundTrip(40'000);
  const LoadedClient& client = Start({Via::kLeader, Always({"SET", "{b}k", "v"}), 1'000, 1});
  EXPECT_TRUE(RunUntil([&] { return client.IsDone(); }, 45'000));
}

TEST_F(Admitting, ALightReadDoesNotWaitForTheBacklogOfAFollower) {
  Start({Via::kLeader, SlowWrite(1'000), 400});
  Start({Via::kFollower, SlowRead(1'000), 400});
  RunFor(kOneSecond / 2);
  const LoadedClient& light = Start({Via::kFollower, Always({"GET", "{b}light"})});
  RunFor(2 * kOneSecond);
  EXPECT_EQ(light.trouble, "");
  EXPECT_GT(light.replies, 100U);
  EXPECT_LE(light.longest_round, 50'000);
}

TEST_F(Admitting, RelayedWritesMayExceedTheLimitOfTheirHost) {
  for (uint64_t id = 1; id <= 3; ++id) group().at(id).config().maxmemory_clients = 2'000'000;
  const auto store = Always({"SET", "{b}k", std::string(900'000, 'v')});
  std::vector<LoadedClient*> clients(20);
  for (LoadedClient*& client : clients) client = &Start({Via::kOtherShard, store, 1, 2});
  EXPECT_TRUE(
      RunUntil([&] { return std::ranges::all_of(clients, &LoadedClient::IsDone); }, kOneSecond));
  for (const LoadedClient* const client : clients) EXPECT_EQ(client->trouble, "");
}

TEST(OneShortRequest, IsServedAsOftenAsATinyOne) {
  const auto replies_for = [](size_t bytes) {
    LoadedNodes nodes;
    nodes.Start({Via::kLeader, LoadedNodes::SlowWrite(1'000), 400});
    const LoadedClient& light =
        nodes.Start({.request = LoadedNodes::Always({"SET", "{b}k", std::string(bytes, 'v')})});
    nodes.RunFor(2 * kOneSecond);
    return light.replies;
  };
  EXPECT_GT(replies_for(60'000), replies_for(10) * 9 / 10);
}

TEST_F(Admitting, HundredsOfShortPipelinesShareATurn) {
  TestNode& node = NodeFor(Via::kLeader);
  TestClient& light = node.Connect();
  Exchange(group(), node, light, "PING\r\n");
  std::vector<TestClient*> crowd(300);
  for (TestClient*& client : crowd) {
    client = &node.Connect();
    for (int i = 0; i < 50; ++i) node.Push(*client, "PING\r\n");
  }
  const auto served = [&crowd] {
    return std::ranges::count_if(
        crowd, [](const TestClient* one) { return one->session->commands == 50; });
  };
  node.Push(light, "PING\r\n");
  node.Turn();
  EXPECT_EQ(light.session->commands, 2U);
  EXPECT_LT(served(), 100);
  group().Settle();
  EXPECT_EQ(served(), 300);
}

TEST_F(Admitting, LargeValuesFillTheWindowByTheirBytes) {
  Start({.request = Always({"GET", "{b}light"})});
  SetRoundTrip(4'000);
  for (int i = 0; i < 16; ++i)
    Start({Via::kLeader, Always({"SET", "{b}k", std::string(500'000, 'v')})});
  const raft::Core& core = NodeFor(Via::kLeader).node().member().core();
  RunFor(20'000);
  EXPECT_FALSE(RunUntil([&core] { return core.uncommitted_bytes() > 3'000'000; }, 20'000));
}

TEST_F(Admitting, CostsAreLearnedForNewScriptsAndForEachKindOfTransaction) {
  int scripts = 0;
  const auto unique = [&] {
    return Multibulk(
        {"EVAL",
         "redis.call('INCR', KEYS[2]) for i = 1, 12 do redis.call('GET', KEYS[1]) end return " +
             std::to_string(++scripts),
         "2", "{b}missing", "{b}done"});
  };
  const auto transaction = [](const std::string& step) {
    return [parts = std::array<std::string, 3>{"MULTI\r\n", step, "EXEC\r\n"},
            next = 0U]() mutable { return parts[next++ % 3]; };
  };
  for (int i = 0; i < 10; ++i) {
    Start({Via::kLeader, unique, 10});
    Start({Via::kLeader, transaction(SlowWrite(3'000)()), 3});
  }
  LoadedClient& light =
      Start({.request = transaction("INCR {b}light\r\n"), .pipeline = 3, .reconnects = true});
  RunFor(2 * kOneSecond);
  light.longest_round = 0;
  RunFor(kOneSecond / 2);
  EXPECT_GT(light.longest_round, 0);
  EXPECT_LE(light.longest_round, 28'000);
}

TEST_F(Admitting, AWaiterIsServedWhileTheWindowIsFull) {
  for (int i = 0; i < 60; ++i) Start({.request = SlowWrite(1'500)});
  std::vector<LoadedClient*> workers;
  for (const Via via : {Via::kFollower, Via::kLeader, Via::kOtherShard}) {
    workers.push_back(&Start({via, Always({"BLPOP", "{b}jobs", "0"}), 1, 1}));
    RunFor(100'000);
  }
  for (const LoadedClient* const worker : workers) {
    Start({Via::kLeader, Always({"RPUSH", "{b}jobs", "job"}), 1, 1});
    EXPECT_TRUE(RunUntil([&] { return worker->IsDone(); }, 40'000));
  }
}

TEST_F(Admitting, WritesThatWaitGoToTheNextLeader) {
  std::vector<LoadedClient*> clients(20);
  for (LoadedClient*& client : clients) client = &Start({Via::kLeader, SlowWrite(1'000), 20, 1});
  RunFor(100'000);
  ASSERT_EQ(Ask("RAFT TRANSFER"), "+OK\r\n");
  EXPECT_TRUE(RunUntil([&] { return std::ranges::all_of(clients, &LoadedClient::IsDone); },
                       5 * kOneSecond));
  EXPECT_EQ(SlowWritesDone(), 400);
}

// Replies keep coming, but the oldest request is a second old when its client closes.
TEST_F(Admitting, PipelinesThatHaveTimedOutAreDropped) {
  for (const Via via : {Via::kLeader, Via::kFollower, Via::kOtherShard}) {
    const int64_t before = SlowWritesDone();
    TestNode& node = NodeFor(via);
    std::vector<TestClient*> clients(20);
    for (TestClient*& client : clients) client = &node.Connect(PortKind::kProxy);
    for (int round = 0; round < 100; ++round) {
      for (TestClient* const client : clients) node.Push(*client, SlowWrite(3'000)());
      RunFor(12'000);
    }
    for (TestClient* const client : clients) node.HalfClose(*client);
    for (TestClient* const client : std::span(clients).subspan(1))
      node.node().Broken(client->session);
    RunFor(kOneSecond);
    EXPECT_EQ(clients.front()->received.size(), 100 * std::string(":1\r\n").size())
        << "it still reads";
    EXPECT_LE(SlowWritesDone() - before, 520);
    EXPECT_TRUE(std::ranges::all_of(clients, &TestClient::closed));
  }
}

TEST_F(Admitting, AfterTimeoutsShortPipelinesGoFirstAndLongOnesStillAdvance) {
  std::vector<LoadedClient*> clients(20);
  for (LoadedClient*& client : clients) client = &Start({Via::kLeader, SlowWrite(1'000), 300, 1});
  RunFor(1'200'000);
  for (LoadedClient* const client : std::span(clients).first(10))
    client->node->node().Broken(client->socket->session);
  RunFor(20'000);
  for (LoadedClient* const client : clients) client->replies = 0;
  const LoadedClient& shorter = Start({Via::kLeader, SlowWrite(1'000), 150, 1});
  EXPECT_TRUE(RunUntil([&] { return shorter.IsDone(); }, 300'000));
  for (const LoadedClient* const client : std::span(clients).last(10))
    EXPECT_GT(client->replies, 0U);
}

TEST_F(Admitting, AShortPipelineIsNotPreferredOnceItsClientMayHaveTimedOut) {
  for (const Via via : {Via::kLeader, Via::kFollower}) {
    std::vector<LoadedClient*> clients(20);
    for (LoadedClient*& client : clients) client = &Start({via, SlowWrite(1'000), 300, 1});
    LoadedClient& shorter = Start({via, SlowWrite(1'000), 150, 1});
    RunFor(1'200'000);
    shorter.node->HalfClose(*shorter.socket);
    for (LoadedClient* const client : std::span(clients).first(15))
      client->node->node().Broken(client->socket->session);
    RunFor(200'000);
    EXPECT_LT(shorter.replies, 90U);
    RunFor(3 * kOneSecond);
    EXPECT_EQ(shorter.replies, 150U) << "it still reads";
  }
}

TEST_F(Admitting, SmallerRepliesAndClosingClientsPassSlowReaders) {
  NodeFor(Via::kLeader).config().maxmemory_clients = 4'000'000;
  Ask("SETRANGE {b}large 99999 x");
  Ask("SETRANGE {b}medium 29999 x");
  for (int i = 0; i < 40; ++i) Start({Via::kLeader, Always({"GET", "{b}large"}), 3, 1, 50});
  RunFor(20'000);
  const LoadedClient& other = Start({Via::kLeader, Always({"GET", "{b}medium"}), 1, 1});
  EXPECT_TRUE(RunUntil([&] { return other.IsDone(); }, 5'000));

  TestClient& closing = NodeFor(Via::kLeader).Connect();
  NodeFor(Via::kLeader).Push(closing, "GET {b}large\r\n");
  RunFor(5'000);
  ASSERT_EQ(closing.received, "");
  NodeFor(Via::kLeader).HalfClose(closing);
  EXPECT_TRUE(RunUntil([&] { return closing.closed; }, 5'000));
  EXPECT_GT(closing.received.size(), 100'000U);
}

TEST_F(Admitting, SlowSendersKeepOnlyTheMemoryThatTheyFill) {
  NodeFor(Via::kLeader).config().maxmemory_clients = 8'000'000;
  const auto store = Always({"SET", "{b}k", std::string(500'000, 'v')});
  std::vector<LoadedClient*> slow(16);
  for (LoadedClient*& client : slow) client = &Start({Via::kLeader, store, 1, 1, 50});
  RunFor(300'000);
  const LoadedClient& quick = Start({Via::kLeader, store, 1, 5});
  EXPECT_TRUE(RunUntil([&] { return quick.IsDone(); }, 50'000));
  EXPECT_TRUE(
      RunUntil([&] { return std::ranges::all_of(slow, &LoadedClient::IsDone); }, 20 * kOneSecond));
}

TEST_F(Admitting, SendersThatHaveStoppedAreEvictedWhenOthersWait) {
  NodeFor(Via::kLeader).config().maxmemory_clients = 2'000'000;
  const auto store = Always({"SET", "{b}k", std::string(1'500'000, 'v')});
  LoadedClient& stopped = Start({Via::kLeader, store, 1, 1, 10'000});
  RunFor(10'000);
  stopped.load.bytes_per_step = 0;
  RunFor(3 * kOneSecond);
  EXPECT_EQ(stopped.trouble, "");
  const LoadedClient& next = Start({Via::kLeader, store, 1, 1});
  EXPECT_TRUE(RunUntil([&] { return next.IsDone(); }, 3 * kOneSecond));
  EXPECT_EQ(stopped.trouble, "disconnected");
}

TEST_F(Admitting, ACacheEvictsForALargeWriteThatFitsBesideHalfOfIt) {
  for (uint64_t id = 1; id <= 3; ++id) {
    group().at(id).SetProcess(96'000'000, 4'000'000);
    group().at(id).config().maxmemory_clients = 20'000'000;
  }
  group().Advance(2 * kOneSecond);
  ASSERT_EQ(Ask("CONFIG SET maxmemory-policy allkeys-lru maxmemory 70000000"), "+OK\r\n");
  for (int i = 0; i < 80; ++i)
    ASSERT_EQ(Ask("SETRANGE {b}" + std::to_string(i) + " 999999 x"), ":1000000\r\n");
  RunFor(100'000);
  const std::string keys = Ask("DBSIZE");
  EXPECT_TRUE(Ask("SETRANGE {b}huge 50000000 x").starts_with("-OOM"));
  EXPECT_EQ(Ask("DBSIZE"), keys);
  EXPECT_EQ(Ask("SETRANGE {b}grown 9999999 x"), ":10000000\r\n");
  for (const Via via : {Via::kLeader, Via::kFollower}) {
    const LoadedClient& client =
        Start({via, Always({"SET", "{b}sent", std::string(5'000'000, 'v')}), 1, 2});
    EXPECT_TRUE(RunUntil([&] { return client.IsDone(); }, kOneSecond));
    EXPECT_EQ(client.trouble, "");
  }
}

}  // namespace
}  // namespace kvorum::server
