// SPDX-License-Identifier: Apache-2.0
#include "server/net/peer_inquiry.h"

#include <boost/asio/connect.hpp>
#include <boost/asio/read.hpp>
#include <chrono>
#include <utility>

#include "server/config/peer_trust.h"
#include "server/net/blocking_client.h"
#include "server/net/peer_frame.h"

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
      socket_(links.context_),
      timer_(links.context_) {}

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
        self->Receive(DiallerHandshake::kChallengeBytes, &Inquiry::Greet);
      });
}

void PeerLinks::Inquiry::Greet() {
  error_code error;
  socket_.non_blocking(true, error);
  const auto secrets = SecretsFor(links_.config_, socket_.remote_endpoint(error).address());
  if (error || secrets.empty()) return Fail("there is no cluster-secret for that machine");
  const Hello hello{LinkKind::kQuestion, links_.cluster_id_, links_.config_.node_id};
  std::string why;
  const std::string greeting =
      handshake_.emplace(secrets, Encryption::kDemanded)
          .Greet(input_.substr(0, DiallerHandshake::kChallengeBytes), hello, &why);
  if (greeting.empty()) return Fail(why);
  input_.clear();
  Send(greeting);
  Receive(DiallerHandshake::kAnswerBytes, &Inquiry::SendQuestion);
}

void PeerLinks::Inquiry::SendQuestion() {
  if (handshake_->Read(input_.substr(0, DiallerHandshake::kAnswerBytes)) != LinkVerdict::kWelcome)
    return Fail("it refuses this node");
  input_.erase(0, DiallerHandshake::kAnswerBytes);
  FrameSeal seal(handshake_->keys().forth);
  Send(SealedFrame(RequestOf(question_.argv), seal));
  ReadReply();  // a starting node has not waited for the question
}

void PeerLinks::Inquiry::ReadReply() {
  FrameSeal seal(handshake_->keys().back);
  std::string_view reply;
  size_t size = 0;
  std::string why = "the reply is too long";
  const FrameState state = OpenFrame(input_, seal, &reply, &size, &why);
  if (state == FrameState::kReady)
    return Finish({.from = question_.to, .reply = std::string(reply)});
  if (state == FrameState::kBroken || input_.size() >= kMostAnswerBytes) return Fail(why);
  Receive(1, &Inquiry::ReadReply);
}

void PeerLinks::Inquiry::Limit(Micros timeout_us) {
  timer_.expires_after(std::chrono::microseconds(timeout_us));
  timer_.async_wait([self = shared_from_this()](const error_code& cancelled) {
    if (!cancelled) self->Fail("no reply");
  });
}

void PeerLinks::Inquiry::Receive(size_t bytes, Step next) {
  boost::asio::async_read(socket_, boost::asio::dynamic_buffer(input_),
                          boost::asio::transfer_at_least(bytes),
                          [self = shared_from_this(), next](const error_code& error, size_t) {
                            error ? self->Fail(error.message()) : (*self.*next)();
                          });
}

// The first bytes of a connection always fit. After an error, the next read fails.
void PeerLinks::Inquiry::Send(const std::string& bytes) {
  error_code ignored;
  socket_.write_some(boost::asio::buffer(bytes), ignored);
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
  links_.ensure_turn_();
  answered(answer);
}

}  // namespace kvorum::server
