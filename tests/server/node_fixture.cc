// SPDX-License-Identifier: Apache-2.0
#include "tests/server/node_fixture.h"

#include <gtest/gtest.h>

#include <algorithm>

#include "base/check.h"
#include "server/node/session/sessions.h"
#include "server/node/topology/shard_map_cache.h"

namespace kvorum::server {
namespace {

constexpr int kMostTurns = 10'000;
constexpr Micros kStepUs = 1'000;

Config CommonConfig() {
  Config config;
  config.dir = "memory";
  config.cluster_secrets = {"of the tests, long enough"};
  config.wal_segment_bytes = 64 << 10;
  return config;
}

}  // namespace

TestNode::TestNode(TestGroup& group, Config config, CommandFamilies commands,
                   const Prepare& prepare, const StartupResult& startup)
    : group_(group), config_(std::move(config)) {
  if (prepare) prepare(files_, config_);
  Result<Booted> booted = Boot(files_, config_, config_.node_id.value());
  KV_CHECK(booted.ok());
  StartNode(config_, files_, {std::move(booted).value(), startup}, commands,
            {group.NextStart(config_.node_id), 7 + config_.node_id.value()}, group.now(),
            config_.audit_file.empty() ? nullptr : &audit_);
}

// ---- clients ----------------------------------------------------------------------------------

TestClient& TestNode::Connect(PortKind kind) {
  Session* session = node_->Open(kind);
  session->peer_address = "127.0.0.1:" + std::to_string(++last_port_);
  session->local_address = "127.0.0.1:" + std::to_string(config_.port);
  session->socket = 9;
  auto& client = clients_[session];
  client = std::make_unique<TestClient>(TestClient{.session = session});
  session->owner = client.get();
  return *client;
}

void TestNode::Push(TestClient& client, std::string_view bytes) {
  if (client.closed) return;
  client.session->input.append(bytes);
  client.session->bytes_in += bytes.size();
  client.session->input_at = now().boot_us;
  node_->Touch(client.session);
}

void TestNode::Disconnect(TestClient& client) {
  if (client.closed) return;
  Session* session = std::exchange(client.session, nullptr);
  client.closed = true;
  session->owner = nullptr;
  gone_.push_back(std::move(clients_.at(session)));
  clients_.erase(session);
  node_->Closed(session);
}

void TestNode::Flush(Session& session) {
  if (session.owner == nullptr) return;
  TestClient& client = *static_cast<TestClient*>(session.owner);
  if (!client.reads && !session.killed()) return;
  if (!session.killed()) client.received += std::exchange(session.output, {});
  if (session.killed() || (session.closing() && !session.Owed() && session.backlog.empty())) {
    Disconnect(client);
    return;
  }
  node_->Touch(&session);
}

// ---- turns and seams --------------------------------------------------------------------------

Now TestNode::now() const { return {group_.now().boot_us, group_.now().wall_ms + wall_off_ms_}; }

void TestNode::Turn() {
  if (!halted_.empty()) return;
  node_->BeginTurn(now());
  for (; !delayed_.empty() && delayed_.front().first <= now().boot_us; delayed_.pop_front())
    Input(std::move(delayed_.front().second));
  RunInputs();
  node_->EndTurn(now());
  const std::string_view broken = node_->BrokenInvariant();
  KV_CHECK_MSG(broken.empty(), broken);
  node_->sessions().Flush([this](Session& session) { Flush(session); });
  RunJobs();
}

bool TestNode::Check(const Status& status) {
  KV_CHECK_MSG(status.ok(),
               "node " + std::to_string(config_.node_id.value()) + ": " + status.message());
  return true;
}

Micros TestNode::Read() {
  commands_took_us_ += command_us_;
  return group_.now().boot_us + commands_took_us_ + TimeOfMisses();
}

Micros TestNode::TimeOfMisses() const {
  return miss_us_ == 0
             ? 0
             : miss_us_ * static_cast<Micros>(booted_.machine->stats().keyspace_misses.Get());
}

void TestNode::SendToPeer(NodeId to, PeerMessage message) {
  ++sent_messages_;
  if (group_.IsLost(config_.node_id, to)) return;
  const auto* const of_raft = std::get_if<raft::Message>(&message);
  if (to == starved_ && of_raft != nullptr && std::holds_alternative<raft::Append>(*of_raft))
    return;
  if (const auto* reply = std::get_if<ForwardReply>(&message)) {
    size_t bytes = 0;
    for (const ForwardedReply& one : reply->replies) bytes += one.bytes.size();
    largest_reply_message_ = std::max(largest_reply_message_, bytes);
  }
  if (const auto* forward = std::get_if<Forward>(&message)) {
    size_t bytes = 0;
    for (const ForwardedCommand& one : forward->commands) {
      for (const std::string& argument : one.argv) bytes += argument.size();
    }
    largest_forward_ = std::max(largest_forward_, bytes);
  }
  if (const auto* relayed = std::get_if<RelayReplies>(&message)) {
    for (const RelayedReply& one : relayed->replies) relayed_reply_bytes_ += one.bytes.size();
  }
  if (!IsConnected(to)) return;
  TestNode* peer = group_.Find(to);
  auto deliver = [peer, from = config_.node_id, branch = node_->groups().branch(),
                  message = std::move(message)]() mutable {
    peer->node_->OnPeer(from, std::move(message), peer->now(), branch);
  };
  if (peer->link_delay_us_ == 0) return peer->Input(std::move(deliver));
  peer->delayed_.emplace_back(now().boot_us + peer->link_delay_us_, std::move(deliver));
}

bool TestNode::IsConnected(NodeId to) const {
  const TestNode* const peer = group_.Find(to);
  return peer != nullptr && !group_.IsCut(config_.node_id, to) &&
         peer->config_.cluster_id == config_.cluster_id;
}

void TestNode::Halt(const Status& why) {
  if (!may_halt_) ADD_FAILURE() << "halted: " << why.message();
  halted_ = why.message();
}

void TestNode::Log(Level /*level*/, std::string_view line) { logged_.emplace_back(line); }

// ---- a group ----------------------------------------------------------------------------------

TestGroup::TestGroup(int nodes, const std::function<void(Config&)>& change,
                     CommandFamilies commands) {
  Config config = CommonConfig();
  for (int i = 1; i <= nodes; ++i)
    config.cluster_nodes.push_back(AddressOf(NodeId(static_cast<uint64_t>(i))));
  for (const NodeAddress& address : config.cluster_nodes) {
    config.node_id = address.id;
    config.port = address.port;
    Config own = config;
    change(own);
    nodes_[address.id] = std::make_unique<TestNode>(*this, std::move(own), commands);
  }
}

NodeAddress TestGroup::AddressOf(NodeId id) {
  return {id, "10.0.0." + std::to_string(id.value()), static_cast<uint16_t>(7000 + id.value()),
          static_cast<uint16_t>(17000 + id.value())};
}

TestNode& TestGroup::Add(NodeId id, const std::function<void(Config&)>& change,
                         const TestNode::Prepare& prepare, const StartupResult& startup) {
  Config config = CommonConfig();
  config.node_id = id;
  config.port = AddressOf(id).port;
  change(config);
  return *(nodes_[id] = std::make_unique<TestNode>(*this, std::move(config), LocalFamilies(),
                                                   prepare, startup));
}

void TestGroup::Destroy(NodeId id) {
  nodes_.erase(id);
  for (auto& [other, node] : nodes_)
    node->Input([id, &one = *node] { one.node().OnLinkReset(id); });
}

TestNode* TestGroup::Find(NodeId id) {
  const auto found = nodes_.find(id);
  return found == nodes_.end() ? nullptr : found->second.get();
}

void TestGroup::Settle() {
  for (int turn = 0; turn < kMostTurns; ++turn) {
    bool busy = false;
    for (auto& [id, node] : nodes_) busy = busy || node->Busy();
    if (!busy && turn > 0) return;
    ++now_.boot_us;
    for (auto& [id, node] : nodes_) node->Turn();
  }
  ADD_FAILURE() << "the nodes do not come to rest";
}

void TestGroup::Pass(Micros us) {
  now_.wall_ms += (now_.boot_us + us) / 1000 - now_.boot_us / 1000;
  now_.boot_us += us;
}

void TestGroup::Advance(Micros us) {
  const Micros until = now_.boot_us + us;
  const UnixMs wall_until = now_.wall_ms + us / 1000;
  while (now_.boot_us < until) {
    const Micros step = std::min(kStepUs, until - now_.boot_us);
    now_.boot_us += step;
    now_.wall_ms = std::min(wall_until, now_.wall_ms + step / 1000);
    Settle();
  }
  now_.wall_ms = wall_until;
}

uint64_t TestGroup::ElectLeader() {
  for (int step = 0; step < 10'000; ++step) {
    Advance(kStepUs);
    for (auto& [id, node] : nodes_) {
      if (!node->LeadsAndServes()) continue;
      const NodeId leader = id;
      const bool known = std::all_of(nodes_.begin(), nodes_.end(), [&](const auto& pair) {
        return IsCut(pair.first, leader) || pair.second->node().member().core().leader() == leader;
      });
      if (known) return leader.value();
    }
  }
  ADD_FAILURE() << "no leader";
  return 1;
}

// ---- conversation -----------------------------------------------------------------------------

std::string Multibulk(const std::vector<std::string>& words) {
  std::string bytes = "*" + std::to_string(words.size()) + "\r\n";
  for (const std::string& word : words) {
    bytes += "$" + std::to_string(word.size()) + "\r\n" + word + "\r\n";
  }
  return bytes;
}

std::string Exchange(TestGroup& group, TestNode& node, TestClient& client, std::string_view bytes) {
  node.Push(client, bytes);
  group.Settle();
  std::string received = std::exchange(client.received, {});
  if (client.closed) received += "(closed)";
  return received;
}

std::string OneNode::Send(TestClient& client, std::string_view bytes) {
  return Exchange(group_, node(), client, bytes);
}

}  // namespace kvorum::server
