// SPDX-License-Identifier: Apache-2.0
#include "server/net/startup_loop.h"

#include <netdb.h>
#include <spdlog/spdlog.h>

#include <chrono>
#include <optional>
#include <string>
#include <thread>

#include "server/config/supervisor.h"
#include "server/net/bootstrap_listener.h"
#include "server/net/clocks.h"
#include "server/net/peer_question.h"

namespace kvorum::server {
namespace {

constexpr Micros kNewWarningAfterUs = 2'000'000;
constexpr Micros kSameWarningAfterUs = 60'000'000;

bool Resolves(const std::string& host) {
  const addrinfo wanted{.ai_socktype = SOCK_STREAM};
  addrinfo* found = nullptr;
  const int error = ::getaddrinfo(host.c_str(), nullptr, &wanted, &found);
  if (error == 0) ::freeaddrinfo(found);
  // A DNS server that fails has not said that the name is missing.
  return error != EAI_NONAME && error != EAI_NODATA;
}

Answer Ask(const PeerCredentials& credentials, const Question& question) {
  const std::chrono::milliseconds timeout(question.timeout_us / 1000);
  NodeAddress node = question.to;
  if (question.kind == Question::Kind::kKnock) return {node, KnockAt(credentials, node, timeout)};
  if (question.kind == Question::Kind::kSortPort) {
    const Result<NodeAddress> sorted = SortPort(node, timeout);
    return {sorted.ok() ? sorted.value() : node, sorted.status()};
  }
  const bool peer_port_only = question.kind == Question::Kind::kPeerCommand;
  if (peer_port_only) node.port = 0;
  const Result<std::string> reply = AskNode(credentials, node, question.argv, timeout);
  if (reply.ok()) return {.from = question.to, .reply = reply.value()};
  return {.from = question.to,
          .status = reply.status(),
          .unresolved = peer_port_only && !Resolves(node.host)};
}

// Shows a waiting node's state to its peers, its clients and its operator.
class WaitNotice {
 public:
  WaitNotice(const PeerCredentials& credentials, LoadingDoor& door)
      : credentials_(credentials), door_(door) {}

  Status Show(const QuestionRound& round) {
    if (round.own_reply.empty()) {
      if (listener_) door_.WaitFor("");
      listener_.reset();
      return Status::Ok();
    }
    door_.WaitFor(round.waits_for);
    if (!listener_) {
      if (Status status = listener_.emplace(credentials_, round.own_reply).Open(); !status.ok())
        return status;
      TellReady();  // or `systemctl start` would wait for machines that are started after this one
      warned_at_ = BootMicros();
    }
    listener_->Say(round.own_reply);
    const Micros interval = round.warning == warning_ ? kSameWarningAfterUs : kNewWarningAfterUs;
    if (BootMicros() - warned_at_ >= interval) {
      warning_ = round.warning;
      warned_at_ = BootMicros();
      spdlog::warn("{}", warning_);
    }
    return Status::Ok();
  }

  MemberCall TakeCall() { return listener_ ? listener_->TakeCall() : MemberCall(); }

 private:
  const PeerCredentials& credentials_;
  LoadingDoor& door_;
  std::optional<BootstrapListener> listener_;
  std::string warning_;
  Micros warned_at_ = 0;
};

}  // namespace

Status RunStartup(Startup& startup, const PeerCredentials& credentials, LoadingDoor& door) {
  WaitNotice notice(credentials, door);
  while (!startup.done()) {
    const QuestionRound round = startup.Next();
    if (Status status = notice.Show(round); !status.ok()) return status;
    std::this_thread::sleep_for(std::chrono::microseconds(round.delay_us));
    RoundResult result;
    for (const Question& question : round.questions)
      result.answers.push_back(Ask(credentials, question));
    result.call = notice.TakeCall();
    result.told_to_begin = door.told_to_begin();
    result.now = BootMicros();
    if (Status status = startup.Hear(result); !status.ok()) return status;
  }
  return Status::Ok();
}

}  // namespace kvorum::server
