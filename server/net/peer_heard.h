// SPDX-License-Identifier: Apache-2.0
//
// A link that another node has dialled. Nothing on it is believed before the dialler has proved
// that it belongs here. Until then the link costs little: a TLS handshake, a few seconds, and a
// place that the next stranger may take.
#pragma once

#include <boost/asio/ip/tcp.hpp>
#include <boost/asio/steady_timer.hpp>
#include <memory>
#include <string>
#include <string_view>
#include <utility>

#include "server/net/peer_links.h"
#include "server/net/peer_stream.h"
#include "server/node/admission.h"

namespace kvorum::server {

class PeerLinks::Heard final : public std::enable_shared_from_this<Heard>, private Stream::Owner {
 public:
  explicit Heard(PeerLinks& links);

  void Start(boost::asio::ip::tcp::socket socket);
  void Close();
  // Closes a link on which a frame has begun and nothing has come for a long time.
  void CloseIfStuck(Micros now);

  // On a link for a question: sends the reply when the node has it. Call it after each turn.
  void ReplyIfReady();
  // Replies may be sent on an encrypted link of a member: see ReturnLinkFor.
  [[nodiscard]] Stream& stream() { return stream_; }
  // True once after each CloseIfStuck. That reply also takes this node's own link, so that the
  // dialler notices if this connection no longer delivers.
  [[nodiscard]] bool TakeCopyTurn() { return std::exchange(is_copy_due_, false); }

  // The dialler has proved to be a member, and said which one.
  [[nodiscard]] bool greeted() const { return greeted_; }
  [[nodiscard]] const LinkProtection& protection() const { return protection_; }  // if greeted
  [[nodiscard]] bool closed() const { return closed_; }
  [[nodiscard]] NodeId from() const { return hello_.from; }
  [[nodiscard]] Micros read_at() const { return stream_.read_at().boot_us; }
  [[nodiscard]] const Hello& hello() const { return hello_; }
  [[nodiscard]] const std::string& source_ip() const { return source_ip_; }

 private:
  void OnEvent(PeerChannel::Event event) override;
  void OnEnded() override { Close(); }
  void LimitHandshake();
  void TakeQuestion(std::string_view request);
  void TakeHello();
  Admission Judge();
  void Reject(std::string_view why);

  PeerLinks& links_;
  Stream stream_;
  boost::asio::steady_timer timer_;
  LinkProtection protection_;
  Session* question_ = nullptr;  // executes the request on a link for a question
  Hello hello_;
  std::string source_ip_;
  bool greeted_ = false;
  bool has_replied_ = false;  // to the question
  bool closed_ = false;
  bool is_copy_due_ = false;
};

}  // namespace kvorum::server
