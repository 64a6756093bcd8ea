// SPDX-License-Identifier: Apache-2.0
#include "server/net/peer_question.h"

#include <utility>

#include "resp/parser.h"
#include "server/config/cluster_id.h"
#include "server/config/peer_trust.h"
#include "server/net/blocking_client.h"
#include "server/net/peer_frame.h"

namespace kvorum::server {
namespace {

using std::chrono::milliseconds;

// A peer port speaks first. A slower one is recognized, too, but it logs a refused link.
constexpr milliseconds kChallengePatience{100};

Status RunExchange(const Config& config, const NodeAddress& node, PeerExchange& exchange,
                   milliseconds patience) {
  using enum PeerExchange::Awaits;
  const auto unreached = [](const Status& status) {
    return Status(StatusCode::kIo, status.message());
  };
  BlockingClient link(patience);
  if (Status status = link.Connect(node.host, node.peer_port); !status.ok())
    return unreached(status);
  if (Status status = exchange.Start(config, link.there()); !status.ok()) return status;
  while (exchange.awaits() != kNothing) {
    const bool has_greeted = exchange.awaits() != kChallenge;
    Status status = link.Receive();
    if (status.ok()) {
      const Result<std::string> output = exchange.Read(link.input());
      if (!output.ok()) return output.status();
      status = link.Send(output.value());
    }
    if (!status.ok()) return has_greeted ? status : unreached(status);
  }
  return Status::Ok();
}

// Anybody between the nodes can cause this way by cutting a link. So a node that is meant to say
// nothing in clear keeps its password.
Result<std::string> AskAsClient(const Config& config, const NodeAddress& node,
                                const std::vector<std::string>& argv, milliseconds patience) {
  BlockingClient client(patience);
  if (Status status = client.Connect(node.host, node.port); !status.ok()) return status;
  Result<std::string> reply = client.Call(argv);
  if (!reply.ok() || !reply.value().starts_with("-NOAUTH")) return reply;
  if (config.requirepass.empty() || config.PeersMustEncrypt() || config.port == 0) return reply;
  reply = client.Call(std::vector<std::string>{"AUTH", config.requirepass});
  return reply.ok() && reply.value().starts_with("+OK") ? client.Call(argv) : reply;
}

}  // namespace

PeerExchange::PeerExchange(const Hello& hello, const std::vector<std::string>& argv)
    : hello_(hello), request_(RequestOf(argv)) {}

Status PeerExchange::Start(const Config& config, const std::string& peer) {
  boost::system::error_code ignored;
  const auto secrets = SecretsFor(config, boost::asio::ip::make_address(peer, ignored));
  if (secrets.empty()) return {StatusCode::kInvalid, TrustFaultOf(config, peer)};
  handshake_.emplace(
      secrets, hello_.kind == LinkKind::kKnock ? Encryption::kOffered : Encryption::kDemanded);
  return Status::Ok();
}

Result<std::string> PeerExchange::Read(std::string& input) {
  std::string output;
  std::string why;
  if (awaits_ == Awaits::kChallenge && input.size() >= DiallerHandshake::kChallengeBytes) {
    output = handshake_->Greet(input.substr(0, DiallerHandshake::kChallengeBytes), hello_, &why);
    if (output.empty()) return Status(StatusCode::kInvalid, why);
    input.erase(0, DiallerHandshake::kChallengeBytes);
    awaits_ = Awaits::kVerdict;
  }
  if (awaits_ == Awaits::kVerdict && input.size() >= DiallerHandshake::kAnswerBytes) {
    const LinkVerdict verdict = handshake_->Read(input.substr(0, DiallerHandshake::kAnswerBytes));
    if (verdict == LinkVerdict::kStranger)
      return Status(StatusCode::kInvalid, "it has another cluster-secret than this node");
    if (verdict != LinkVerdict::kWelcome)
      return Status(StatusCode::kInvalid, "it refuses this node; its log says why");
    input.erase(0, DiallerHandshake::kAnswerBytes);
    awaits_ = hello_.kind == LinkKind::kKnock ? Awaits::kNothing : Awaits::kReply;
    FrameSeal seal(handshake_->keys().forth);
    if (awaits_ == Awaits::kReply) output += SealedFrame(request_, seal);
  }
  if (awaits_ == Awaits::kReply) {  // a starting node does not wait for the question
    FrameSeal seal(handshake_->keys().back);
    std::string_view reply;
    size_t size = 0;
    const FrameState state = OpenFrame(input, seal, &reply, &size, &why);
    if (state == FrameState::kBroken) return Status(StatusCode::kCorrupt, why);
    if (state == FrameState::kNeedMore) return output;
    reply_ = reply;
    awaits_ = Awaits::kNothing;
  }
  return output;
}

bool IsPeerQuestion(std::string_view request) {
  constexpr size_t kMostQuestionBytes = 16 << 10;
  if (request.size() > kMostQuestionBytes) return false;
  resp::Parser parser(resp::ParserLimits{.authenticated = true});
  const resp::ParseResult parsed = parser.Next(request);
  if (parsed.kind != resp::ParseResult::Kind::kCommand || parsed.consumed != request.size())
    return false;
  const auto argv = parsed.argv;
  return argv.size() >= 2 && argv[0] == "RAFT" &&
         (argv[1] == "NODES" || argv[1] == "INFO" || argv[1] == "ADD" || argv[1] == "JOIN");
}

Result<std::string> AskNode(const Config& config, const NodeAddress& node,
                            const std::vector<std::string>& argv, milliseconds patience) {
  if (node.peer_port == 0) return AskAsClient(config, node, argv, patience);
  PeerExchange exchange({LinkKind::kQuestion, ClusterIdOf(config), config.node_id}, argv);
  Status status = RunExchange(config, node, exchange, patience);
  if (status.ok()) return exchange.reply();
  // A listener that hangs up on the hello does not know this kind of link.
  if (status.code() != StatusCode::kNotFound || exchange.awaits() != PeerExchange::Awaits::kVerdict)
    return status;
  if (config.PeersMustEncrypt())
    return Status(StatusCode::kIo,
                  "it closed the connection, probably because its release cannot encrypt");
  if (node.port == 0)
    return Status(StatusCode::kIo,
                  "it closed the connection, as release 0.2.0 does: give its client port");
  return AskAsClient(config, node, argv, patience);
}

Status KnockAt(const Config& config, const NodeAddress& node, milliseconds patience) {
  PeerExchange exchange({LinkKind::kKnock, ClusterIdOf(config), config.node_id}, {});
  return RunExchange(config, node, exchange, patience);
}

Result<NodeAddress> SortPort(NodeAddress node, milliseconds patience) {
  if (node.peer_port != 0) return node;
  BlockingClient client(patience);
  Status status = client.Connect(node.host, node.port);
  if (status.ok() && !client.Speaks(kChallengePatience)) status = client.Send("PING\r\n");
  if (status.ok()) status = client.Receive();
  if (status.code() == StatusCode::kNotFound) {
    return Status(StatusCode::kIo,
                  "it closed the connection, as a TLS port does: give the peer port");
  }
  if (!status.ok()) return status;
  if (client.input().starts_with('K')) node.peer_port = std::exchange(node.port, 0);
  return node;
}

}  // namespace kvorum::server
