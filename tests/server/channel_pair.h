// SPDX-License-Identifier: Apache-2.0
//
// Both ends of a peer link in memory.
#pragma once

#include <array>
#include <cstdint>
#include <string>
#include <utility>
#include <vector>

#include "base/check.h"
#include "server/net/peer_channel.h"
#include "server/tls/issuer.h"

namespace kvorum::server {

inline constexpr const char* kPairSecret = "the secret of this cluster";

inline const PemPair& ClusterCa() {
  static const PemPair ca = CreateCa().value();
  return ca;
}

// A node that trusts ClusterCa, with a certificate from `issuer`. Without hosts, the certificate is
// only for a client.
inline Result<PeerContexts::Shared> ContextsFrom(const PemPair& issuer, bool verifies = false,
                                                 const std::vector<std::string>& hosts = {"host"}) {
  const PemPair own = IssueCertificate(issuer, "node", hosts).value();
  const TlsFiles files{own.certificate, own.key, {{"ca.crt", ClusterCa().certificate}}};
  const TlsSettings settings{.cert_file = "node.crt"};
  return PeerContexts::From({settings, settings}, files, files, verifies);
}

inline PeerChannel::Options PairOptions(PeerTls mode = PeerTls::kRequire) {
  static const PeerContexts::Shared contexts = ContextsFrom(ClusterCa()).value();
  return {{kPairSecret}, mode, contexts};
}

inline Hello PairHello(LinkKind kind = LinkKind::kBulk) {
  const bool stays = kind != LinkKind::kKnock && kind != LinkKind::kQuestion;
  return {.kind = kind, .cluster_id = 7, .from = NodeId(1), .incarnation = stays ? 5U : 0U};
}

struct ChannelEnd {
  void Receive(std::string_view input) {
    using enum PeerChannel::Event;
    for (PeerChannel::Event event{}; (event = channel.Next(input)) != kNone;) {
      if (event == kFailed) return;
      if (event == kHello) channel.Answer(verdict);
      if (event == kRenewal) channel.Renew(options);
      if (event == kFrame) bodies.emplace_back(channel.body());
    }
    KV_CHECK(input.empty());
  }
  void ReceiveInPieces(std::string_view input, size_t piece) {
    for (size_t at = 0; at < input.size(); at += piece) Receive(input.substr(at, piece));
  }

  PeerChannel channel;
  PeerChannel::Options options = PairOptions();  // for a renewal
  LinkVerdict verdict = LinkVerdict::kWelcome;   // that a listener gives
  std::vector<std::string> bodies{};
};

struct ChannelPair {
  ChannelPair(const PeerChannel::Options& dials, const PeerChannel::Options& listens,
              LinkKind kind = LinkKind::kBulk)
      : dialler{PeerChannel(dials, PairHello(kind)), dials},
        listener{PeerChannel(listens), listens} {
    dialler.Receive("");
  }

  // Delivers all output, in pieces of this size.
  void Settle(size_t piece = SIZE_MAX) {
    while (!dialler.channel.Output().empty() || !listener.channel.Output().empty()) {
      listener.ReceiveInPieces(dialler.channel.TakeOutput(), piece);
      dialler.ReceiveInPieces(listener.channel.TakeOutput(), piece);
    }
  }
  // Whether the link opens. Both ends must agree on that.
  bool Connect(size_t piece = SIZE_MAX) {
    Settle(piece);
    listener.channel.AnnounceTls();
    Settle(piece);
    KV_CHECK(dialler.channel.is_open() == listener.channel.is_open());
    return dialler.channel.is_open();
  }

  ChannelEnd dialler;
  ChannelEnd listener;
};

// A channel, and opposite it a TLS session with a valid certificate that sends any bytes.
struct Impostor {
  explicit Impostor(PeerSession::Role role)
      : victim{role == PeerSession::Role::kDialler
                   ? PeerChannel(PairOptions(PeerTls::kVerify))
                   : PeerChannel(PairOptions(PeerTls::kVerify), PairHello())},
        tls(*PairOptions().contexts, role, /*verifies=*/false) {
    for (bool is_finished = false; !is_finished;) {
      unread += victim.channel.TakeOutput();
      std::string_view in = unread;
      std::string out;
      is_finished = tls.Handshake(in, out);
      KV_CHECK(tls.fault().empty());
      unread.erase(0, unread.size() - in.size());
      victim.Receive(out);
    }
  }
  void Say(std::string_view data) {
    std::string out;
    tls.Encrypt(data, out);
    victim.Receive(out);
  }
  std::string Hear() {
    const std::string bytes = std::exchange(unread, {}) + victim.channel.TakeOutput();
    std::string_view in = bytes;
    std::string out;
    std::array<char, TlsSession::kRecordBytes> data{};
    return {data.data(), tls.Decrypt(in, data, out)};
  }
  [[nodiscard]] std::string Greeting(const std::string& secret = kPairSecret) const {
    return BoundProofs(tls.Binding()).Greet(PairHello(), {&secret, 1});
  }

  ChannelEnd victim;
  PeerSession tls;
  std::string unread;
};

}  // namespace kvorum::server
