// SPDX-License-Identifier: Apache-2.0
#include "server/net/peer_dialled.h"

#include <netinet/tcp.h>

#include <algorithm>
#include <boost/asio/buffer.hpp>
#include <boost/asio/connect.hpp>
#include <utility>

#include "server/config/limits.h"
#include "server/config/peer_trust.h"
#include "server/net/clocks.h"
#include "server/node/cluster/group_map.h"
#include "server/node/cluster/neighbours.h"
#include "server/node/cluster/shard_search.h"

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

bool WouldBlock(const error_code& error) {
  return error == boost::asio::error::would_block || error == boost::asio::error::try_again;
}

}  // namespace

PeerLinks::Dialled::Dialled(PeerLinks& links, NodeId peer,
                            std::shared_ptr<const PeerCandidates> candidates, LinkKind kind)
    : links_(links),
      peer_(peer),
      candidates_(std::move(candidates)),
      place_(candidates_->first()),
      kind_(kind),
      socket_(links.context_),
      timer_(links.context_),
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
  // Other messages never queue much here: carried commands wait at their node (kCarriedBytes).
  if (queued() > kPeerQueueBytes && std::holds_alternative<raft::Message>(message)) {
    links_.stats_.dropped.Add();
    return;
  }
  const Branch branch = links_.node_->groups().branch();
  if (std::exchange(branch_, branch) != branch) queue_.Push(OnBranch{branch});
  queue_.Push(message);
}

void PeerLinks::Dialled::Flush() {
  if (!Write()) Reset();
}

bool PeerLinks::Dialled::Write() {
  if (!connected_ || writing_) return true;
  bool room = true;
  while (room && queue_.bytes() > 0) {
    const auto& front = queue_.Front();
    const size_t wanted = boost::asio::buffer_size(front);
    error_code error;
    const size_t sent = socket_.write_some(front, error);
    if (error && !WouldBlock(error)) return false;
    queue_.Sent(sent);
    links_.stats_.bytes_sent.Add(sent);
    room = sent == wanted;
  }
  if (room) return true;
  writing_ = true;
  socket_.async_wait(tcp::socket::wait_write,
                     [self = shared_from_this(), life = life_](const error_code& failed) {
                       if (life != self->life_) return;
                       self->writing_ = false;
                       if (!failed) self->Flush();
                     });
  return true;
}

void PeerLinks::Dialled::Stop() {
  ++life_;
  stopped_ = true;
  if (kind_ == LinkKind::kBeat) links_.busy_beat_.LinkDown(peer_);
  connected_ = false;
  error_code ignored;
  socket_.close(ignored);
  timer_.cancel();
}

// ---- from an address to a link ------------------------------------------------------------------

