// SPDX-License-Identifier: Apache-2.0
#include "server/net/peer_frame.h"

#include <span>
#include <utility>

#include "base/coding.h"
#include "raft/codec.h"
#include "server/config/limits.h"
#include "server/net/peer_codec.h"

namespace kvorum::server {
namespace {

constexpr size_t kLengthBytes = 4;

// About the size of a message that may be large. Without a reservation, the few bytes behind a
// large payload would double the buffer, and need three times its memory.
struct ExpectedBytes {
  static constexpr size_t kAroundPayload = 128;

  template <class List, class SizeOf>
  static size_t Sum(const List& list, SizeOf size_of) {
    size_t bytes = kAroundPayload;
    for (const auto& one : list) bytes += size_of(one) + kAroundPayload;
    return bytes;
  }
  size_t operator()(const Forward& forward) const {
    return Sum(forward.commands, [](const ForwardedCommand& command) {
      size_t bytes = command.login.size();
      for (const std::string& argument : command.argv) bytes += argument.size() + sizeof(uint32_t);
      return bytes;
    });
  }
  size_t operator()(const Relayed& relayed) const { return (*this)(relayed.forward); }
  size_t operator()(const ForwardReply& all) const {
    return Sum(all.replies, [](const ForwardedReply& reply) { return reply.bytes.size(); });
  }
  size_t operator()(const RelayReplies& all) const {
    return Sum(all.replies, [](const RelayedReply& reply) { return reply.bytes.size(); });
  }
  size_t operator()(const auto& /*small*/) const { return 0; }
};

}  // namespace

size_t EncodePlainFrame(const PeerMessage& message, std::string& out,
                        std::vector<raft::LeftOut>& left_out) {
  out.reserve(out.size() + std::visit(ExpectedBytes{}, message));
  const size_t at = out.size();
  const size_t before = left_out.size();
  out.append(kLengthBytes, '\0');
  EncodeMessage(message, out, &left_out);
  size_t size = out.size() - at;
  for (const raft::LeftOut& part : std::span(left_out).subspan(before)) size += part.payload.size();
  PatchU32(out, at, static_cast<uint32_t>(size - kLengthBytes));
  return size;
}

std::string PlainFrame(std::string_view body) {
  std::string frame;
  PutU32(frame, static_cast<uint32_t>(body.size()));
  return frame.append(body);
}

FrameState ReadPlainFrame(std::string_view stream, std::string_view* body, size_t* size,
                          std::string* why) {
  if (stream.size() < kLengthBytes) return FrameState::kNeedMore;
  const size_t length = Reader(stream).U32();
  if (length == 0 || length > kMaxFrameBytes) {
    *why = "a frame of " + std::to_string(length) + " bytes";
    return FrameState::kBroken;
  }
  *size = kLengthBytes + length;
  *body = stream.substr(kLengthBytes, length);
  return stream.size() < *size ? FrameState::kNeedMore : FrameState::kReady;
}

LinkKind LinkFor(const PeerMessage& message) {
  const auto* reply = std::get_if<ForwardReply>(&message);
  if (reply != nullptr && reply->overtakes) return LinkKind::kControl;
  if (std::holds_alternative<SubscriberQuery>(message) ||
      std::holds_alternative<MessageReceipt>(message))
    return LinkKind::kControl;
  const auto* probe = std::get_if<LinkProbe>(&message);
  if (probe != nullptr && probe->IsReport()) return LinkKind::kControl;
  const auto* raft = std::get_if<raft::Message>(&message);
  if (raft == nullptr) return LinkKind::kBulk;
  const bool bulk = std::holds_alternative<raft::Append>(*raft) ||
                    std::holds_alternative<raft::InstallSnapshot>(*raft);
  return bulk ? LinkKind::kBulk : LinkKind::kControl;
}

std::optional<LinkKind> ReturnLinkFor(const PeerMessage& message) {
  const auto* raft = std::get_if<raft::Message>(&message);
  if (std::get_if<raft::AppendReply>(raft) != nullptr) return LinkKind::kBulk;
  if (std::get_if<raft::ReadIndexReply>(raft) != nullptr) return LinkKind::kControl;
  return std::nullopt;
}

}  // namespace kvorum::server
