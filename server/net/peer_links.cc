// SPDX-License-Identifier: Apache-2.0
#include "server/net/peer_links.h"

#include <algorithm>
#include <chrono>
#include <utility>

#include "server/config/limits.h"
#include "server/net/clocks.h"
#include "server/net/listen.h"
#include "server/net/peer_candidates.h"
#include "server/net/peer_dialled.h"
#include "server/net/peer_frame.h"
#include "server/net/peer_heard.h"
#include "server/net/peer_inquiry.h"
#include "server/node/cluster/neighbours.h"

namespace kvorum::server {

using boost::asio::ip::tcp;
using boost::system::error_code;

PeerLinks::PeerLinks(EventLoop& loop, ReadBuffer& read_buffer, PeerCredentials credentials,
                     uint64_t cluster_id, Host& host)
    : loop_(loop),
      read_buffer_(read_buffer),
      credentials_(credentials),
      config_(credentials.config),
      cluster_id_(cluster_id),
      host_(host),
      lookups_(loop.handle()),
      acceptor_(loop.executor()),
      accept_pause_(loop.executor()) {}

PeerLinks::~PeerLinks() = default;

Status PeerLinks::Start(const Address& self) {
  self_ = self;
  const uint16_t named = config_.Self().peer_port;
  peer_port_ = named != 0 ? named : config_.raft_port;
  if (peer_port_ == 0) return Status::Ok();
  std::string note;
  if (Status status = ListenForPeers(config_, acceptor_, &note); !status.ok()) return status;
  if (!note.empty()) host_.Log(Host::Level::kWarning, note);
  Accept();
  return Status::Ok();
}

void PeerLinks::SetPeers(std::vector<NodeAddress> peers) {
  peers_ = std::move(peers);
  for (const std::shared_ptr<Heard>& heard : heard_) {
    if (heard->greeted() && !node_->neighbours().Admits(heard->hello().Announced())) {
      heard->Close();
    }
  }
  Reconcile();
}

void PeerLinks::Visited(NodeId peer, const std::shared_ptr<Heard>& heard) {
  Visitor& visitor = visitors_[peer];
  visitor.addresses = CandidatesOfCaller(heard->hello().Announced(), heard->source_ip());
  (heard->hello().kind == LinkKind::kControl ? visitor.control : visitor.bulk) = heard;
  reconcile_ = true;
}

std::shared_ptr<PeerLinks::Heard> PeerLinks::Visitor::OpenLink(LinkKind kind) const {
  std::shared_ptr<Heard> link = (kind == LinkKind::kControl ? control : bulk).lock();
  return link == nullptr || link->closed() ? nullptr : link;
}

std::shared_ptr<PeerLinks::Heard> PeerLinks::LinkFrom(NodeId peer, LinkKind kind) const {
  const auto it = visitors_.find(peer);
  return it == visitors_.end() ? nullptr : it->second.OpenLink(kind);
}

void PeerLinks::Reconcile() {
  reconcile_ = false;
  std::erase_if(visitors_, [](const auto& visitor) {
    return !visitor.second.OpenLink(LinkKind::kControl) &&
           !visitor.second.OpenLink(LinkKind::kBulk);
  });
  std::map<NodeId, std::vector<NodeAddress>> wanted;
  for (const NodeAddress& peer : peers_) wanted[peer.id].push_back(peer);
  for (const auto& [id, visitor] : visitors_) {
    for (const NodeAddress& address : visitor.addresses) wanted[id].push_back(address);
  }
  for (auto it = dialled_.begin(); it != dialled_.end();) {
    if (wanted.contains(it->first)) {
      ++it;
      continue;
    }
    for (const std::shared_ptr<Dialled>& link : it->second.links) link->Stop();
    const NodeId gone = it->first;
    it = dialled_.erase(it);
    OnReset(gone);
  }
  for (const auto& [id, addresses] : wanted) {
    const auto [it, added] = dialled_.try_emplace(id);
    Speaking& speaking = it->second;
    if (added) speaking.candidates = std::make_shared<PeerCandidates>(lookups_);
    speaking.candidates->Set(addresses);
    if (!added) continue;
    for (const LinkKind kind : {LinkKind::kControl, LinkKind::kBulk, LinkKind::kBeat}) {
      speaking.links.push_back(std::make_shared<Dialled>(*this, id, speaking.candidates, kind));
      speaking.links.back()->Dial();
    }
  }
}

void PeerLinks::Stop() {
  stopped_ = true;
  error_code ignored;
  acceptor_.close(ignored);
  for (auto& [id, speaking] : dialled_) {
    for (const std::shared_ptr<Dialled>& link : speaking.links) link->Stop();
  }
  for (const std::shared_ptr<Heard>& heard : heard_) heard->Close();
}

void PeerLinks::Accept() {
  acceptor_.async_accept([this](const error_code& error, tcp::socket socket) {
    if (stopped_ || error == boost::asio::error::operation_aborted) return;
    MakeRoomForStranger();
    if (!error && heard_.size() < kPeersHeard + kLinksPerPeer * peers_.size()) {
      heard_.emplace_back(std::make_shared<Heard>(*this))->Start(std::move(socket));
    }
    if (!error) return Accept();
    accept_pause_.expires_after(std::chrono::microseconds(kAcceptPauseUs));
    accept_pause_.async_wait([this](const error_code& failed) {
      if (!failed && !stopped_) Accept();
    });
  });
}

// Members prove themselves within a few milliseconds. So a new stranger takes only the place of the
// oldest stranger.
void PeerLinks::MakeRoomForStranger() {
  std::erase_if(heard_, std::mem_fn(&Heard::closed));
  const auto stranger = std::not_fn(&Heard::greeted);
  // After a restart of this node, all its peers are strangers at once.
  const size_t most = kStrangersHeard + kLinksPerPeer * peers_.size();
  if (std::ranges::count_if(heard_, stranger) < static_cast<ptrdiff_t>(most)) return;
  const auto oldest = std::ranges::find_if(heard_, stranger);
  (*oldest)->Close();
  heard_.erase(oldest);
}

void PeerLinks::CloseStuck(Micros now) {
  std::erase_if(heard_, std::mem_fn(&Heard::closed));
  for (const std::shared_ptr<Heard>& heard : heard_) {
    heard->CloseIfStuck(now);
  }
  RenewOutdatedLinks();
  const Micros since = std::exchange(checked_at_, now);
  MuteOneSidedPeers(since);
  for (auto& [id, speaking] : dialled_) {
    for (const std::shared_ptr<Dialled>& link : speaking.links) link->ResetIfStuck(now);
    // An old link for beats serves until its successor is ready, unless the peer is gone.
    if (!speaking.links[0]->connected() && !speaking.links[2]->connected()) busy_beat_.LinkDown(id);
    const std::shared_ptr<Heard> control = LinkFrom(id, LinkKind::kControl);
    if (control == nullptr) continue;
    speaking.links[0]->ResetIfRepliesAreLost(control->stream(), since);
    speaking.links[1]->ResetIfRepliesAreLost(control->stream(), since);
  }
}

// A proxy that hangs keeps a follower's links open and delivers nothing. Replies on the leader's
// own links must not hide that, or a leader that no forwarded command reaches would stay.
void PeerLinks::MuteOneSidedPeers(Micros since) {
  constexpr int kMostOneSidedChecks = 4;
  for (auto& [id, speaking] : dialled_) {
    const std::shared_ptr<Heard> control = LinkFrom(id, LinkKind::kControl);
    Stream& bulk = speaking.links[1]->stream();
    if (!node_->member().core().IsLeader() || (control != nullptr && control->read_at() >= since)) {
      speaking.one_sided_checks = 0;
    } else if (bulk.replied_at(LinkKind::kBulk) >= since &&
               ++speaking.one_sided_checks == kMostOneSidedChecks) {
      host_.Log(Host::Level::kWarning, "ignoring the replies of node " +
                                           std::to_string(id.value()) +
                                           ": its own link to this node delivers nothing");
    }
    bulk.SetMuted(speaking.one_sided_checks >= kMostOneSidedChecks);
  }
}

void PeerLinks::ControlLost(NodeId peer) {
  const auto it = dialled_.find(peer);
  if (it != dialled_.end() && it->second.links[1]->connected()) it->second.links[1]->Reset();
}

void PeerLinks::OnReset(NodeId peer) {
  if (!stopped_) node_->OnLinkReset(peer);
}

void PeerLinks::NoteRejection(std::string_view why) {
  stats_.rejected.Add();
  host_.LogRarely(Host::Nuisance::kRefusedLink, "peer link refused: " + std::string(why));
}

void PeerLinks::NoteStuck(NodeId peer, const Stream& stream) {
  NoteRejection("node " + std::to_string(peer.value()) + " timed out in the middle of " +
                (stream.is_renewing() ? "the handshake for a new secret or CA" : "a message"));
}

void PeerLinks::SendToPeer(NodeId to, PeerMessage message) {
  const auto it = dialled_.find(to);
  if (it == dialled_.end()) return;
  // This report takes any link that is up, because it may say that the other one is down.
  const bool takes_control = std::holds_alternative<SilentNodes>(message)
                                 ? it->second.links[0]->connected()
                                 : LinkFor(message) == LinkKind::kControl;
  Dialled& link = *it->second.links[takes_control ? 0 : 1];
  // A node that cannot reach a peer must not look healthy there.
  if (!link.connected() || !SendBack(to, message)) link.Send(message);
}

// False: the message has to take a link of this node, instead or in addition.
bool PeerLinks::SendBack(NodeId to, const PeerMessage& message) {
  const std::optional<LinkKind> kind = ReturnLinkFor(message);
  if (!kind) return false;
  const std::shared_ptr<Heard> heard = LinkFrom(to, *kind);
  if (heard == nullptr) return false;
  heard->stream().Send(message);
  return !heard->TakeCopyTurn();
}

bool PeerLinks::IsConnected(NodeId to) const {
  const auto it = dialled_.find(to);
  return it != dialled_.end() && it->second.links[0]->connected() &&
         it->second.links[1]->connected();
}

size_t PeerLinks::QueuedBytes(NodeId to) const {
  const auto it = dialled_.find(to);
  return it == dialled_.end() ? 0 : it->second.links[1]->queued();
}

void PeerLinks::SendNow() {
  busy_beat_.Say(node_->WhenBusy());
  WriteAll();
}

void PeerLinks::WriteAll() {
  for (Stream* stream : unwritten_) stream->Write();
  unwritten_.clear();
}

void PeerLinks::Ask(const Question& question, const std::function<void(const Answer&)>& answered) {
  std::make_shared<Inquiry>(*this, question, answered)->Start();
}

// A link that cannot be renewed ends. The first step of a renewal does not wait in handshakes_, so
// only a few run at a time.
void PeerLinks::RenewOutdatedLinks() {
  constexpr int kMostRenewals = 64;
  int renewals = 0;
  const auto may_stay = [&](auto& link) {
    return credentials_.Allows(link.protection()) || link.stream().is_renewing() ||
           ++renewals > kMostRenewals || link.stream().Renew();
  };
  for (auto& [id, speaking] : dialled_) {
    for (const std::shared_ptr<Dialled>& link : speaking.links) {
      if (link->connected() && !may_stay(*link)) link->Reset();
    }
  }
  for (const std::shared_ptr<Heard>& heard : heard_) {
    if (heard->greeted() && !may_stay(*heard)) heard->Close();
  }
}

// With a fixed time, a node whose turns are long would let all its handshakes time out.
void PeerLinks::StepHandshakes() {
  constexpr Micros kLeastHandshakesUs = 1'000;
  if (handshakes_.empty()) {
    stepped_at_ = worked_us_ = 0;
    return;
  }
  stepped_at_ = BootMicros();
  const Micros until = stepped_at_ + std::max(kLeastHandshakesUs, worked_us_ / 4);
  for (; !handshakes_.empty() && stepped_at_ < until; stepped_at_ = BootMicros()) {
    Stream* const next = handshakes_.front();
    handshakes_.pop_front();
    next->StepHandshake();
  }
}

void PeerLinks::EndTurn() {
  std::erase_if(questions_, [](const std::shared_ptr<Heard>& heard) {
    heard->ReplyIfReady();
    return heard->closed();
  });
  if (reconcile_ && !stopped_) Reconcile();
  WriteAll();
  if (stepped_at_ != 0) worked_us_ = BootMicros() - stepped_at_;
}

}  // namespace kvorum::server
