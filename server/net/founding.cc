// SPDX-License-Identifier: Apache-2.0
#include "server/net/founding.h"

#include <netdb.h>
#include <spdlog/spdlog.h>

#include <chrono>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <thread>

#include "server/config/supervisor.h"
#include "server/net/bootstrap_listener.h"
#include "server/net/clocks.h"
#include "server/net/peer_question.h"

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

bool Resolves(const std::string& host) {
  const addrinfo wanted{.ai_socktype = SOCK_STREAM};
  addrinfo* found = nullptr;
  const int error = ::getaddrinfo(host.c_str(), nullptr, &wanted, &found);
  if (error == 0) ::freeaddrinfo(found);
  // A DNS server that fails has not said that the name is missing.
  return error != EAI_NONAME && error != EAI_NODATA;
}

AutoId::Answer Ask(const Config& config, const NodeAddress& node,
                   const std::vector<std::string>& question) {
  using Kind = AutoId::Answer::Kind;
  // Without a client port, so that a closed link does not make this node send its password.
  const Result<std::string> reply =
      AskNode(config, {node.id, node.host, 0, node.peer_port}, question, kReplyPatience);
  if (reply.ok()) return {node, Kind::kReply, reply.value()};
  if (reply.status().code() == StatusCode::kNotFound)
    return {node, Kind::kSilent, "it closed the connection, as releases before 0.4.0 do"};
  return {node, Resolves(node.host) ? Kind::kSilent : Kind::kUnresolved, reply.status().message()};
}

}  // namespace

Status AwaitId(const Config& config, AutoId& auto_id, LoadingDoor& door) {
  door.WaitFor(auto_id.waits_for());
  BootstrapListener peers(config, auto_id.OwnReply());
  if (Status status = peers.Open(); !status.ok()) return status;
  TellReady();
  Micros said_at = BootMicros();
  std::string said;
  for (;;) {
    std::vector<AutoId::Answer> answers;
    const std::vector<std::string> question = auto_id.Question();
    for (const NodeAddress& node : auto_id.Addressees())
      answers.push_back(Ask(config, node, question));
    Status status = auto_id.Hear(answers, peers.TakeCall(), BootMicros());
    door.WaitFor(auto_id.done() ? "" : auto_id.waits_for());
    if (!status.ok() || auto_id.done()) return status;
    peers.Say(auto_id.OwnReply());
    if (BootMicros() - said_at >= (said == auto_id.waits_for() ? kNextWordUs : kFirstWordUs)) {
      said = auto_id.waits_for();
      said_at = BootMicros();
      spdlog::warn("{}", said);
    }
    std::this_thread::sleep_for(kBetweenQuestions);
  }
}

Result<Founding> AwaitOthers(const Config& config, bool has_data, uint64_t incarnation,
                             LoadingDoor& door) {
  const std::string_view state = has_data ? kNodeWithData : kEmptyNode;
  door.WaitFor(FirstLine(state.substr(kLoadingWord.size())));
  BootstrapListener peers(config, state);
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
      others[node.id] = reply.ok()
                            ? ReadOtherNode(reply.value(), config.node_id, named, incarnation)
                            : OtherNode::kSilent;
      if (!reply.ok())
        reasons += fmt::format(" (node {}: {})", node.id.value(), reply.status().message());
    }
    const Founding founding = DecideFounding(has_data, others, door.told_to_begin());
    if (founding.kind == Founding::Kind::kRefuse) {
      const bool lost = !has_data && others[founding.node] == OtherNode::kKnowsOther;
      return Status(StatusCode::kInvalid, lost ? LostDirectoryFault(config.node_id, founding.node)
                                               : FoundingFault(has_data, founding.node));
    }
    if (founding.kind != Founding::Kind::kWait) {
      door.WaitFor("");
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
