// SPDX-License-Identifier: Apache-2.0
#include "server/net/peer_channel.h"

#include <algorithm>
#include <array>
#include <utility>

#include "base/check.h"
#include "server/net/peer_frame.h"

namespace kvorum::server {
namespace {

constexpr char kTlsHandshakeRecord = 0x16;
constexpr size_t kAnnouncementBytes = 38;
// In the place of a frame's length, it ends the sender's TLS session.
constexpr std::string_view kRenewalMark = "\xff\xff\xff\xff";
// Ciphertext for one system call. It stays in the CPU's cache.
constexpr size_t kEncryptStepBytes = size_t{256} << 10;

static_assert(kMaxGreetingBytes <= PeerInbox::kBufferBytes);

// A listener of release 0.8.0 may send a challenge of protocol version 4 instead of the
// announcement. Its last bit then offers TLS.
bool OffersTls(std::string_view announcement) {
  return announcement.starts_with(PeerHead(kPeerVersion)) || (announcement.back() & 0x80) != 0;
}

}  // namespace

PeerChannel::PeerChannel(Options options)
    : options_(std::move(options)), role_(PeerSession::Role::kListener) {}

PeerChannel::PeerChannel(Options options, Hello hello)
    : options_(std::move(options)), role_(PeerSession::Role::kDialler), hello_(std::move(hello)) {}

PeerChannel::Event PeerChannel::Next(std::string_view& input) {
  KV_CHECK(stage_ != Stage::kJudging);
  const Event event = is_open() ? ReadFrame(input) : Handshake(input);
  return event == Event::kNone && stage_ == Stage::kEnded ? Event::kFailed : event;
}

void PeerChannel::Fail(std::string why) {
  stage_ = Stage::kEnded;
  fault_ = std::move(why);
}

void PeerChannel::CheckTls() {
  const std::string& fault = tls_->fault();
  if (fault.empty()) return;
  plaintext_ = {};
  // Every node presents a certificate, so a connection without one is a stranger's.
  const bool is_about_certificate =
      !fault.ends_with("did not return a certificate") &&
      (fault.find("certificate") != std::string::npos || fault.ends_with("unknown ca"));
  Fail("TLS: " + fault +
       (is_about_certificate
            ? " (to link without valid certificates, run CONFIG SET peer-tls require on all nodes)"
            : ""));
}

// ---- the start of TLS ---------------------------------------------------------------------------

PeerChannel::Event PeerChannel::Handshake(std::string_view& input) {
  const bool dials = role_ == PeerSession::Role::kDialler;
  std::string_view allowed = input.substr(0, kUnprovedPeerBytes - unproved_bytes_);
  const size_t offered = allowed.size();
  if (is_negotiating()) dials ? SkipAnnouncement(allowed) : AwaitClientHello(allowed);
  if (stage_ == Stage::kTlsHandshake) ContinueTls(allowed);
  Event event = Event::kNone;
  while (stage_ == Stage::kProving && Fill(allowed, 0)) event = dials ? ReadVerdict() : ReadHello();
  unproved_bytes_ += offered - allowed.size();
  input.remove_prefix(offered - allowed.size());
  if (stage_ <= Stage::kProving && !input.empty()) Fail("too many bytes before the proof");
  return event;
}

void PeerChannel::AnnounceTls() {
  if (!is_negotiating() || !announcement_.empty()) return;
  announcement_ = PeerHead(kPeerVersion);
  announcement_.resize(kAnnouncementBytes);
  wire_.tail() += announcement_;
}

void PeerChannel::AwaitClientHello(std::string_view input) {
  if (input.empty()) return;
  if (input[0] != kTlsHandshakeRecord) {
    AnnounceTls();
    return Fail("it does not speak TLS");
  }
  BeginTls();
  stage_ = Stage::kTlsHandshake;
}

void PeerChannel::SkipAnnouncement(std::string_view& input) {
  BeginTls();
  if (input.empty()) return;
  if (!announcement_.empty() || input[0] == 'K') {
    const std::string_view part = input.substr(0, kAnnouncementBytes - announcement_.size());
    announcement_ += part;
    input.remove_prefix(part.size());
    if (announcement_.size() < kAnnouncementBytes) return;
    const uint16_t version = announcement_.starts_with(PeerHead(4)) ? 4 : kPeerVersion;
    if (std::string why = FaultOfPeerHead(announcement_, version); !why.empty()) return Fail(why);
    if (!OffersTls(announcement_))
      return Fail("its release has no TLS between nodes: upgrade it to 0.8.0 first, or stop it");
  }
  stage_ = Stage::kTlsHandshake;
}

void PeerChannel::BeginTls() {
  if (tls_) return;
  tls_.emplace(*options_.contexts, role_, options_.mode == PeerTls::kVerify,
               options_.records_per_key);
  // An expiry ends no link, so a renewal for a new secret must not fail on it.
  if (options_.contexts->cas.contains(protection_.ca)) tls_->IgnoreDates();
  std::string_view nothing;
  ContinueTls(nothing);
}

void PeerChannel::ContinueTls(std::string_view& input) {
  if (!tls_->Handshake(input, wire_.tail())) return CheckTls();
  stage_ = Stage::kProving;
  protection_ = {.ca = tls_->PeerCa()};
  // With the previous binding, nobody can splice another member's link into a renewal.
  const std::string previous = std::exchange(binding_, tls_->Binding());
  proofs_.emplace(previous + binding_);
  if (role_ == PeerSession::Role::kDialler)
    plaintext_.tail() += proofs_->Greet(hello_, options_.secrets);
}

// ---- the proofs ---------------------------------------------------------------------------------

PeerChannel::Event PeerChannel::ReadHello() {
  PeerGreeting greeting;
  std::string why;
  const FrameState state = ReadGreeting(Arrived(), &greeting, &why);
  if (state == FrameState::kBroken) Fail(why);
  if (state != FrameState::kReady) return Event::kNone;
  hello_ = greeting.hello;
  is_proved_ = proofs_->Check(greeting, options_.secrets, &protection_.secret);
  inbox_.Consume(greeting.size());
  stage_ = Stage::kJudging;
  return Event::kHello;
}

void PeerChannel::Answer(LinkVerdict verdict) {
  KV_CHECK(stage_ == Stage::kJudging);
  plaintext_.tail() +=
      is_proved_ ? proofs_->Answer(verdict, protection_.secret) : AnswerToStranger();
  Conclude(is_proved_ ? verdict : LinkVerdict::kStranger);
}

PeerChannel::Event PeerChannel::ReadVerdict() {
  const std::string_view answer = Arrived().substr(0, kPeerAnswerBytes);
  if (answer.size() < kPeerAnswerBytes) return Event::kNone;
  inbox_.Consume(answer.size());
  Conclude(proofs_->ReadAnswer(answer, options_.secrets, &protection_.secret));
  return Event::kVerdict;
}

void PeerChannel::Conclude(LinkVerdict verdict) {
  verdict_ = verdict;
  stage_ = Stage::kOpen;
  if (verdict != LinkVerdict::kWelcome) return Fail("the link was refused");
  if (!std::exchange(is_renewing_, false)) return;
  while (plaintext_.bytes() > 0) EncryptRecord();  // the listener's answer
  std::swap(plaintext_, held_);
}

// ---- renewal ------------------------------------------------------------------------------------

bool PeerChannel::RequestRenewal() {
  if (hello_.kind == LinkKind::kKnock || hello_.kind == LinkKind::kQuestion) return false;
  if (is_open() && !std::exchange(is_renewing_, true)) plaintext_.tail() += kRenewalMark;
  return true;
}

void PeerChannel::Renew(Options options) {
  KV_CHECK(is_open() && is_renewing_);
  if (options.secrets.empty()) return Fail("there is no cluster-secret for this peer");
  options_ = std::move(options);
  unproved_bytes_ = 0;
  stage_ = Stage::kDraining;
  RestartIfDrained();
}

// The frames before this end's mark need the old session, and may be hundreds of megabytes. The
// other end sends nothing until it has the mark.
void PeerChannel::RestartIfDrained() {
  if (stage_ != Stage::kDraining || plaintext_.bytes() > 0) return;
  tls_.reset();
  stage_ = Stage::kTlsHandshake;
  BeginTls();
}

// ---- frames -------------------------------------------------------------------------------------

std::string_view PeerChannel::Arrived() {
  const std::span<char> bytes = inbox_.bytes();
  return {bytes.data(), bytes.size()};
}

// Moves bytes from `input` to the inbox. False: there were none.
bool PeerChannel::Fill(std::string_view& input, size_t wanted) {
  const std::span<char> room = inbox_.Room(wanted);
  const size_t got = tls_->Decrypt(input, room, wire_.tail());
  CheckTls();
  inbox_.Filled(got);
  return got > 0;
}

PeerChannel::Event PeerChannel::ReadFrame(std::string_view& input) {
  size_t size = 0;
  std::string why;
  FrameState state = FrameState::kNeedMore;
  do {
    if (Arrived() == kRenewalMark && RequestRenewal()) {
      inbox_.Consume(kRenewalMark.size());
      return Event::kRenewal;
    }
    state = ReadPlainFrame(Arrived(), &body_, &size, &why);
  } while (state == FrameState::kNeedMore && Fill(input, size));
  if (state == FrameState::kBroken) Fail(why);
  if (state != FrameState::kReady) return Event::kNone;
  inbox_.Consume(size);
  return Event::kFrame;
}

void PeerChannel::Send(const PeerMessage& message) {
  if (stage_ == Stage::kEnded) return;
  KV_CHECK(verdict_ == LinkVerdict::kWelcome);
  (is_renewing_ ? held_ : plaintext_).Push(message);
}

void PeerChannel::SendBody(std::string_view body) {
  if (stage_ == Stage::kEnded) return;
  KV_CHECK(verdict_ == LinkVerdict::kWelcome);
  (is_renewing_ ? held_ : plaintext_).tail() += PlainFrame(body);
}

std::string_view PeerChannel::Output() {
  // The dialler's proof leaves together with the end of its TLS handshake.
  if (wire_.bytes() == 0 || !is_open()) {
    while (plaintext_.bytes() > 0 && wire_.bytes() < kEncryptStepBytes) EncryptRecord();
    RestartIfDrained();
  }
  return wire_.Front();
}

std::string PeerChannel::TakeOutput() {
  std::string all;
  for (std::string_view bytes; !(bytes = Output()).empty(); Sent(bytes.size())) all += bytes;
  return all;
}

// Each record has a fixed cost, so a short piece shares its record with the next ones.
void PeerChannel::EncryptRecord() {
  std::array<char, TlsSession::kRecordBytes> record;
  const std::string_view front = plaintext_.Front().substr(0, record.size());
  if (front.size() < std::min(record.size(), plaintext_.bytes())) {
    tls_->Encrypt(plaintext_.Gather(record), wire_.tail());
  } else {
    tls_->Encrypt(front, wire_.tail());
    plaintext_.Pop(front.size());
  }
  CheckTls();
}

}  // namespace kvorum::server
