// SPDX-License-Identifier: Apache-2.0
#include "server/net/peer_heard.h"

#include <netinet/tcp.h>

#include <boost/asio/buffer.hpp>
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
// Nothing is sent on these links. So TCP has to ask whether the other end is still alive.
constexpr int kAskAfterS = 10;
constexpr int kAskEveryS = 5;
constexpr int kAskTimes = 3;

void SetTcpOption(tcp::socket& socket, int option, int value) {
  (void)::setsockopt(socket.native_handle(), IPPROTO_TCP, option, &value, sizeof(value));
}

}  // namespace

PeerLinks::Heard::Heard(PeerLinks& links, tcp::socket socket)
    : links_(links), socket_(std::move(socket)), timer_(links.context_) {}

void PeerLinks::Heard::Start() {
  error_code error;
  socket_.non_blocking(true, error);
  socket_.set_option(tcp::socket::keep_alive(true), error);
  SetTcpOption(socket_, TCP_KEEPIDLE, kAskAfterS);
  SetTcpOption(socket_, TCP_KEEPINTVL, kAskEveryS);
  SetTcpOption(socket_, TCP_KEEPCNT, kAskTimes);
  const tcp::endpoint there = socket_.remote_endpoint(error);
  if (error) return Close();
  source_ip_ = Unmapped(there.address()).to_string();
  secrets_ = SecretsFor(links_.config_, there.address());
  if (secrets_.empty()) {
    return Reject("there is no cluster-secret, and " + source_ip_ + " is another machine");
  }
  handshake_.emplace();
  socket_.write_some(boost::asio::buffer(handshake_->challenge()), error);
  timer_.expires_after(kHelloPatience);
  timer_.async_wait([self = shared_from_this()](const error_code& failed) {
    if (!failed && !self->greeted() && self->question_ == nullptr)
      self->Reject("peer handshake timed out");
  });
  WaitRead();
}

void PeerLinks::Heard::Close() {
  if (closed_) return;
  closed_ = true;
  timer_.cancel();
  error_code ignored;
  socket_.close(ignored);
  if (question_ != nullptr && !links_.stopped_) {
    links_.ensure_turn_();
    links_.node_->Closed(std::exchange(question_, nullptr));
  }
  if (greeted() && !links_.stopped_) {
    links_.reconcile_ = true;
    links_.ensure_turn_();
    if (hello_.kind != LinkKind::kBeat) links_.OnReset(hello_.from);
  }
}

void PeerLinks::Heard::CloseIfStuck(Micros now) {
  if (greeted() && inbox_.Begun() && now - heard_at_.boot_us > kFramePatienceUs) {
    Reject("node " + std::to_string(hello_.from.value()) + " timed out in the middle of a message");
  }
}

void PeerLinks::Heard::WaitRead() {
  socket_.async_wait(tcp::socket::wait_read, [self = shared_from_this()](const error_code& error) {
    if (self->closed_) return;
    if (error) {
      self->Close();
    } else {
      self->OnReadable();
    }
  });
}

void PeerLinks::Heard::OnReadable() {
  links_.ensure_turn_();
  const ssize_t got = inbox_.Read(socket_.native_handle(), links_.read_buffer_);
  if (got == 0 || ReadBuffer::Failed(got)) {
    Close();
    return;
  }
  if (got > 0) {
    links_.stats_.bytes_received.Add(static_cast<uint64_t>(got));
    heard_at_ = ReadClocks();
    inbox_.Deliver(
        [this](std::span<char> bytes, const raft::Whole& whole) { return Consume(bytes, whole); });
  }
  if (!closed_) WaitRead();
}

// How many of these bytes were whole frames.
size_t PeerLinks::Heard::Consume(std::span<char> bytes, const raft::Whole& whole) {
  size_t used = 0;
  while (!closed_) {
    size_t size = 0;
    const std::span<char> rest = bytes.subspan(used);
    const bool took = greeted() ? TookMessage(rest, whole, &size)
                      : back_   ? TookQuestion(rest, &size)
                                : Greeted({rest.data(), rest.size()}, &size);
    if (!took) break;
    used += size;
  }
  return used;
}

bool PeerLinks::Heard::TookMessage(std::span<char> stream, const raft::Whole& whole, size_t* size) {
  PeerMessage message;
  std::string why;
  const FrameState state = DecodeFrame(stream, whole, *seal_, &message, size, &why);
  if (state == FrameState::kBroken) Reject(why);
  if (state != FrameState::kReady) return false;
  if (const auto* on = std::get_if<OnBranch>(&message)) branch_ = on->branch;
  if (links_.node_->OnPeer(hello_.from, std::move(message), heard_at_, branch_)) return true;
  Reject("node " + std::to_string(hello_.from.value()) + " sent an impossible term or index");
  return false;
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

// The first bytes of a connection always fit.
void PeerLinks::Heard::ReplyIfReady() {
  if (closed_) return;
  if (question_->killed()) return Close();
  if (question_->output.empty()) return;
  error_code ignored;
  socket_.write_some(boost::asio::buffer(SealedFrame(question_->output, *back_)), ignored);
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
  seal_.emplace(handshake_->keys().forth);
  if (hello_.kind == LinkKind::kQuestion) back_.emplace(handshake_->keys().back);
  handshake_.reset();
  inbox_.BeginFrames();
  if (back_) return true;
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

// The first bytes of a connection always fit.
void PeerLinks::Heard::Answer(LinkVerdict verdict) {
  error_code ignored;
  socket_.write_some(boost::asio::buffer(handshake_->Answer(verdict)), ignored);
}

void PeerLinks::Heard::Reject(std::string_view why) {
  links_.stats_.rejected.Add();
  links_.host_.LogRarely(Host::Nuisance::kRefusedLink, "peer link refused: " + std::string(why));
  Close();
}

}  // namespace kvorum::server
