// SPDX-License-Identifier: Apache-2.0
#include "server/net/peer_heard.h"

#include <netinet/tcp.h>

#include <algorithm>
#include <chrono>
#include <utility>

#include "server/config/limits.h"
#include "server/config/peer_trust.h"
#include "server/net/clocks.h"
#include "server/net/peer_candidates.h"
#include "server/net/peer_frame.h"
#include "server/net/peer_question.h"

namespace kvorum::server {

using boost::asio::ip::tcp;
using boost::system::error_code;

namespace {

constexpr std::chrono::seconds kHelloPatience{5};
// A dialler that has begun a frame must send the rest within this time.
constexpr Micros kFramePatienceUs = 10'000'000;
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
  secrets_ = SecretsFor(links_.config_, there.address());
  if (secrets_.empty()) {
    return Reject("there is no cluster-secret, and " + source_ip_ + " is another machine");
  }
  handshake_.emplace();
  stream_.WriteHandshake(handshake_->challenge());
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

void PeerLinks::Heard::CloseIfSecretIsRevoked() {
  if (!proved_secret_.empty() &&
      std::ranges::count(links_.config_.cluster_secrets, proved_secret_) == 0)
    Close();
}

void PeerLinks::Heard::CloseIfStuck(Micros now) {
  is_copy_due_ = true;
  if (greeted() && stream_.inbox().Begun() && now - stream_.read_at().boot_us > kFramePatienceUs) {
    Reject("node " + std::to_string(hello_.from.value()) + " timed out in the middle of a message");
  }
}

size_t PeerLinks::Heard::TakeOne(std::span<char> bytes, const raft::Whole& whole) {
  if (greeted_) {
    const Result<size_t> taken = stream_.TakeMessage(bytes, whole);
    if (!taken.ok()) Reject(taken.status().message());
    return taken.ok() ? taken.value() : 0;
  }
  size_t size = 0;
  const bool took =
      back_ ? TookQuestion(bytes, &size) : Greeted({bytes.data(), bytes.size()}, &size);
  return took ? size : 0;
}

bool PeerLinks::Heard::TookQuestion(std::span<char> stream, size_t* size) {
  std::string_view request;
  std::string why = "a request that is not allowed on the peer port";
  const FrameState state = OpenFrame(stream, *seal_, &request, size, &why);
  if (state == FrameState::kNeedMore) return false;
  if (state == FrameState::kBroken || question_ != nullptr || !IsPeerQuestion(request)) {
    Reject(why);
    return false;
  }
  // The cluster's secret takes the place of a password.
  Node& node = *links_.node_;
  question_ = node.Open(PortKind::kCluster, Source::kJoiningNode);
  question_->login = {};  // a node, and no user
  question_->SetAuthenticated(true, node.now().boot_us);
  question_->peer_address = "node-" + std::to_string(hello_.from.value()) + ":0";
  question_->input = request;
  node.Touch(question_);
  links_.questions_.push_back(shared_from_this());
  return true;
}

void PeerLinks::Heard::ReplyIfReady() {
  if (closed_) return;
  if (question_->killed()) return Close();
  if (question_->output.empty()) return;
  stream_.WriteHandshake(SealedFrame(question_->output, *back_));
  Close();
}

// Whether a valid hello has come. Any other dialler has been sent away.
bool PeerLinks::Heard::Greeted(std::string_view stream, size_t* size) {
  std::string why;
  const FrameState state = handshake_->Read(stream, secrets_, &hello_, size, &why);
  if (state == FrameState::kNeedMore) return false;
  if (state == FrameState::kBroken) {
    Reject(why);
    return false;
  }
  const Admission admission = Judge();
  Answer(admission.verdict);
  if (admission.verdict != LinkVerdict::kWelcome) {
    Reject(admission.refused);
    return false;
  }
  if (hello_.kind == LinkKind::kKnock) {
    Close();
    return false;
  }
  proved_secret_ = handshake_->proved_secret();
  const LinkKeys keys = handshake_->keys();
  handshake_.reset();
  if (hello_.kind == LinkKind::kQuestion) {
    seal_.emplace(keys.forth);
    back_.emplace(keys.back);
    stream_.inbox().BeginFrames();
    return true;
  }
  stream_.BeginFrames(hello_.from, keys.back, keys.forth);
  greeted_ = true;
  encrypted_ = keys.forth.encrypts;
  timer_.cancel();
  if (hello_.kind != LinkKind::kBeat) links_.Visited(hello_.from, shared_from_this());
  return true;
}

Admission PeerLinks::Heard::Judge() {
  if (!handshake_->proved())
    return {LinkVerdict::kStranger, "a peer that does not have the cluster-secret"};
  return Admit(*links_.node_, *links_.acquaintances_,
               {hello_, CandidatesOfCaller(hello_.Announced(), source_ip_),
                handshake_->keys().forth.encrypts, handshake_->secret()});
}

void PeerLinks::Heard::Answer(LinkVerdict verdict) {
  stream_.WriteHandshake(handshake_->Answer(verdict));
}

void PeerLinks::Heard::Reject(std::string_view why) {
  links_.NoteRejection(why);
  Close();
}

}  // namespace kvorum::server
