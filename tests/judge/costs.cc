// SPDX-License-Identifier: Apache-2.0
//
// kvorum-costs: runs the loads of costs_test.py on three nodes of the node fixture, and counts what
// they cost. Each line of standard input adds a client:
//
//   once NODE COMMANDS    sends them before the measurement, and stays connected
//   repeat NODE COMMAND   the same, and sends the command again after each reply
//   load NODE COMMANDS    sends them during the measurement
//
// NODE is 0 for the leader. COMMANDS are inline commands. ';' separates those of a pipeline, and
// '|' waits for the replies. The line `measure` prints the counts as JSON, and ends the cluster.
#include <algorithm>
#include <deque>
#include <iostream>
#include <sstream>
#include <string>
#include <vector>

#include "base/check.h"
#include "resp/reply_reader.h"
#include "tests/server/node_fixture.h"

namespace kvorum::server {

// Callgrind finds these two functions by name. It counts the instructions within the first, and
// writes their sum after the second.
extern "C" [[gnu::noinline]] void CountedTurn(TestNode& leader) {
  leader.Turn();
  KV_CHECK(leader.LeadsAndServes());
}

extern "C" [[gnu::noinline]] void PrintCounts(const std::string& json) {
  std::cout << json << '\n' << std::flush;
}

namespace {

class CostRun {
 public:
  CostRun() { group_.Advance(100'000); }

  void Add(const std::string& line) {
    std::istringstream words(line);
    std::string verb;
    uint64_t place = 0;
    words >> verb >> place;
    TestNode& node = NodeAt(place);
    Client client{&node, &node.Connect(PortKind::kProxy), verb == "repeat", verb == "load"};
    for (std::string pipeline; std::getline(words, pipeline, '|');) {
      std::ranges::replace(pipeline, ';', '\n');
      client.pipelines.push_back(pipeline + '\n');
    }
    if (!client.is_load) client.Send();
    if (verb == "once") group_.Settle();
    clients_.push_back(std::move(client));
  }

  void Measure() {
    group_.Advance(60'000);
    for (Client& client : clients_) client.Receive();
    const Index first = LastIndex();
    const size_t messages = Messages();
    const uint64_t reads = Reads();
    Index answered = first;
    size_t deliveries = 0;
    int turns = 0;
    for (bool is_busy = true; is_busy && turns < kMostTurns; ++turns) {
      bool is_loading = false;
      for (Client& client : clients_) {
        const size_t replies = client.Receive();
        if (!client.is_load) deliveries += replies;
        if (client.missing == 0 && !client.pipelines.empty()) client.Send();
        is_loading |= client.is_load && client.missing > 0;
      }
      is_busy = Turn() || is_loading;
      if (is_loading) answered = LastIndex();
      // Workers that rotate a list never come to rest.
      if (!is_loading && LastIndex() - answered > kMostLaterEntries) break;
    }
    std::ostringstream json;
    json << R"({"entries until answered": )" << answered - first << R"(, "entries": )"
         << LastIndex() - first << R"(, "messages": )" << Messages() - messages << R"(, "reads": )"
         << Reads() - reads << R"(, "deliveries": )" << deliveries << R"(, "finished": )"
         << (turns < kMostTurns) << '}';
    PrintCounts(json.str());
  }

 private:
  struct Client {
    TestNode* node = nullptr;
    TestClient* socket = nullptr;
    bool repeats = false;
    bool is_load = false;
    std::deque<std::string> pipelines{};
    size_t missing = 0;  // replies

    void Send() {
      missing = std::ranges::count(pipelines.front(), '\n');
      node->Push(*socket, pipelines.front());
      if (!repeats) pipelines.pop_front();
    }
    // Returns the number of replies and messages.
    size_t Receive() {
      size_t count = 0;
      for (std::string_view rest = socket->received; !rest.empty(); ++count) {
        if (rest.starts_with('-')) std::cerr << rest;
        KV_CHECK(!rest.starts_with('-'));
        rest.remove_prefix(resp::ReplyLength(rest));
      }
      socket->received.clear();
      missing -= std::min(missing, count);
      return count;
    }
  };

  static constexpr uint64_t kNodes = 3;
  static constexpr int kMostTurns = 3000;
  static constexpr uint64_t kMostLaterEntries = 200;

  TestNode& NodeAt(uint64_t place) { return group_.at((leader_ - 1 + place) % kNodes + 1); }
  Index LastIndex() { return NodeAt(0).node().member().core().log().last_index(); }
  size_t Messages() {
    return NodeAt(0).sent_messages() + NodeAt(1).sent_messages() + NodeAt(2).sent_messages();
  }
  uint64_t Reads() {
    uint64_t reads = 0;
    for (uint64_t place = 0; place < kNodes; ++place)
      reads += NodeAt(place).node().machine().stats().reads.Get();
    return reads;
  }
  // False: no node had work, so time has passed instead.
  bool Turn() {
    const bool is_busy = NodeAt(0).Busy() || NodeAt(1).Busy() || NodeAt(2).Busy();
    if (!is_busy) group_.Advance(1'000);
    CountedTurn(NodeAt(0));
    NodeAt(1).Turn();
    NodeAt(2).Turn();
    return is_busy;
  }

  TestGroup group_{kNodes};
  uint64_t leader_ = group_.ElectLeader();
  std::vector<Client> clients_;
};

}  // namespace
}  // namespace kvorum::server

int main() {
  while (std::cin.peek() != EOF) {
    kvorum::server::CostRun run;
    for (std::string line; std::getline(std::cin, line) && line != "measure";) run.Add(line);
    run.Measure();
  }
}
