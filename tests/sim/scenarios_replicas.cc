// SPDX-License-Identifier: Apache-2.0
//
// Scenario 145: replicas follow different nodes by PSYNC while nodes fail.
#include <algorithm>
#include <memory>

#include "resp/format.h"
#include "tests/sim/scenario.h"

namespace kvorum::sim {
namespace {

// A replica that only keeps the bytes of the stream, by their offset.
class ByteReplica {
 public:
  explicit ByteReplica(Lab& lab) : lab_(lab) {}

  // Ends the present link, and asks that node for the next bytes.
  void MoveTo(NodeId id) {
    Leave();
    node_ = id;
    life_ = lab_.node(id).life();
    link_ = lab_.node(id).Connect(
        server::PortKind::kCluster, [heard = heard_](const std::string& some) { *heard += some; },
        [] {});
    if (link_ != 0)
      lab_.node(id).SendBytes(link_, "REPLCONF version 9.0.0\nPSYNC " + id_ + " " +
                                         std::to_string(bytes_.size() + 1) + "\n");
  }
  void Leave() {
    if (link_ != 0 && lab_.node(node_).alive() && lab_.node(node_).life() == life_)
      lab_.node(node_).Disconnect(link_);
    link_ = 0;
    Take(*std::exchange(heard_, std::make_shared<std::string>()));
  }

  // Nothing: a copy has stood in for that byte.
  [[nodiscard]] const std::vector<std::optional<char>>& bytes() const { return bytes_; }
  [[nodiscard]] int continued() const { return continued_; }

 private:
  void Take(std::string_view heard) {
    const auto line = [&heard] {
      while (heard.starts_with('\n')) heard.remove_prefix(1);
      const std::string_view text = heard.substr(0, heard.find('\r'));
      heard.remove_prefix(std::min(text.size() + 2, heard.size()));
      return text;
    };
    line();
    const std::string_view answer = line();
    if (answer.starts_with("+FULLRESYNC")) {
      const std::string_view head = line();
      if (!head.starts_with('$')) return;
      const uint64_t length = resp::ParseUnsigned(head.substr(1)).value_or(0);
      if (length > heard.size()) return;
      heard.remove_prefix(length);
      const std::string_view id =
          answer.substr(answer.find(' ') + 1, store::ReplicationStream::kIdBytes);
      lab_.Expect(id_ == "?" || id_ == id, "the stream keeps its id");
      id_ = id;
      bytes_.resize(resp::ParseUnsigned(answer.substr(answer.rfind(' ') + 1)).value_or(0));
    } else if (answer == "+CONTINUE") {
      ++continued_;
    } else {
      return;
    }
    bytes_.insert(bytes_.end(), heard.begin(), heard.end());
  }

  Lab& lab_;
  NodeId node_;
  uint64_t life_ = 0;
  uint64_t link_ = 0;
  std::shared_ptr<std::string> heard_ = std::make_shared<std::string>();
  std::string id_ = "?";
  std::vector<std::optional<char>> bytes_;
  int continued_ = 0;
};

void NodesSendTheSameBytes(Lab& lab) {  // 145
  constexpr FaultKind kFaults[] = {FaultKind::kKillLeader,    FaultKind::kPower,
                                   FaultKind::kIsolateLeader, FaultKind::kPause,
                                   FaultKind::kSnapshot,      FaultKind::kTransfer};
  lab.Begin();
  lab.Run(1'000'000);
  lab.Load(4, lab.rng.OneIn(1, 2) ? Mix::kWild : Mix::kExpiry);
  ByteReplica one(lab);
  ByteReplica other(lab);
  for (int round = 0; round < 12 && !lab.failed(); ++round) {
    const uint64_t node = lab.rng.Below(3);
    one.MoveTo(NodeId(1 + node));
    other.MoveTo(NodeId(1 + (node + 1) % 3));
    lab.Run(lab.Random(0, 300'000));
    lab.Fault(kFaults[lab.rng.Below(std::size(kFaults))], NodeId(1 + lab.rng.Below(3)),
              lab.Random(10'000, 600'000));
    lab.Run(700'000);
  }
  one.Leave();
  other.Leave();
  size_t compared = 0;
  for (size_t at = 0; at < std::min(one.bytes().size(), other.bytes().size()); ++at) {
    if (!one.bytes()[at] || !other.bytes()[at]) continue;
    if (one.bytes()[at] != other.bytes()[at])
      return lab.Expect(false, "equal bytes at offset " + std::to_string(at));
    ++compared;
  }
  lab.Expect(compared > 1000, "the replicas have bytes to compare");
  lab.Expect(one.continued() + other.continued() > 4, "replicas go on at other nodes");
}

constexpr Scenario kScenarios[] = {
    {145, "two nodes send replicas the same bytes while nodes fail", NodesSendTheSameBytes},
};

}  // namespace

std::span<const Scenario> ReplicaScenarios() { return kScenarios; }

}  // namespace kvorum::sim
