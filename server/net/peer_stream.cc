// SPDX-License-Identifier: Apache-2.0
#include "server/net/peer_stream.h"

#include <unistd.h>

#include <boost/asio/buffer.hpp>
#include <utility>

#include "server/net/clocks.h"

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
  is_full_ = false;
}

void PeerLinks::Stream::SetTcpOption(int option, int value) {
  (void)::setsockopt(socket_.native_handle(), IPPROTO_TCP, option, &value, sizeof(value));
}

// After an error, the next read fails.
void PeerLinks::Stream::WriteHandshake(std::string_view bytes) {
  error_code ignored;
  socket_.write_some(boost::asio::buffer(bytes), ignored);
}

bool PeerLinks::Stream::WriteQueue() {
  while (!is_full_ && queue_.bytes() > 0) {
    const auto& front = queue_.Front();
    const size_t wanted = boost::asio::buffer_size(front);
    error_code error;
    // send is cheaper than sendmsg.
    const size_t sent =
        front.size() == 1 ? socket_.write_some(front[0], error) : socket_.write_some(front, error);
    if (error && error != boost::asio::error::would_block) return false;
    queue_.Sent(sent);
    links_.stats_.bytes_sent.Add(sent);
    is_full_ = sent < wanted;
  }
  if (is_full_) Rearm();
  return true;
}

void PeerLinks::Stream::Rearm() {
  links_.loop_.Rearm(socket_.native_handle(), *this, {.read = true, .write = is_full_});
}

void PeerLinks::Stream::OnReady(Readiness readiness) {
  if (readiness.read || readiness.broken) Read(readiness.ended || readiness.broken);
  if (!readiness.write || !std::exchange(is_full_, false)) return;
  if (!WriteQueue()) return owner_.OnEnded();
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
