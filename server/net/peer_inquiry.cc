// SPDX-License-Identifier: Apache-2.0
#include "server/net/peer_inquiry.h"

#include <boost/asio/connect.hpp>
#include <boost/asio/read.hpp>
#include <boost/asio/write.hpp>
#include <chrono>
#include <utility>

namespace kvorum::server {

using boost::asio::ip::tcp;
using boost::system::error_code;

namespace {

constexpr Micros kLookupTimeoutUs = 30'000'000;
constexpr size_t kMostAnswerBytes = size_t{1} << 20;

}  // namespace

PeerLinks::Inquiry::Inquiry(PeerLinks& links, Question question,
                            std::function<void(const Answer&)> answered)
    : links_(links),
      question_(std::move(question)),
      answered_(std::move(answered)),
      place_(
          std::make_shared<PeerPlace>(links.lookups_, question_.to.host, question_.to.peer_port)),
      socket_(links.loop_.executor()),
      timer_(links.loop_.executor()),
      exchange_({LinkKind::kQuestion, links.cluster_id_, links.config_.node_id}, question_.argv) {}

void PeerLinks::Inquiry::Start() {
  Limit(kLookupTimeoutUs);
  place_->Find(
      [weak = weak_from_this()](const error_code& error, const PeerPlace::Endpoints& found) {
        if (const auto self = weak.lock()) self->Connect(error, found);
      });
}

void PeerLinks::Inquiry::Connect(const error_code& error, const PeerPlace::Endpoints& found) {
  if (found.empty()) return Fail(error.message(), error == boost::asio::error::host_not_found);
  Limit(question_.timeout_us);
  boost::asio::async_connect(
      socket_, found, [self = shared_from_this()](const error_code& failed, const tcp::endpoint&) {
        if (failed) return self->Fail(failed.message());
        self->OnConnected();
      });
}

void PeerLinks::Inquiry::OnConnected() {
  error_code error;
  (void)socket_.remote_endpoint(error);
  if (error) return Fail(error.message());
  const Status status = exchange_.Start(links_.credentials_, socket_.native_handle());
  status.ok() ? OnReceived() : Fail(status.message());
}

void PeerLinks::Inquiry::Receive() {
  input_.reserve(TlsSession::kRecordBytes);  // or Asio would read 512 bytes in each turn
  boost::asio::async_read(socket_, boost::asio::dynamic_buffer(input_),
                          boost::asio::transfer_at_least(1),
                          [self = shared_from_this()](const error_code& error, size_t) {
                            error ? self->Fail(error.message()) : self->OnReceived();
                          });
}

void PeerLinks::Inquiry::OnReceived() {
  received_ += input_.size();
  Result<std::string> output = exchange_.Read(std::exchange(input_, {}));
  if (!output.ok()) return Fail(output.status().message());
  if (exchange_.is_done()) return Finish({.from = question_.to, .reply = exchange_.reply()});
  if (received_ >= kMostAnswerBytes) return Fail("the reply is too long");
  output_ = std::move(output).value();
  if (output_.empty()) return Receive();
  Limit(question_.timeout_us);  // for each round trip, so that distant nodes can be asked
  // After an error, the read fails too.
  boost::asio::async_write(
      socket_, boost::asio::buffer(output_),
      [self = shared_from_this()](const error_code&, size_t) { self->Receive(); });
}

void PeerLinks::Inquiry::Limit(Micros timeout_us) {
  timer_.expires_after(std::chrono::microseconds(timeout_us));
  timer_.async_wait([self = shared_from_this()](const error_code& cancelled) {
    if (!cancelled) self->Fail("no reply");
  });
}

void PeerLinks::Inquiry::Fail(const std::string& why, bool unresolved) {
  Finish({.from = question_.to, .status = {StatusCode::kIo, why}, .unresolved = unresolved});
}

void PeerLinks::Inquiry::Finish(const Answer& answer) {
  error_code ignored;
  socket_.close(ignored);
  timer_.cancel();
  const auto answered = std::exchange(answered_, nullptr);
  if (!answered || links_.stopped_) return;
  answered(answer);
}

}  // namespace kvorum::server
