// SPDX-License-Identifier: Apache-2.0
#include "server/net/connection.h"

#include <unistd.h>

#include <linux/sockios.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <sys/ioctl.h>
#include <sys/socket.h>
#include <algorithm>
#include <array>
#include <cerrno>
#include <utility>

#include "server/config/limits.h"
#include "server/node/push/notifications.h"
#include "server/node/session/sessions.h"
#include "server/node/session/statistics.h"

namespace kvorum::server {
namespace {

ssize_t SendPieces(int socket, const std::array<std::string_view, 3>& pieces) {
  std::array<iovec, 3> parts{};
  std::ranges::transform(pieces, parts.begin(), [](std::string_view bytes) {
    return iovec{const_cast<char*>(bytes.data()), bytes.size()};
  });
  const msghdr message{.msg_iov = parts.data(), .msg_iovlen = parts.size()};
  return ::sendmsg(socket, &message, MSG_DONTWAIT | MSG_NOSIGNAL);
}

// Subscribers and replicas expect output without a request.
bool GetsPushes(const Session& session) {
  return session.SubscriptionCount() != 0 || session.replica.follows_by != nullptr;
}

bool IsBetweenRequests(const Session& session) {
  return !session.Owed() && !session.HasWork() && !session.Waits() && !session.parser.InRequest() &&
         session.transaction == nullptr && session.watched.empty() &&
         session.across.watched.empty() && !GetsPushes(session);
}

}  // namespace

Connection::Connection(Arrival arrival, EventLoop& loop, SocketBudget& budget, Node& node,
                       Session* session, Events events)
    : socket_(arrival.socket),
      tls_(std::move(arrival.tls)),
      buffers_(std::in_place, budget, socket_),
      loop_(loop),
      node_(node),
      session_(session),
      events_(std::move(events)) {
  session_->input = std::move(arrival.input);
  session_->answered_early = arrival.answered;
}

Connection::~Connection() {
  if (!closed_) ::close(socket_);
}

Readiness Connection::Wanted() const {
  return {.read = session_->WantsInput(kStalledInputBytes), .write = writing_};
}

void Connection::Start() {
  told_ = Wanted();
  if (!loop_.Watch(socket_, *this, told_)) return Close();
  // No event announces a request that came with the handshake.
  received_ = static_cast<ssize_t>(session_->input.size());
  if (received_ > 0) Received();
}

void Connection::TellPoll() {
  if (closed_) return;
  const Readiness wanted = Wanted();
  if (drained_ && wanted == told_) return;
  drained_ = true;
  told_ = wanted;
  loop_.Rearm(socket_, *this, told_);
}

void Connection::Receive(ReadBuffer& buffer, bool ended, bool urgent) {
  if (session_->account.request.waits()) {
    received_ = -EAGAIN;
    drained_ = false;
    return;
  }
  const bool is_sparing =
      session_->parser.AnnouncedBytes() <= kSmallBufferBytes && node_.sessions().memory().IsShort();
  const size_t most =
      std::min(session_->parser.WantedBytes(), is_sparing ? kSmallBufferBytes : ReadBuffer::kBytes);
  if (buffers_) buffers_->WillReceive();
  received_ = tls_ != nullptr ? tls_->Receive(most, session_->input)
                              : buffer.Append(socket_, most, session_->input);
  const ssize_t read = tls_ != nullptr ? tls_->last_read() : received_;
  if (read > 0 && buffers_) buffers_->Received(static_cast<size_t>(read));
  // The set reports the end of the stream only once, so it must be read, too.
  // A read stops in front of an urgent byte.
  const bool stopped = urgent && read > 0;
  drained_ = !ended && !stopped && read < static_cast<ssize_t>(most) && read != -EINTR;
}

void Connection::Received() {
  if (closed_) return;
  if (ReadBuffer::Failed(received_)) Broken();
  if (received_ == 0 || ReadBuffer::Failed(received_)) {
    node_.InputEnded(session_);
    TellPoll();
    return;
  }
  if (ending_) return DiscardInput();
  const size_t got = received_ > 0 ? static_cast<size_t>(received_) : 0;
  session_->bytes_in += got;
  session_->input_waits |= got > 0;
  if (got > 0) session_->input_at = node_.now().boot_us;
  if (got > 0 && slow_since_ != 0) slow_since_ = node_.now().boot_us;
  node_.stats().count().bytes_in.Add(got);
  const size_t waiting = session_->input.size() - session_->parsed;
  const size_t most =
      session_->authenticated ? node_.config().client_query_buffer_limit : kStrangerInputBytes;
  if (waiting > most) {
    node_.stats().count().input_disconnections.Add();
    node_.host().LogRarely(Host::Nuisance::kTooMuchInput,
                           "Closing client that reached max query buffer length");
    Close();
    return;
  }
  node_.Touch(session_);
  if (tls_ != nullptr && tls_->ended()) node_.InputEnded(session_);
  TellPoll();
}

// The socket stays open, because a reset could make a load balancer drop the last replies.
void Connection::DiscardInput() {
  session_->input.resize(session_->parsed);
  if (tls_ != nullptr && tls_->ended()) node_.InputEnded(session_);
  TellPoll();
}

void Connection::HungUp() {
  if (closed_) return;
  node_.HungUp(session_);
}

void Connection::Broken() {
  if (closed_ || std::exchange(broken_, true)) return;
  node_.Broken(session_);
  writing_ = false;
  node_.sessions().MarkOutput(*session_);
}

void Connection::WillSend(size_t bytes) {
  if (!buffers_) return;
  const bool is_pushed = GetsPushes(*session_) || session_->tracking != nullptr ||
                         node_.notifications().monitors().Has(*session_);
  buffers_->WillSend(bytes, is_pushed);
}

void Connection::Transmit() {
  sent_ = 0;
  const std::string& output = session_->output;
  if (session_->killed() || broken_ || writing_ || written_ == output.size()) return;
  WillSend(output.size() - written_);
  sent_ = SendSome(socket_, tls_.get(), std::string_view(output).substr(written_));
}

void Connection::EndWithReplies() {
  if (ending_ || session_->output.empty() || !IsBetweenRequests(*session_)) return;
  ending_ = true;
  const int on = 1;
  (void)::setsockopt(socket_, IPPROTO_TCP, TCP_CORK, &on, sizeof(on));
}

// The kernel's queue counts, because a request that arrives after the process's exit discards it.
bool Connection::HasUnsentReplies() const {
  int queued = 0;
  return !session_->output.empty() ||
         (ending_ && !broken_ && ::ioctl(socket_, SIOCOUTQNSD, &queued) == 0 && queued > 0);
}

void Connection::EndStream() {
  if (tls_ != nullptr) tls_->SayGoodbye();
  (void)::shutdown(socket_, SHUT_WR);
}

// After an error, Transmit meets it again.
size_t Connection::SendAhead(std::string_view value) {
  if (session_->killed() || broken_ || writing_) return 0;
  const std::string_view before = std::string_view(session_->output).substr(written_);
  const std::array pieces{before, value, resp::kLineEnd};
  WillSend(before.size() + value.size());
  const size_t sent =
      std::max<ssize_t>(tls_ != nullptr ? tls_->Send(pieces) : SendPieces(socket_, pieces), 0);
  CountSent(sent);
  const size_t of_output = std::min(sent, before.size());
  written_ += of_output;
  return sent - of_output;
}

void Connection::CountSent(size_t bytes) {
  session_->bytes_out += bytes;
  if (bytes > 0) session_->last_active = node_.now().boot_us;
  node_.stats().count().bytes_out.Add(bytes);
}

void Connection::Writable() {
  if (closed_) return;
  writing_ = false;
  session_->replied_at = node_.now().boot_us;  // the client itself has caused this wait
  Transmit();
  Transmitted();
}

void Connection::Transmitted() {
  if (closed_) return;
  const std::shared_ptr<Connection> self =
      shared_from_this();  // Close may drop all other references
  if (ReadBuffer::Failed(sent_)) Broken();
  // The stream for a replica has no end.
  if (session_->killed() || (broken_ && session_->replica.follows_by != nullptr)) {
    Close();
    return;
  }
  const size_t sent = sent_ > 0 ? static_cast<size_t>(sent_) : 0;
  written_ += sent;
  CountSent(sent);
  std::string& output = session_->output;
  writing_ = !broken_ && written_ < output.size();
  if (!writing_ || sent > 0 || session_->unread_since == 0) {
    session_->unread_since = writing_ ? node_.now().boot_us : 0;
  }
  if (writing_) {
    // A channel may stop before the socket is full. Then the set must report the socket again.
    if (tls_ != nullptr && sent > 0) drained_ = false;
    TransmittedPart();
  } else {
    if (ending_ && !output.empty()) EndStream();
    output.clear();
    written_ = 0;
    slow_since_ = 0;
    node_.sessions().memory().KeepOrFree(output, session_->kept_output_bytes);
    if (session_->closing() && !session_->Owed() && session_->backlog.empty()) {
      Close();
      return;
    }
    node_.Touch(session_);
  }
  TellPoll();
}

void Connection::TransmittedPart() {
  std::string& output = session_->output;
  if (written_ > output.size() / 2) {
    output.erase(0, written_);
    written_ = 0;
  }
  // The limits for authenticated clients are in Sessions and output-soft-seconds.
  if (!session_->authenticated && output.size() - written_ > kStrangerOutputBytes) {
    node_.sessions().NoteUnread(*session_);
    Close();
    return;
  }
  // Written bytes count until they are dropped: they take memory, and they keep the session from
  // being served.
  const bool slow = output.size() >= node_.sessions().OutputLimit();
  if (!slow) {
    slow_since_ = 0;
    node_.Touch(session_);
  }
  if (slow && (slow_since_ == 0 || sent_ > 0)) slow_since_ = node_.now().boot_us;
}

// Computed when asked. An unfinished request causes no event that could update a stored value.
Micros Connection::PartialSince(Micros now) {
  const bool partial =
      session_->parser.InRequest() && session_->stall == Stall::kNone && !session_->account.Waits();
  if (!partial) {
    partial_since_ = 0;
  } else if (partial_since_ == 0 || partial_behind_ != session_->last_sequence ||
             session_->bytes_in - partial_bytes_ >= kPartialStepBytes) {
    partial_since_ = now;
    partial_behind_ = session_->last_sequence;
    partial_bytes_ = session_->bytes_in;
  }
  return partial_since_;
}

void Connection::Close() {
  if (closed_) return;
  const std::shared_ptr<Connection> self = shared_from_this();
  closed_ = true;
  if (tls_ != nullptr && !broken_ && !ending_) tls_->SayGoodbye();
  buffers_.reset();
  ::close(socket_);  // the socket also leaves the set
  loop_.Forget(*this);
  session_->owner = nullptr;
  node_.Closed(session_);
  session_ = nullptr;
  events_.closed(self);
}

}  // namespace kvorum::server
