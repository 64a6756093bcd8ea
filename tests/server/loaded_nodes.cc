// SPDX-License-Identifier: Apache-2.0
#include "tests/server/loaded_nodes.h"

#include <gtest/gtest.h>

#include "resp/reply_reader.h"
#include "server/config/first_groups.h"
#include "server/node/session/sessions.h"

namespace kvorum::server {
namespace {

constexpr std::string_view kBusyLoop = "for i = 1, ARGV[1] do redis.call('GET', KEYS[1]) end ";

void ConfigureTwoShards(Config& config) {
  const std::string_view lines[] = {
      "0-16382 1=10.0.0.1:7001@17001 2=10.0.0.2:7002@17002 3=10.0.0.3:7003@17003",
      "16383-16383 4=10.0.0.4:7004@17004"};
  config.cluster_nodes.clear();
  config.wal_segment_bytes = 4 << 20;
  EXPECT_EQ(SetFirstGroups(config, lines), "");
  EXPECT_EQ(ChooseOwnGroup(config), "");
}

}  // namespace

LoadedNodes::LoadedNodes() : group_(4, ConfigureTwoShards) {
  group_.Advance(2'000'000);
  EXPECT_EQ(Ask("MSET {b}done 0 {b}light 0"), "+OK\r\n");
  for (uint64_t id = 1; id <= 4; ++id) group_.at(id).SetMissUs(kWorkUnit);
}

std::function<std::string()> LoadedNodes::Always(const std::vector<std::string>& words) {
  return [bytes = Multibulk(words)] { return bytes; };
}

std::function<std::string()> LoadedNodes::SlowRead(Micros us) {
  return Always({"EVAL_RO", std::string(kBusyLoop) + "return 1", "1", "{b}missing",
                 std::to_string(us / kWorkUnit)});
}

std::function<std::string()> LoadedNodes::SlowWrite(Micros us) {
  return Always({"EVAL", "redis.call('INCR', KEYS[2]) " + std::string(kBusyLoop) + "return 1", "2",
                 "{b}missing", "{b}done", std::to_string(us / kWorkUnit)});
}

TestNode& LoadedNodes::NodeFor(Via via) {
  const uint64_t leader = group_.at(1).node().member().core().leader().value();
  return group_.at(via == Via::kLeader ? leader : via == Via::kFollower ? leader % 3 + 1 : 4);
}

// The writes let the leader measure the new latency.
void LoadedNodes::SetRoundTrip(Micros us) {
  for (uint64_t id = 1; id <= 4; ++id) group_.at(id).SetLinkDelay(us / 2);
  const LoadedClient& writer = Start({.request = Always({"INCR", "{b}light"}), .rounds = 30});
  EXPECT_TRUE(RunUntil([&] { return writer.IsDone(); }, 10'000'000));
}

LoadedClient& LoadedNodes::Start(ClientLoad load) {
  TestNode& node = NodeFor(load.via);
  clients_.push_back({.load = std::move(load), .node = &node});
  Connect(clients_.back());
  return clients_.back();
}

void LoadedNodes::Connect(LoadedClient& client) {
  client.socket = &client.node->Connect(PortKind::kProxy);
  client.socket->reads = false;  // Receive does that
}

void LoadedNodes::RunFor(Micros us) {
  RunUntil([] { return false; }, us);
}

bool LoadedNodes::RunUntil(const std::function<bool()>& is_done, Micros most) {
  for (Micros passed = 0; passed < most && !is_done(); passed += kStep) Step();
  return is_done();
}

std::string LoadedNodes::Ask(const std::string& line, Via via) {
  TestNode& node = NodeFor(via);
  TestClient& client = node.Connect(PortKind::kProxy);
  node.Push(client, line + "\r\n");
  EXPECT_TRUE(RunUntil([&] { return !client.received.empty(); }, 20'000'000)) << line;
  node.Disconnect(client);
  return client.received;
}

int64_t LoadedNodes::SlowWritesDone() { return std::stoll(Ask("INCRBY {b}done 0").substr(1)); }

void LoadedNodes::Step() {
  group_.Pass(kStep);
  const Micros now = group_.now().boot_us;
  for (uint64_t id = 1; id <= 4; ++id) {
    if (now < busy_until_[id - 1]) continue;
    TestNode& node = group_.at(id);
    node.Input([this, &node] {
      for (LoadedClient& client : clients_) {
        if (client.node != &node || client.IsDone()) continue;
        if (!client.socket->closed) Receive(client);
        if (!client.socket->closed) Send(client);
        if (client.socket->closed && client.trouble.empty()) client.trouble = "disconnected";
      }
    });
    const Micros before = node.TimeOfMisses();
    node.Turn();
    busy_until_[id - 1] = now + node.TimeOfMisses() - before;
    peak_buffers_ = std::max(peak_buffers_, node.node().sessions().memory().bytes());
  }
}

void LoadedNodes::Receive(LoadedClient& client) {
  Session& session = *client.socket->session;
  if (session.output.empty()) return;
  const Micros now = group_.now().boot_us;
  const size_t bytes = std::min(client.load.bytes_per_step, session.output.size() - client.read);
  client.read += bytes;
  session.bytes_out += bytes;
  if (bytes > 0 || session.unread_since == 0) session.unread_since = now;
  if (client.read < session.output.size()) return;
  const std::string output = std::exchange(session.output, {});
  client.read = 0;
  session.unread_since = 0;
  for (std::string_view rest = output; !rest.empty(); rest.remove_prefix(resp::ReplyLength(rest))) {
    if (rest.starts_with('-') && client.trouble.empty())
      client.trouble = rest.substr(0, rest.find('\r'));
    ++client.replies;
    --client.open;
  }
  client.node->node().Touch(&session);
  if (client.open > 0) return;
  client.longest_round = std::max(client.longest_round, now - client.sent_at);
  if (!client.load.reconnects) return;
  client.node->Disconnect(*client.socket);
  Connect(client);
}

void LoadedNodes::Send(LoadedClient& client) {
  if (client.open == 0 && client.load.rounds > 0) {
    --client.load.rounds;
    client.requests.clear();
    client.sent = 0;
    for (; client.open < client.load.pipeline; ++client.open)
      client.requests += client.load.request();
    client.sent_at = group_.now().boot_us;
  }
  Session& session = *client.socket->session;
  const size_t bytes = std::min({client.requests.size() - client.sent, client.load.bytes_per_step,
                                 session.parser.WantedBytes()});
  if (bytes == 0 || !session.WantsInput(kStalledInputBytes)) return;
  session.input_waits = true;
  client.node->Push(*client.socket, std::string_view(client.requests).substr(client.sent, bytes));
  client.sent += bytes;
}

}  // namespace kvorum::server
