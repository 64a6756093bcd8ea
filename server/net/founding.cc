// SPDX-License-Identifier: Apache-2.0
#include "server/net/founding.h"

#include <spdlog/spdlog.h>

#include <chrono>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <thread>

#include "server/config/supervisor.h"
#include "server/net/clocks.h"
#include "server/net/peer_question.h"
#include "server/net/waiting_door.h"

namespace kvorum::server {
namespace {

constexpr std::chrono::milliseconds kBetweenQuestions{100};
constexpr std::chrono::milliseconds kReplyPatience{1000};
constexpr Micros kFirstWordUs = 2'000'000;
constexpr Micros kNextWordUs = 60'000'000;

void SayWhatIsAwaited(const Config& config, const std::map<NodeId, OtherNode>& others,
                      const std::string& reasons) {
  std::string silent;
  for (const auto& [id, other] : others) {
    if (other == OtherNode::kSilent) silent += " " + std::to_string(id.value());
  }
  spdlog::warn(
      "waiting to hear from node{}: it may have data that this one lacks. Start it, or bootstrap "
      "without it: redis-cli -p {} RAFT BEGIN{}",
      silent,
      config.port != 0 ? std::to_string(config.port) : std::to_string(config.tls_port) + " --tls",
      reasons);
}

}  // namespace

Result<Founding> AwaitOthers(const Config& config, bool has_data, LoadingDoor& door) {
  const std::string_view state = has_data ? kNodeWithData : kEmptyNode;
  door.Say(state);
  WaitingDoor peers(config, state);
  if (Status status = peers.Open(); !status.ok()) return status;
  TellReady();  // or `systemctl start` would wait for machines that are started after this one
  std::set<NodeId> named;
  std::map<NodeId, OtherNode> others;
  for (const NodeAddress& node : config.cluster_nodes) {
    named.insert(node.id);
    if (node.id != config.node_id) others[node.id] = OtherNode::kSilent;
  }
  Micros said_at = BootMicros();
  std::optional<std::string> said;
  for (;;) {
    std::string reasons;
    for (const NodeAddress& node : config.cluster_nodes) {
      if (node.id == config.node_id) continue;
      const Result<std::string> reply = AskNode(config, node, {"RAFT", "NODES"}, kReplyPatience);
      others[node.id] =
          reply.ok() ? ReadOtherNode(reply.value(), config.node_id, named) : OtherNode::kSilent;
      if (!reply.ok())
        reasons += fmt::format(" (node {}: {})", node.id.value(), reply.status().message());
    }
    const Founding founding = DecideFounding(has_data, others, door.told_to_begin());
    if (founding.kind == Founding::Kind::kRefuse) {
      return Status(StatusCode::kInvalid, FoundingFault(has_data, founding.node));
    }
    if (founding.kind != Founding::Kind::kWait) {
      door.Say(kLoading);
      return founding;
    }
    if (BootMicros() - said_at >= (said == reasons ? kNextWordUs : kFirstWordUs)) {
      SayWhatIsAwaited(config, others, reasons);
      said_at = BootMicros();
      said = reasons;
    }
    std::this_thread::sleep_for(kBetweenQuestions);
  }
}

}  // namespace kvorum::server
