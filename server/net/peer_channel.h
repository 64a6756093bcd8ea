// SPDX-License-Identifier: Apache-2.0
//
// One end of a peer link, without socket or clock: bytes in, bytes out. It runs TLS, proves the
// cluster secret, and frames messages (docs/formats/peer.md). No frame is sent or delivered before
// the other end's proof is checked.
//
//   kNegotiating --> kTlsHandshake --> kProving --> kJudging (listener) --> kOpen
//
// When a secret or CA is removed, a link that rests on it is *renewed*: both ends finish their TLS
// session (kDraining), and go back to kTlsHandshake on the same connection. New frames wait
// meanwhile. A new connection would lose the frames in flight, and clients would get INDOUBT.
//
// A driver calls Next until it returns kNone, and then sends Output. It does that once for a new
// channel, with no input, and then whenever bytes arrive.
#pragma once

#include <chrono>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "server/net/peer_inbox.h"
#include "server/net/peer_proofs.h"
#include "server/net/peer_queue.h"
#include "server/tls/peer_session.h"

namespace kvorum::server {

struct LinkProtection {
  std::string ca;      // see PeerSession::PeerCa
  std::string secret;  // that the other end has proved
};

// One thread at a time.
class PeerChannel {
 public:
  struct Options {
    std::vector<std::string> secrets;  // a dialler has at least one
    PeerTls mode = PeerTls::kRequire;
    PeerContexts::Shared contexts;
    uint64_t records_per_key = PeerSession::kRecordsPerKey;
  };
  enum class Event : uint8_t {
    kNone,     // all input is used
    kHello,    // the listener must call Answer
    kVerdict,  // the dialler has got the answer
    kFrame,
    kRenewal,  // the other end has finished its session, and this one must call Renew
    kFailed,   // Output may have an alert for the other end
  };
  // A listener calls AnnounceTls after this time.
  static constexpr std::chrono::milliseconds kSilence{50};

  explicit PeerChannel(Options options);      // a listener
  PeerChannel(Options options, Hello hello);  // a dialler
  PeerChannel(const PeerChannel&) = delete;
  PeerChannel& operator=(const PeerChannel&) = delete;

  // Removes the bytes that it has used from `input`.
  Event Next(std::string_view& input);
  // Tells a silent dialler that this is a peer port with TLS. Release 0.8.0 waits for that, and so
  // does SortPort. Does nothing if either end has spoken.
  void AnnounceTls();
  // A dialler that has proved no secret gets kStranger instead.
  void Answer(LinkVerdict verdict);

  // Does nothing during a renewal. False: only lasting links can be renewed.
  [[nodiscard]] bool RequestRenewal();
  // kHello or kVerdict then comes again.
  void Renew(Options options);

  // These two need the verdict kWelcome.
  void Send(const PeerMessage& message);
  void SendBody(std::string_view body);
  // The next bytes for the socket, or none. Any other call may invalidate them.
  std::string_view Output();
  void Sent(size_t count) { wire_.Pop(count); }
  std::string TakeOutput();  // all of it
  [[nodiscard]] size_t queued() const { return held_.bytes() + plaintext_.bytes() + wire_.bytes(); }

  // After kHello. Trust the hello only if it is proved.
  [[nodiscard]] const Hello& hello() const { return hello_; }
  [[nodiscard]] bool is_proved() const { return is_proved_; }
  [[nodiscard]] LinkVerdict verdict() const { return verdict_; }
  // After kFrame, until the next call of Next.
  [[nodiscard]] std::string_view body() const { return body_; }
  [[nodiscard]] raft::Whole whole() const { return inbox_.whole(); }
  [[nodiscard]] const std::string& fault() const { return fault_; }

  [[nodiscard]] const LinkProtection& protection() const { return protection_; }
  [[nodiscard]] bool is_open() const { return stage_ == Stage::kOpen; }
  [[nodiscard]] bool is_renewing() const { return is_renewing_; }
  [[nodiscard]] bool is_negotiating() const { return stage_ == Stage::kNegotiating; }
  [[nodiscard]] bool has_partial_frame() const { return !inbox_.empty(); }
  // See PeerSession::partial_record.
  [[nodiscard]] uint64_t partial_record() const { return tls_ ? tls_->partial_record() : 0; }

 private:
  enum class Stage : uint8_t {
    kDraining,
    kNegotiating,
    kTlsHandshake,
    kProving,
    kJudging,
    kOpen,
    kEnded
  };

  Event Handshake(std::string_view& input);
  void AwaitClientHello(std::string_view input);
  void SkipAnnouncement(std::string_view& input);
  void BeginTls();
  void ContinueTls(std::string_view& input);
  Event ReadHello();
  Event ReadVerdict();
  void Conclude(LinkVerdict verdict);
  Event ReadFrame(std::string_view& input);
  bool Fill(std::string_view& input, size_t wanted);
  std::string_view Arrived();
  void RestartIfDrained();
  void EncryptRecord();
  void CheckTls();
  void Fail(std::string why);

  Options options_;
  PeerSession::Role role_;
  Stage stage_ = Stage::kNegotiating;
  Hello hello_;
  std::string announcement_;  // as far as it was sent or has arrived
  size_t unproved_bytes_ = 0;
  std::optional<PeerSession> tls_;
  std::optional<BoundProofs> proofs_;
  std::string binding_;  // of the last TLS handshake
  bool is_proved_ = false;
  bool is_renewing_ = false;
  LinkVerdict verdict_ = LinkVerdict::kStranger;
  LinkProtection protection_;
  std::string fault_;
  PeerQueue held_;       // the frames for the next session
  PeerQueue plaintext_;  // TLS encrypts it when the socket has taken the bytes before it
  PeerQueue wire_;
  std::string_view body_;
  PeerInbox inbox_;
};

}  // namespace kvorum::server
