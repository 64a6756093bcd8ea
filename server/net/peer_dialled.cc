// SPDX-License-Identifier: Apache-2.0
#include "server/net/peer_dialled.h"

#include <netinet/tcp.h>

#include <algorithm>
#include <boost/asio/connect.hpp>
#include <utility>

#include "server/config/limits.h"
#include "server/net/clocks.h"
#include "server/node/cluster/neighbours.h"
#include "server/node/topology/shard_search.h"

namespace kvorum::server {

using boost::asio::ip::tcp;
using boost::system::error_code;

namespace {

constexpr std::chrono::milliseconds kRedialFirst{5};
constexpr std::chrono::milliseconds kRedialMost{200};
// The other end wanted a link that has lasted so long. So its end is news.
constexpr Micros kSettledUs = 500'000;
constexpr Micros kComplainAfterUs = 5'000'000;
constexpr Micros kComplainEveryUs = 60'000'000;
// A network that drops everything gives no error. TCP would wait twice as long before each try, and
// go on waiting when the network is back.
constexpr std::chrono::seconds kConnectPatience{1};
constexpr std::chrono::milliseconds kHandshakePatience{3'000};
constexpr int kUnheardMs = 2'000;

}  // namespace

PeerLinks::Dialled::Dialled(PeerLinks& links, NodeId peer,
                            std::shared_ptr<const PeerCandidates> candidates, LinkKind kind)
    : links_(links),
      peer_(peer),
      candidates_(std::move(candidates)),
      place_(candidates_->first()),
      kind_(kind),
      socket_(links.loop_.executor()),
      stream_(links, *this),
      timer_(links.loop_.executor()),
      redial_(kRedialFirst) {}

void PeerLinks::Dialled::Dial() {
  place_->Find([self = shared_from_this(), life = life_](const error_code& error,
                                                         const PeerPlace::Endpoints& found) {
    if (self->stopped_ || life != self->life_) return;
    if (found.empty()) {
      self->Complain(error.message());
      self->TryNextAddress();
    } else {
      self->Connect(found);
    }
  });
}

void PeerLinks::Dialled::Send(const PeerMessage& message) {
  if (!connected_) {
    links_.stats_.dropped.Add();
    return;
  }
  stream_.Send(message);
}

void PeerLinks::Dialled::Stop() {
  ++life_;
  stopped_ = true;
  if (kind_ == LinkKind::kBeat) links_.busy_beat_.LinkDown(peer_);
  connected_ = false;
  error_code ignored;
  socket_.close(ignored);
  stream_.Close();
  timer_.cancel();
}

// ---- from an address to a link ------------------------------------------------------------------

void PeerLinks::Dialled::Connect(const PeerPlace::Endpoints& found) {
  socket_ = tcp::socket(links_.loop_.executor());
  connecting_ = true;
  LimitConnect();
  boost::asio::async_connect(
      socket_, found,
      [self = shared_from_this(), life = life_](const error_code& error, const tcp::endpoint&) {
        if (life != self->life_ || self->stopped_) return;
        self->connecting_ = false;
        if (!error) return self->Greet();
        self->place_->Failed();
        // The port was open before, and is closed now: strong evidence that the process is dead.
        // A refusal at another candidate address proves nothing.
        if (error == boost::asio::error::connection_refused && self->place_ == self->worked_) {
          self->links_.node_->PeerRefuses(self->peer_);
        }
        self->Complain(error.message());
        self->TryNextAddress();
      });
}

// A name may have several addresses. Each gets so much time.
void PeerLinks::Dialled::LimitConnect() {
  timer_.expires_after(kConnectPatience);
  timer_.async_wait([self = shared_from_this(), life = life_](const error_code& error) {
    if (error || life != self->life_ || !self->connecting_) return;
    error_code ignored;
    self->socket_.cancel(ignored);
    self->LimitConnect();
  });
}

void PeerLinks::Dialled::Greet() {
  if (!stream_.Open(std::move(socket_))) {
    Complain("the connection was reset");
    return Reset();
  }
  // A peer that is at a long command reads nothing, and the window of its bulk link fills. The
  // kernel counts that as silence. So the bulk link has more patience, and ends with the control
  // link.
  const int unheard_ms =
      kUnheardMs +
      (kind_ == LinkKind::kBulk ? static_cast<int>(links_.config_.long_command_limit_ms) : 0);
  stream_.SetTcpOption(TCP_USER_TIMEOUT, unheard_ms);
  connected_at_ = BootMicros();
  PeerChannel::Options options = links_.credentials_.For(stream_.socket().native_handle());
  if (options.secrets.empty()) {
    Complain(PeerCredentials::Distrust(stream_.socket().native_handle()).message());
    return Reset();
  }
  stream_.BeginHandshake(std::make_unique<PeerChannel>(std::move(options), OwnHello()),
                         kind_ == LinkKind::kControl);
  timer_.expires_after(kHandshakePatience);
  timer_.async_wait([self = shared_from_this(), life = life_](const error_code& failed) {
    if (failed || life != self->life_ || self->connected_) return;
    self->Complain("peer handshake timed out");
    self->Reset();
  });
}

void PeerLinks::Dialled::OnEvent(PeerChannel::Event event) {
  if (event == PeerChannel::Event::kVerdict) return TakeVerdict();
  const Status status = event == PeerChannel::Event::kFrame
                            ? stream_.TakeMessage()
                            : Status(StatusCode::kCorrupt, stream_.channel().fault());
  if (status.ok()) return;
  if (connected_) {
    links_.NoteRejection(status.message());
  } else {
    place_->Failed();
    Complain(status.message());
  }
  Reset();
}

void PeerLinks::Dialled::OnEnded() {
  if (!connected_) Complain("it closed the connection during the handshake");
  Reset();
}

void PeerLinks::Dialled::TakeVerdict() {
  const LinkVerdict verdict = stream_.channel().verdict();
  protection_ = stream_.channel().protection();
  if (verdict == LinkVerdict::kWelcome) {
    if (!links_.credentials_.Allows(protection_)) return Reset();  // the rules have just changed
    if (!connected_) Welcomed();                                   // otherwise the link was renewed
  }
  Answered(verdict);
  if (verdict != LinkVerdict::kWelcome) Reset();
}

Hello PeerLinks::Dialled::OwnHello() const {
  Hello hello{kind_,
              links_.cluster_id_,
              links_.config_.node_id,
              peer_,
              links_.self_.host,
              links_.self_.port,
              links_.peer_port_,
              links_.self_.proxy_port};
  hello.incarnation = links_.acquaintances_->self();
  hello.knows_addressee_as = links_.acquaintances_->KnownAs(hello.to);
  return hello;
}

void PeerLinks::Dialled::Welcomed() {
  if (kind_ == LinkKind::kBeat)
    return links_.busy_beat_.LinkUp(peer_, stream_.socket().native_handle(), stream_.TakeChannel());
  stream_.BeginMessages(peer_);
  stream_.SendWithoutBranch(links_.node_->neighbours().TlsPortsOf(links_.config_.node_id));
}

void PeerLinks::Dialled::Answered(LinkVerdict verdict) {
  timer_.cancel();
  switch (verdict) {
    case LinkVerdict::kWelcome: {
      place_->Worked(stream_.remote());
      worked_ = place_;
      connected_ = true;
      complain_at_ = 0;
      return;
    }
    case LinkVerdict::kYouWereRemoved:
      return links_.node_->neighbours().ToldRemoved(peer_);
    case LinkVerdict::kRefused:
      place_->Failed();
      links_.node_->rivals().RefusedBy(peer_);
      links_.node_->shard_search().RefusedBy(peer_);
      return Complain("it refuses this node; its log says why");
    case LinkVerdict::kStranger:
      place_->Failed();
      return Complain("it does not have this node's cluster-secret");
  }
}

void PeerLinks::Dialled::Reset() {
  ++life_;
  const bool was_connected = std::exchange(connected_, false);
  timer_.cancel();
  stream_.Close();
  if (was_connected && kind_ != LinkKind::kBeat) {
    if (kind_ == LinkKind::kControl) links_.ControlLost(peer_);
    links_.OnReset(peer_);
  }
  if (!was_connected) return TryNextAddress();
  if (BootMicros() - connected_at_ < kSettledUs) {
    Redial();  // do not dial a listener that hangs up thousands of times a second
    return;
  }
  redial_ = kRedialFirst;
  Dial();  // at once: whether the port refuses says what has happened
}

void PeerLinks::Dialled::ResetIfStuck(Micros now) {
  if (!connected_ || !stream_.IsStuck(kind_, now)) return;
  links_.NoteStuck(peer_, stream_);
  Reset();
}

// A slow disk or network never resets a link here: only replies that arrive the other way do. A
// renewal holds the replies on this link back.
void PeerLinks::Dialled::ResetIfRepliesAreLost(const Stream& copies, Micros since) {
  constexpr int kMostLostReplies = 8;
  const Micros replied_at = stream_.replied_at(kind_);
  if (replied_at == 0 || replied_at >= since || stream_.is_renewing()) {
    lost_replies_ = 0;
  } else if (copies.replied_at(kind_) >= since && ++lost_replies_ == kMostLostReplies) {
    links_.host_.Log(
        Host::Level::kWarning,
        "reconnecting to node " + std::to_string(peer_.value()) + ": its replies do not arrive");
    Reset();
  }
}

// Not at once, because other nodes may start a little later. One complaint for all links to a peer
// is enough. It names the address that the operator has configured.
void PeerLinks::Dialled::Complain(const std::string& why) {
  if (kind_ != LinkKind::kControl || place_ != candidates_->first()) return;
  const Micros now = BootMicros();
  if (complain_at_ == 0) complain_at_ = now + kComplainAfterUs;
  if (now < complain_at_) return;
  complain_at_ = now + kComplainEveryUs;
  links_.host_.Log(Host::Level::kWarning, "cannot reach node " + std::to_string(peer_.value()) +
                                              " at " + place_->host() + ":" +
                                              std::to_string(place_->port()) + ": " + why);
}

// The backoff grows once per round, so that more candidates do not delay the right one.
void PeerLinks::Dialled::TryNextAddress() {
  place_ = candidates_->After(place_);
  if (place_ == candidates_->first()) return Redial();
  DialAfter(kRedialFirst);
}

void PeerLinks::Dialled::Redial() {
  DialAfter(redial_);
  redial_ = std::min(2 * redial_, kRedialMost);
}

void PeerLinks::Dialled::DialAfter(std::chrono::milliseconds pause) {
  timer_.expires_after(pause);
  timer_.async_wait([self = shared_from_this(), life = life_](const error_code& error) {
    if (!error && life == self->life_ && !self->stopped_) self->Dial();
  });
}

}  // namespace kvorum::server
