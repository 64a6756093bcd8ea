// SPDX-License-Identifier: Apache-2.0
#include "server/net/peer_question.h"

#include <utility>

#include "resp/parser.h"
#include "server/config/peer_trust.h"
#include "server/net/blocking_client.h"
#include "server/net/peer_frame.h"
#include "server/startup/boot.h"

namespace kvorum::server {
namespace {

using std::chrono::milliseconds;

// A peer port speaks first. A slower one is recognized, too, but it logs a refused link.
constexpr milliseconds kChallengePatience{100};

// kNotFound: the listener has hung up on the hello, so it does not know this kind of link.
Result<LinkKeys> OpenLink(const Config& config, const NodeAddress& node, LinkKind kind,
                          BlockingClient& link) {
  const auto unreached = [](const Status& status) {
    return Status(StatusCode::kIo, status.message());
  };
  if (Status status = link.Connect(node.host, node.peer_port); !status.ok())
    return unreached(status);
  boost::system::error_code ignored;
  const auto secrets = SecretsFor(config, boost::asio::ip::make_address(link.there(), ignored));
  if (secrets.empty()) return Status(StatusCode::kInvalid, TrustFaultOf(config, link.there()));
  const Result<std::string> challenge = link.Take(DiallerHandshake::kChallengeBytes);
  if (!challenge.ok()) return unreached(challenge.status());
  DiallerHandshake handshake(
      secrets, kind == LinkKind::kKnock ? Encryption::kOffered : Encryption::kDemanded);
  std::string why;
  const std::string greeting = handshake.Greet(
      challenge.value(), {.kind = kind, .cluster_id = ClusterIdOf(config), .from = config.node_id},
      &why);
  if (greeting.empty()) return Status(StatusCode::kInvalid, why);
  if (Status status = link.Send(greeting); !status.ok()) return unreached(status);
  const Result<std::string> answer = link.Take(DiallerHandshake::kAnswerBytes);
  if (!answer.ok()) return answer.status();
  const LinkVerdict verdict = handshake.Read(answer.value());
  if (verdict == LinkVerdict::kWelcome) return handshake.keys();
  return Status(StatusCode::kInvalid, verdict == LinkVerdict::kStranger
                                          ? "it has another cluster-secret than this node"
                                          : "it refuses this node; its log says why");
}

Result<std::string> AskOver(BlockingClient& link, const LinkKeys& keys,
                            const std::vector<std::string>& argv) {
  FrameSeal forth(keys.forth);
  FrameSeal back(keys.back);
  if (Status status = link.Send(SealedFrame(RequestOf(argv), forth)); !status.ok()) return status;
  for (;;) {
    std::string_view reply;
    size_t size = 0;
    std::string why;
    const FrameState state = OpenFrame(link.input(), back, &reply, &size, &why);
    if (state == FrameState::kReady) return std::string(reply);
    if (state == FrameState::kBroken) return Status(StatusCode::kCorrupt, why);
    if (Status status = link.Receive(); !status.ok()) return status;
  }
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
  BlockingClient link(patience);
  const Result<LinkKeys> keys = OpenLink(config, node, LinkKind::kQuestion, link);
  if (keys.ok()) return AskOver(link, keys.value(), argv);
  if (keys.status().code() != StatusCode::kNotFound) return keys.status();
  if (config.PeersMustEncrypt())
    return Status(StatusCode::kIo,
                  "it closed the connection, probably because its release cannot encrypt");
  if (node.port == 0)
    return Status(StatusCode::kIo,
                  "it closed the connection, as release 0.2.0 does: give its client port");
  return AskAsClient(config, node, argv, patience);
}

Status KnockAt(const Config& config, const NodeAddress& node, milliseconds patience) {
  BlockingClient link(patience);
  return OpenLink(config, node, LinkKind::kKnock, link).status();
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
