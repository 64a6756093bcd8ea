// SPDX-License-Identifier: Apache-2.0
#include "server/net/peer_heard.h"

#include <netinet/tcp.h>

#include <chrono>
#include <utility>

#include "server/config/limits.h"
#include "server/config/peer_trust.h"
#include "server/net/clocks.h"
#include "server/net/listen.h"
#include "server/net/peer_candidates.h"
#include "server/net/peer_question.h"

namespace kvorum::server {

using boost::asio::ip::tcp;
using boost::system::error_code;

namespace {

constexpr std::chrono::seconds kHelloPatience{5};
// This end may have nothing to send. So TCP has to ask whether the other end is still alive.
constexpr int kAskAfterS = 10;
constexpr int kAskEveryS = 5;
constexpr int kAskTimes = 3;

}  // namespace

PeerLinks::Heard::Heard(PeerLinks& links)
    : links_(links), stream_(links, *this), timer_(links.loop_.executor()) {}

void PeerLinks::Heard::Start(tcp::socket socket) {
  if (!stream_.Open(std::move(socket))) return Close();
  error_code ignored;
  stream_.socket().set_option(tcp::socket::keep_alive(true), ignored);
  stream_.SetTcpOption(TCP_KEEPIDLE, kAskAfterS);
  stream_.SetTcpOption(TCP_KEEPINTVL, kAskEveryS);
  stream_.SetTcpOption(TCP_KEEPCNT, kAskTimes);
  const tcp::endpoint& there = stream_.remote();
  source_ip_ = Unmapped(there.address()).to_string();
  PeerChannel::Options options = links_.credentials_.For(stream_.socket().native_handle());
  if (options.secrets.empty())
    return Reject(PeerCredentials::Distrust(stream_.socket().native_handle()).message());
  stream_.BeginHandshake(std::make_unique<PeerChannel>(std::move(options)), /*is_urgent=*/false);
  timer_.expires_after(PeerChannel::kSilence);
  timer_.async_wait([self = shared_from_this()](const error_code& failed) {
    if (!failed && !self->closed_ && !self->greeted_) self->LimitHandshake();
  });
}

void PeerLinks::Heard::LimitHandshake() {
  // A ClientHello may be waiting for its step. Ordinary TLS clients would fail on the notice.
  if (error_code ignored; stream_.socket().available(ignored) == 0) stream_.channel().AnnounceTls();
  stream_.Write();
  timer_.expires_after(kHelloPatience);
  timer_.async_wait([self = shared_from_this()](const error_code& failed) {
    if (!failed && !self->greeted() && self->question_ == nullptr)
      self->Reject("peer handshake timed out");
  });
}

void PeerLinks::Heard::Close() {
  if (closed_) return;
  closed_ = true;
  timer_.cancel();
  stream_.Close();
  if (question_ != nullptr && !links_.stopped_) {
    links_.node_->Closed(std::exchange(question_, nullptr));
  }
  if (greeted() && !links_.stopped_) {
    links_.reconcile_ = true;
    if (hello_.kind != LinkKind::kBeat) links_.OnReset(hello_.from);
  }
}

void PeerLinks::Heard::CloseIfStuck(Micros now) {
  is_copy_due_ = true;
  if (!greeted() || !stream_.IsStuck(hello_.kind, now)) return;
  links_.NoteStuck(hello_.from, stream_);
  Close();
}

void PeerLinks::Heard::OnEvent(PeerChannel::Event event) {
  if (event == PeerChannel::Event::kHello) return TakeHello();
  if (event == PeerChannel::Event::kFailed)
    return Reject(stream_.channel().fault() + ", from " + source_ip_);
  if (!greeted_) return TakeQuestion(stream_.channel().body());
  if (const Status status = stream_.TakeMessage(); !status.ok()) Reject(status.message());
}

void PeerLinks::Heard::TakeQuestion(std::string_view request) {
  if (question_ != nullptr || !IsPeerQuestion(request))
    return Reject("a request that is not allowed on the peer port");
  if (!links_.credentials_.Allows(protection_)) return Close();
  // The cluster's secret takes the place of a password.
  Node& node = *links_.node_;
  question_ = node.Open(PortKind::kCluster, Source::kJoiningNode);
  question_->login = {};  // a node, and no user
  question_->SetAuthenticated(true, node.now().boot_us);
  question_->peer_address = "node-" + std::to_string(hello_.from.value()) + ":0";
  if (const std::optional<ClientPlace> place = PlaceOf(stream_.socket().native_handle()))
    question_->remote.caller = Caller{place->remote, ""};  // for the audit log
  question_->input = request;
  node.Touch(question_);
  links_.questions_.push_back(shared_from_this());
}

void PeerLinks::Heard::ReplyIfReady() {
  if (closed_) return;
  if (question_->killed()) return Close();
  if (question_->output.empty()) return;
  if (!std::exchange(has_replied_, true)) stream_.channel().SendBody(question_->output);
  stream_.Write();
  if (stream_.queued() == 0) Close();
}

void PeerLinks::Heard::TakeHello() {
  PeerChannel& channel = stream_.channel();
  if (!greeted_) hello_ = channel.hello();  // a renewal cannot change it
  protection_ = channel.protection();
  if (!links_.credentials_.Allows(protection_)) return Close();  // the rules have just changed
  const Admission admission = Judge();
  channel.Answer(admission.verdict);
  stream_.Write();
  if (admission.verdict != LinkVerdict::kWelcome) return Reject(admission.refused);
  if (hello_.kind == LinkKind::kKnock) return Close();
  if (hello_.kind == LinkKind::kQuestion || greeted_) return;
  stream_.BeginMessages(hello_.from);
  greeted_ = true;
  timer_.cancel();
  if (hello_.kind != LinkKind::kBeat) links_.Visited(hello_.from, shared_from_this());
}

Admission PeerLinks::Heard::Judge() {
  if (!stream_.channel().is_proved())
    return {LinkVerdict::kStranger, "a peer that does not have the cluster-secret"};
  if (greeted_) return {};
  return Admit(
      *links_.node_, *links_.acquaintances_,
      {hello_, CandidatesOfCaller(hello_.Announced(), source_ip_), !protection_.secret.empty()});
}

void PeerLinks::Heard::Reject(std::string_view why) {
  links_.NoteRejection(why);
  Close();
}

}  // namespace kvorum::server
