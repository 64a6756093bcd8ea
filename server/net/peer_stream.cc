// SPDX-License-Identifier: Apache-2.0
#include "server/net/peer_stream.h"

#include <unistd.h>

#include <boost/asio/buffer.hpp>
#include <utility>

#include "server/config/limits.h"
#include "server/net/clocks.h"
#include "server/net/peer_frame.h"
#include "server/node/topology/shard_map_cache.h"

namespace kvorum::server {

using boost::asio::ip::tcp;
using boost::system::error_code;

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
  inbox_ = {};
  return !error && links_.loop_.Watch(descriptor, *this, {.read = true});
}

// The inbox stays, because the owner may be reading from it.
void PeerLinks::Stream::Close() {
  error_code ignored;
  socket_.close(ignored);
  links_.loop_.Forget(*this);
  queue_.Clear();
  std::erase(links_.unwritten_, this);
  is_full_ = is_listed_ = false;
  control_reply_at_ = bulk_reply_at_ = 0;
}

void PeerLinks::Stream::SetTcpOption(int option, int value) {
  (void)::setsockopt(socket_.native_handle(), IPPROTO_TCP, option, &value, sizeof(value));
}

// After an error, the next read fails.
void PeerLinks::Stream::WriteHandshake(std::string_view bytes) {
  error_code ignored;
  socket_.write_some(boost::asio::buffer(bytes), ignored);
}

void PeerLinks::Stream::BeginFrames(NodeId peer, const LinkKey& out, const LinkKey& in) {
  queue_.Begin(out);
  inbox_.BeginFrames();
  seal_.emplace(in);
  peer_ = peer;
  peer_branch_ = told_branch_ = Branch();
}

void PeerLinks::Stream::Send(const PeerMessage& message) {
  // Other messages never queue much here: forwarded commands wait at their node (kCarriedBytes).
  if (queued() > kPeerQueueBytes && std::holds_alternative<raft::Message>(message)) {
    links_.stats_.dropped.Add();
    return;
  }
  const Branch branch = links_.node_->groups().branch();
  if (std::exchange(told_branch_, branch) != branch) queue_.Push(OnBranch{branch});
  SendWithoutBranch(message);
}

void PeerLinks::Stream::SendWithoutBranch(const PeerMessage& message) {
  queue_.Push(message);
  if (!std::exchange(is_listed_, true)) links_.unwritten_.push_back(this);
}

Result<size_t> PeerLinks::Stream::TakeMessage(std::span<char> bytes, const raft::Whole& whole) {
  PeerMessage message;
  std::string why;
  size_t size = 0;
  const FrameState state = DecodeFrame(bytes, whole, *seal_, &message, &size, &why);
  if (state == FrameState::kBroken) return Status(StatusCode::kCorrupt, why);
  if (state != FrameState::kReady) return size_t{0};
  if (const auto* on = std::get_if<OnBranch>(&message)) peer_branch_ = on->branch;
  if (const std::optional<LinkKind> kind = ReturnLinkFor(message))
    (kind == LinkKind::kControl ? control_reply_at_ : bulk_reply_at_) = read_at_.boot_us;
  if (is_muted_ || links_.node_->OnPeer(peer_, std::move(message), read_at_, peer_branch_))
    return size;
  return Status(StatusCode::kInvalid,
                "node " + std::to_string(peer_.value()) + " sent an impossible term or index");
}

void PeerLinks::Stream::Write() {
  is_listed_ = false;
  if (is_full_) return;
  while (!is_full_ && queue_.bytes() > 0) {
    const auto& front = queue_.Front();
    const size_t wanted = boost::asio::buffer_size(front);
    error_code error;
    // send is cheaper than sendmsg.
    const size_t sent =
        front.size() == 1 ? socket_.write_some(front[0], error) : socket_.write_some(front, error);
    if (error && error != boost::asio::error::would_block) {
      // The node may be the caller, so it must learn of the end from the next read.
      socket_.shutdown(tcp::socket::shutdown_both, error);
      return Rearm();
    }
    queue_.Sent(sent);
    links_.stats_.bytes_sent.Add(sent);
    is_full_ = sent < wanted;
  }
  if (is_full_) Rearm();
}

void PeerLinks::Stream::Rearm() {
  links_.loop_.Rearm(socket_.native_handle(), *this, {.read = true, .write = is_full_});
}

void PeerLinks::Stream::OnReady(Readiness readiness) {
  if (readiness.read || readiness.broken) Read(readiness.ended || readiness.broken);
  if (!readiness.write || !std::exchange(is_full_, false)) return;
  Write();
  if (!is_full_) Rearm();
}

// Reads once, so that a flood on one link does not starve the others.
void PeerLinks::Stream::Read(bool has_more) {
  const ssize_t got = inbox_.Read(socket_.native_handle(), links_.read_buffer_);
  if (got == 0 || ReadBuffer::Failed(got)) return owner_.OnEnded();
  if (got < 0) return;
  if (has_more || inbox_.WasFilled()) Rearm();
  links_.stats_.bytes_received.Add(static_cast<uint64_t>(got));
  read_at_ = ReadClocks();
  inbox_.Deliver([this](std::span<char> bytes, const raft::Whole& whole) {
    size_t used = 0;
    while (socket_.is_open() && used < bytes.size()) {
      const size_t size = owner_.TakeOne(bytes.subspan(used), whole);
      if (size == 0) break;
      used += size;
    }
    return used;
  });
}

}  // namespace kvorum::server
