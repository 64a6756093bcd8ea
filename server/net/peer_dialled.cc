// SPDX-License-Identifier: Apache-2.0
#include "server/net/peer_dialled.h"

#include <netinet/tcp.h>

#include <algorithm>
#include <boost/asio/connect.hpp>
#include <utility>

#include "server/config/limits.h"
#include "server/config/peer_trust.h"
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
constexpr std::chrono::milliseconds kHandshakePatience{2'000};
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

// The listener speaks first.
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
  const std::vector<std::string> secrets = SecretsFor(links_.config_, stream_.remote().address());
  if (secrets.empty()) {
    Complain("there is no cluster-secret for peers on other machines");
    return Reset();
  }
  // An offer has no room to prove all of several secrets for encryption. So a listener that demands
  // encryption may refuse it, before this node knows the feature level.
  const bool demands = links_.DemandsEncryption() || (offer_refused_ && secrets.size() > 1);
  handshake_.emplace(secrets, demands ? Encryption::kDemanded : Encryption::kOffered);
  greeted_ = false;
  timer_.expires_after(kHandshakePatience);
  timer_.async_wait([self = shared_from_this(), life = life_](const error_code& failed) {
    if (failed || life != self->life_ || !self->handshake_) return;
    self->Complain("peer handshake timed out");
    self->Reset();
  });
}

size_t PeerLinks::Dialled::TakeOne(std::span<char> bytes, const raft::Whole& whole) {
  if (!handshake_) return TakeReply(bytes, whole);
  const size_t awaited =
      greeted_ ? DiallerHandshake::kAnswerBytes : DiallerHandshake::kChallengeBytes;
  if (bytes.size() < awaited) return 0;
  const std::string_view part(bytes.data(), awaited);
  if (greeted_ ? TakeAnswer(part) : TakeChallenge(part)) return awaited;
  Reset();
  return 0;
}

size_t PeerLinks::Dialled::TakeReply(std::span<char> bytes, const raft::Whole& whole) {
  if (encrypted_ && kind_ != LinkKind::kBeat) {
    const Result<size_t> size = stream_.TakeMessage(bytes, whole);
    if (size.ok()) return size.value();
    links_.NoteRejection(size.status().message());
  }
  Reset();
  return 0;
}

// False: this link is of no use.
bool PeerLinks::Dialled::TakeAnswer(std::string_view answer) {
  const LinkVerdict verdict = handshake_->Read(answer);
  if (verdict == LinkVerdict::kWelcome) {
    const LinkKey& key = handshake_->keys().forth;
    if (!key.encrypts && links_.DemandsEncryption()) return false;  // the level has just risen
    Welcomed(handshake_->keys());
  }
  Answered(verdict);
  return verdict == LinkVerdict::kWelcome;
}

bool PeerLinks::Dialled::TakeChallenge(std::string_view challenge) {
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
  std::string why;
  const std::string greeting = handshake_->Greet(challenge, hello, &why);
  greeted_ = true;
  stream_.WriteHandshake(greeting);
  if (greeting.empty()) Complain(why);
  return !greeting.empty();
}

void PeerLinks::Dialled::Welcomed(const LinkKeys& keys) {
  encrypted_ = keys.forth.encrypts;
  if (kind_ == LinkKind::kBeat)
    return links_.busy_beat_.LinkUp(peer_, stream_.socket().native_handle(), keys.forth);
  stream_.BeginFrames(peer_, keys.forth, keys.back);
  // Every release that encrypts knows this message.
  if (encrypted_)
    stream_.SendWithoutBranch(links_.node_->neighbours().TlsPortsOf(links_.config_.node_id));
}

void PeerLinks::Dialled::Answered(LinkVerdict verdict) {
  offer_refused_ = verdict == LinkVerdict::kRefused;
  handshake_.reset();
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
      return Complain(std::string("it does not have this node's cluster-secret") +
                      (links_.DemandsEncryption() ? ", or its release cannot encrypt" : ""));
  }
}

void PeerLinks::Dialled::Reset() {
  ++life_;
  const bool was_connected = std::exchange(connected_, false);
  handshake_.reset();
  timer_.cancel();
  stream_.Close();
  if (kind_ == LinkKind::kBeat) {
    links_.busy_beat_.LinkDown(peer_);
  } else if (was_connected) {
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

// A slow disk or network never resets a link here: only replies that arrive the other way do.
void PeerLinks::Dialled::ResetIfRepliesAreLost(const Stream& copies, Micros since) {
  constexpr int kMostLostReplies = 8;
  const Micros replied_at = stream_.replied_at(kind_);
  if (replied_at == 0 || replied_at >= since) {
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