void PeerLinks::Dialled::Connect(const PeerPlace::Endpoints& found) {
  socket_ = tcp::socket(links_.context_);
  connecting_ = true;
  LimitConnect();
  boost::asio::async_connect(
      socket_, found,
      [self = shared_from_this(), life = life_](const error_code& error, const tcp::endpoint&) {
        if (life != self->life_ || self->stopped_) return;
        self->connecting_ = false;
        self->links_.ensure_turn_();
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
  error_code error;
  socket_.set_option(tcp::no_delay(true), error);
  socket_.non_blocking(true, error);
  // A peer that is at a long command reads nothing, and the window of its bulk link fills. The
  // kernel counts that as silence. So the bulk link has more patience, and ends with the control
  // link.
  const int unheard_ms =
      kUnheardMs +
      (kind_ == LinkKind::kBulk ? static_cast<int>(links_.config_.long_command_limit_ms) : 0);
  (void)::setsockopt(socket_.native_handle(), IPPROTO_TCP, TCP_USER_TIMEOUT, &unheard_ms,
                     sizeof(unheard_ms));
  connected_at_ = BootMicros();
  const tcp::endpoint there = socket_.remote_endpoint(error);
  const std::vector<std::string> secrets = SecretsFor(links_.config_, there.address());
  if (error || secrets.empty()) {
    Complain(error ? error.message() : "there is no cluster-secret for peers on other machines");
    return Reset();
  }
  // An offer has no room to prove all of several secrets for encryption. So a listener that demands
  // encryption may refuse it, before this node knows the feature level.
  const bool demands = links_.DemandsEncryption() || (offer_refused_ && secrets.size() > 1);
  handshake_.emplace(secrets, demands ? Encryption::kDemanded : Encryption::kOffered);
  greeted_ = false;
  heard_.clear();
  timer_.expires_after(kHandshakePatience);
  timer_.async_wait([self = shared_from_this(), life = life_](const error_code& failed) {
    if (failed || life != self->life_ || !self->handshake_) return;
    self->Complain("peer handshake timed out");
    self->Reset();
  });
  WaitRead();
}

void PeerLinks::Dialled::WaitRead() {
  socket_.async_wait(tcp::socket::wait_read,
                     [self = shared_from_this(), life = life_](const error_code&) {
                       if (life == self->life_) self->OnReadable();
                     });
}

// After the handshake a dialled link receives nothing but its end.
void PeerLinks::Dialled::OnReadable() {
  std::array<char, DiallerHandshake::kChallengeBytes + DiallerHandshake::kAnswerBytes> bytes{};
  const size_t awaited =
      greeted_ ? DiallerHandshake::kAnswerBytes : DiallerHandshake::kChallengeBytes;
  const size_t most = handshake_ ? awaited - heard_.size() : 1;
  error_code failed;
  const size_t got = socket_.read_some(boost::asio::buffer(bytes.data(), most), failed);
  if (WouldBlock(failed)) return WaitRead();
  links_.ensure_turn_();
  if (failed || !handshake_ || !Hear({bytes.data(), got})) return Reset();
  WaitRead();
}

// False: this link is of no use.
bool PeerLinks::Dialled::Hear(std::string_view bytes) {
  heard_ += bytes;
  if (greeted_) {
    if (heard_.size() < DiallerHandshake::kAnswerBytes) return true;
    const LinkVerdict verdict = handshake_->Read(heard_);
    if (verdict == LinkVerdict::kWelcome) {
      const LinkKey& key = handshake_->keys().forth;
      if (!key.encrypts && links_.DemandsEncryption()) return false;  // the level has just risen
      Welcomed(key);
    }
    Answered(verdict);
    return verdict == LinkVerdict::kWelcome;
  }
  if (heard_.size() < DiallerHandshake::kChallengeBytes) return true;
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
  const std::string greeting = handshake_->Greet(heard_, hello, &why);
  greeted_ = true;
  heard_.clear();
  error_code failed;
  // The first bytes of a connection always fit.
  const size_t sent = socket_.write_some(boost::asio::buffer(greeting), failed);
  if (greeting.empty()) Complain(why);
  return !greeting.empty() && sent == greeting.size();
}

void PeerLinks::Dialled::Welcomed(const LinkKey& key) {
  encrypted_ = key.encrypts;
  if (kind_ == LinkKind::kBeat)
    return links_.busy_beat_.LinkUp(peer_, socket_.native_handle(), key);
  queue_.Begin(key);
  branch_ = Branch();
  // Every release that encrypts knows this message.
  if (encrypted_) queue_.Push(links_.node_->neighbours().TlsPortsOf(links_.config_.node_id));
}

void PeerLinks::Dialled::Answered(LinkVerdict verdict) {
  offer_refused_ = verdict == LinkVerdict::kRefused;
  handshake_.reset();
  timer_.cancel();
  switch (verdict) {
    case LinkVerdict::kWelcome: {
      error_code ignored;
      place_->Worked(socket_.remote_endpoint(ignored));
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
  links_.ensure_turn_();
  ++life_;
  const bool was_connected = std::exchange(connected_, false);
  writing_ = false;
  handshake_.reset();
  timer_.cancel();
  queue_.Clear();
  error_code ignored;
  socket_.close(ignored);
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
