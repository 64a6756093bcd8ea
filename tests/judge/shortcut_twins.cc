// SPDX-License-Identifier: Apache-2.0
#include "tests/judge/shortcut_twins.h"

#include <gtest/gtest.h>

#include <fstream>
#include <utility>

#include "tests/base/environment.h"
#include "tests/base/paths.h"

namespace kvorum::judge {
namespace {

constexpr int kMostTurnsOfRequest = 1000;

}  // namespace

std::vector<uint64_t> ShortcutSeeds(uint64_t stride) {
  const uint64_t first = NumberFromEnvironment("SHORTCUTS_FIRST", 1);
  const uint64_t count = NumberFromEnvironment("SHORTCUTS_SEEDS", 50);
  std::vector<uint64_t> seeds;
  for (uint64_t offset = 0; offset < count; offset += stride) seeds.push_back(first + offset);
  return seeds;
}

bool ManualSays(std::string_view page, std::string_view phrase) {
  std::ifstream file(SourcePath("docs/" + std::string(page)));
  std::string text;
  for (std::string word; file >> word;) text += word + " ";
  return text.find(phrase) != std::string::npos;
}

RawReplies SplitReplies(std::string_view bytes) {
  RawReplies replies;
  while (const size_t size = ReplySize(bytes)) {
    replies.emplace_back(bytes.substr(0, size));
    bytes.remove_prefix(size);
  }
  return replies;
}

TwinCluster::TwinCluster() {
  group_.Advance(100'000);  // until the feature level is the newest
  for (size_t i = 0; i < kClients; ++i) clients_[i] = &NodeOf(i).Connect(server::PortKind::kProxy);
}

RawReplies TwinCluster::Send(size_t client, const std::vector<Words>& commands) {
  std::string bytes;
  for (const Words& command : commands) bytes += server::Multibulk(command);
  NodeOf(client).Push(*clients_[client], bytes);
  // Unlike TestGroup::Settle, this leaves the clock alone: an entry takes more turns than a read.
  bool busy = true;
  for (int turn = 0; busy && turn < kMostTurnsOfRequest; ++turn) {
    busy = false;
    for (size_t i = 0; i < kClients; ++i) NodeOf(i).Turn();
    for (size_t i = 0; i < kClients; ++i) busy = busy || NodeOf(i).Busy();
  }
  RawReplies replies = SplitReplies(std::exchange(clients_[client]->received, {}));
  EXPECT_EQ(replies.size(), commands.size()) << bytes;
  replies.resize(commands.size());
  return replies;
}

RawReplies TwinCluster::SendThroughLog(size_t client, std::vector<Words> commands) {
  commands.insert(commands.begin(), Words{"DEL", "a key that never exists"});
  RawReplies replies = Send(client, commands);
  replies.erase(replies.begin());
  return replies;
}

void TwinCluster::Listen() {
  EXPECT_EQ(Send(0, {{"CONFIG", "SET", "notify-keyspace-events", "EAn"}})[0], "+OK\r\n");
  EXPECT_TRUE(
      ManualSays("reference/consistency.md", "until a follower has applied the `CONFIG SET`"));
  group_.Advance(100'000);
  for (const char* const request : {"PSUBSCRIBE *\n", "HELLO 3\nCLIENT TRACKING ON BCAST\n"}) {
    listeners_.push_back(&NodeOf(0).Connect(server::PortKind::kProxy));
    Exchange(group_, NodeOf(0), *listeners_.back(), request);
  }
}

std::string TwinCluster::TakeEvents() {
  std::string events;
  for (server::TestClient* const listener : listeners_) {
    events += std::exchange(listener->received, {});
  }
  return events;
}

uint64_t TwinCluster::LastIndex() {
  return NodeOf(0).node().member().core().log().last_index().value();
}

uint64_t TwinCluster::Digest() {
  // The digest of no slots covers the rest of the state, which includes log indexes.
  const store::Machine& machine = NodeOf(0).node().machine();
  return machine.Digest() - machine.DigestOfSlots(0, 0) + machine.FunctionsHash();
}

void TwinClusters::Prepare(size_t client, const Words& command) {
  direct.Send(client, {command});
  logged.Send(client, {command});
}

void TwinClusters::Advance(Micros us) {
  direct.group().Advance(us);
  logged.group().Advance(us);
  // Each turn has moved a cluster's clock by a microsecond.
  while (const Micros ahead = logged.group().now().boot_us - direct.group().now().boot_us) {
    (ahead > 0 ? direct : logged).group().Settle();
  }
}

}  // namespace kvorum::judge
