// SPDX-License-Identifier: Apache-2.0
#include "server/net/peer_stream.h"

#include <unistd.h>

#include <boost/asio/buffer.hpp>
#include <utility>

#include "server/config/limits.h"
#include "server/net/clocks.h"
#include "server/net/peer_codec.h"
#include "server/net/peer_frame.h"
#include "server/node/topology/shard_map_cache.h"

namespace kvorum::server {

using boost::asio::ip::tcp;
using boost::system::error_code;

namespace {

// A sender that has begun a frame must go on within this time.
constexpr Micros kFramePatienceUs = 10'000'000;
// TLS has no checksum for the length of a record. If the length is corrupt, heartbeats would fill
// the record only slowly. So on a link for small messages, it must be complete within this time.
constexpr Micros kRecordPatienceUs = 2'000'000;
// Until a renewal ends, the link rests on a secret or CA that was removed. It gets this time beyond
// long-command-limit, because it waits for the peer's command, and for the frames before it.
constexpr Micros kRenewalPatienceUs = 5'000'000;
// The size of a read. In a large frame, further reads follow at once.
constexpr size_t kPeerReadBytes = size_t{128} << 10;
constexpr int kMostReadsOfFrame = 32;

}  // namespace

PeerLinks::Stream::Stream(PeerLinks& links, Owner& owner)
    : links_(links), owner_(owner), socket_(links.loop_.watched_sockets()) {}

bool PeerLinks::Stream::Open(tcp::socket connected) {
  error_code error;
  remote_ = connected.remote_endpoint(error);
  if (error) return false;
  const int descriptor = connected.release();
  socket_.assign(remote_.protocol(), descriptor, error);
  if (error) {
    ::close(descriptor);
    return false;
  }
  socket_.set_option(tcp::no_delay(true), error);
  socket_.non_blocking(true, error);
  return !error && links_.loop_.Watch(descriptor, *this, {.read = true});
}

void PeerLinks::Stream::Close() {
  error_code ignored;
  if (socket_.is_open()) links_.loop_.Unwatch(socket_.native_handle());  // see BusyBeat::LinkUp
  socket_.close(ignored);
  links_.loop_.Forget(*this);
  channel_ = nullptr;
  if (std::exchange(awaits_step_, false)) std::erase(links_.handshakes_, this);
  partial_record_ = 0;
  renewing_since_ = 0;
  std::erase(links_.unwritten_, this);
  is_full_ = is_listed_ = false;
  control_reply_at_ = bulk_reply_at_ = 0;
}

void PeerLinks::Stream::SetTcpOption(int option, int value) {
  (void)::setsockopt(socket_.native_handle(), IPPROTO_TCP, option, &value, sizeof(value));
}

void PeerLinks::Stream::BeginHandshake(std::unique_ptr<PeerChannel> channel, bool is_urgent) {
  channel_ = std::move(channel);
  is_urgent_ = is_urgent;
  Write();
  AwaitStep();
}

void PeerLinks::Stream::AwaitStep() {
  if (std::exchange(awaits_step_, true)) return;
  is_urgent_ ? links_.handshakes_.push_front(this) : links_.handshakes_.push_back(this);
}

void PeerLinks::Stream::StepHandshake() {
  awaits_step_ = false;
  Read(/*has_more=*/true);  // the end of the stream may have been reported meanwhile
  Write();
}

void PeerLinks::Stream::BeginMessages(NodeId peer) {
  peer_ = peer;
  peer_branch_ = told_branch_ = Branch();
}

bool PeerLinks::Stream::Renew() {
  if (channel_ == nullptr || !channel_->RequestRenewal()) return false;
  Write();
  return true;
}

void PeerLinks::Stream::Send(const PeerMessage& message) {
  // Other messages never queue much here: forwarded commands wait at their node (kCarriedBytes).
  if (queued() > kPeerQueueBytes && std::holds_alternative<raft::Message>(message)) {
    links_.stats_.dropped.Add();
    return;
  }
  const Branch branch = links_.node_->groups().branch();
  if (std::exchange(told_branch_, branch) != branch) channel_->Send(OnBranch{branch});
  SendWithoutBranch(message);
}

void PeerLinks::Stream::SendWithoutBranch(const PeerMessage& message) {
  channel_->Send(message);
  if (!std::exchange(is_listed_, true)) links_.unwritten_.push_back(this);
}

Status PeerLinks::Stream::TakeMessage() {
  PeerMessage message;
  if (const std::string_view body = channel_->body();
      !DecodeMessage(body, channel_->whole(), &message)) {
    return {StatusCode::kCorrupt,
            "a malformed message of kind " + std::to_string(static_cast<uint8_t>(body.front()))};
  }
  if (const auto* on = std::get_if<OnBranch>(&message)) peer_branch_ = on->branch;
  if (const std::optional<LinkKind> kind = ReturnLinkFor(message))
    (kind == LinkKind::kControl ? control_reply_at_ : bulk_reply_at_) = read_at_.boot_us;
  if (is_muted_ || links_.node_->OnPeer(peer_, std::move(message), read_at_, peer_branch_))
    return Status::Ok();
  return {StatusCode::kInvalid,
          "node " + std::to_string(peer_.value()) + " sent an impossible term or index"};
}

void PeerLinks::Stream::Write() {
  is_listed_ = false;
  if (is_full_) return;
  while (!is_full_ && queued() > 0) {
    const std::string_view bytes = channel_->Output();
    if (bytes.empty() && channel_->fault().empty()) break;  // the rest waits for a renewal
    error_code error;
    const size_t sent = socket_.write_some(boost::asio::buffer(bytes), error);
    if (!channel_->fault().empty() || (error && error != boost::asio::error::would_block)) {
      // The node may be the caller, so it must learn of the end from the next read.
      socket_.shutdown(tcp::socket::shutdown_both, error);
      return Rearm();
    }
    channel_->Sent(sent);
    links_.stats_.bytes_sent.Add(sent);
    is_full_ = sent < bytes.size();
  }
  if (is_full_) Rearm();
}

bool PeerLinks::Stream::IsStuck(LinkKind kind, Micros now) {
  if (channel_ == nullptr) return false;
  if (is_renewing()) {
    if (renewing_since_ == 0) renewing_since_ = now;
    const Micros long_command_us = Micros{links_.config_.long_command_limit_ms} * 1000;
    if (now - renewing_since_ > kRenewalPatienceUs + long_command_us) return true;
  } else {
    renewing_since_ = 0;
  }
  const uint64_t record = channel_->partial_record();
  if (std::exchange(partial_record_, record) != record || record == 0) partial_since_ = now;
  const bool is_overdue =
      now - partial_since_ > (kind == LinkKind::kBulk ? kFramePatienceUs : kRecordPatienceUs) ||
      (channel_->has_partial_frame() && now - read_at_.boot_us > kFramePatienceUs);
  // After a long command of this node, the rest may be unread.
  error_code ignored;
  return is_overdue && socket_.available(ignored) == 0;
}

void PeerLinks::Stream::Rearm() {
  links_.loop_.Rearm(socket_.native_handle(), *this, {.read = true, .write = is_full_});
}

void PeerLinks::Stream::OnReady(Readiness readiness) {
  if (readiness.read || readiness.broken) {
    const bool is_in_handshake = channel_ != nullptr && !channel_->is_open();
    is_in_handshake ? AwaitStep() : Read(readiness.ended || readiness.broken);
  }
  if (!readiness.write || !std::exchange(is_full_, false)) return;
  Write();
  if (!is_full_) Rearm();
}

// The reads are limited, so that a flood on one link does not starve the others.
void PeerLinks::Stream::Read(bool has_more) {
  bool is_filled = true;
  bool has_event = false;
  for (int reads = 0; is_filled && !has_event && reads < kMostReadsOfFrame; ++reads) {
    std::span<char> bytes;
    const ssize_t got = links_.read_buffer_.Read(socket_.native_handle(), kPeerReadBytes, bytes);
    if (got == 0 || ReadBuffer::Failed(got) || (got > 0 && channel_ == nullptr))
      return owner_.OnEnded();
    is_filled = bytes.size() == kPeerReadBytes;
    links_.stats_.bytes_received.Add(bytes.size());
    if (got > 0) read_at_ = ReadClocks();
    for (std::string_view input(bytes.data(), bytes.size()); channel_ != nullptr;) {
      const PeerChannel::Event event = channel_->Next(input);
      if (event == PeerChannel::Event::kNone) break;
      if (event == PeerChannel::Event::kFailed) Write();  // the alert tells the other end why
      has_event = true;
      if (event == PeerChannel::Event::kRenewal) {
        channel_->Renew(links_.credentials_.For(socket_.native_handle()));
        AwaitStep();
      } else {
        owner_.OnEvent(event);
      }
    }
  }
  if (socket_.is_open() && (has_more || is_filled)) Rearm();
}

}  // namespace kvorum::server
