// SPDX-License-Identifier: Apache-2.0
#include "server/net/peer_question.h"

#include <utility>

#include "resp/parser.h"
#include "server/config/cluster_id.h"
#include "server/config/peer_trust.h"
#include "server/net/blocking_client.h"

namespace kvorum::server {
namespace {

using std::chrono::milliseconds;

// A peer port speaks first, at the latest after PeerChannel::kSilence. A slower one is recognized,
// too, but it logs a refused link.
constexpr milliseconds kAnnouncementPatience{100};

Status RunExchange(const PeerCredentials& credentials, const NodeAddress& node,
                   PeerExchange& exchange, milliseconds patience) {
  const auto unreached = [](const Status& status) {
    return Status(StatusCode::kIo, status.message());
  };
  BlockingClient link(patience);
  if (Status status = link.Connect(node.host, node.peer_port); !status.ok())
    return unreached(status);
  if (Status status = exchange.Start(credentials, link.socket()); !status.ok()) return status;
  for (;;) {
    const Result<std::string> output = exchange.Read(std::exchange(link.input(), {}));
    if (!output.ok() || exchange.is_done()) return output.status();
    Status status = link.Send(output.value());
    if (status.ok()) status = link.Receive();
    if (!status.ok()) return exchange.channel().is_negotiating() ? unreached(status) : status;
  }
}

Result<std::string> AskAsClient(const NodeAddress& node, const std::vector<std::string>& argv,
                                milliseconds patience) {
  BlockingClient client(patience);
  if (Status status = client.Connect(node.host, node.port); !status.ok()) return status;
  return client.Call(argv);
}

}  // namespace

PeerExchange::PeerExchange(const Hello& hello, const std::vector<std::string>& argv)
    : hello_(hello), request_(RequestOf(argv)) {}

Status PeerExchange::Start(const PeerCredentials& credentials, int socket) {
  PeerChannel::Options options = credentials.For(socket);
  if (options.secrets.empty()) return PeerCredentials::Distrust(socket);
  channel_.emplace(std::move(options), hello_);
  return Status::Ok();
}

Result<std::string> PeerExchange::Read(std::string_view input) {
  while (!is_done_) {
    const bool has_asked = channel_->is_open();
    const PeerChannel::Event event = channel_->Next(input);
    if (event == PeerChannel::Event::kNone) break;
    if (event == PeerChannel::Event::kFailed)
      return Status(has_asked ? StatusCode::kCorrupt : StatusCode::kInvalid, channel_->fault());
    if (channel_->verdict() == LinkVerdict::kStranger)
      return Status(StatusCode::kInvalid, "it has another cluster-secret than this node");
    if (channel_->verdict() != LinkVerdict::kWelcome)
      return Status(StatusCode::kInvalid, "it refuses this node; its log says why");
    if (has_asked) reply_ = channel_->body();
    is_done_ = has_asked || hello_.kind == LinkKind::kKnock;
    if (!is_done_) channel_->SendBody(request_);
  }
  return channel_->TakeOutput();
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

Result<std::string> AskNode(const PeerCredentials& credentials, const NodeAddress& node,
                            const std::vector<std::string>& argv, milliseconds patience) {
  const Config& config = credentials.config;
  if (node.peer_port == 0) return AskAsClient(node, argv, patience);
  PeerExchange exchange({LinkKind::kQuestion, ClusterIdOf(config), config.node_id}, argv);
  if (Status status = RunExchange(credentials, node, exchange, patience); !status.ok())
    return status;
  return exchange.reply();
}

Status KnockAt(const PeerCredentials& credentials, const NodeAddress& node, milliseconds patience) {
  const Config& config = credentials.config;
  PeerExchange exchange({LinkKind::kKnock, ClusterIdOf(config), config.node_id}, {});
  return RunExchange(credentials, node, exchange, patience);
}

Result<NodeAddress> SortPort(NodeAddress node, milliseconds patience) {
  if (node.peer_port != 0) return node;
  BlockingClient client(patience);
  Status status = client.Connect(node.host, node.port);
  if (status.ok() && !client.Speaks(kAnnouncementPatience)) status = client.Send("PING\r\n");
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
