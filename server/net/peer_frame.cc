// SPDX-License-Identifier: Apache-2.0
#include "server/net/peer_frame.h"

#include <span>
#include <utility>

#include "base/check.h"
#include "base/coding.h"
#include "base/crc32c.h"
#include "raft/codec.h"
#include "server/config/limits.h"
#include "server/net/peer_codec.h"
#include "server/net/peer_seal.h"

namespace kvorum::server {
namespace {

constexpr size_t kLengthBytes = 4;
constexpr size_t kHeaderBytes = 8;  // length and its CRC

// Fills in the header of the bytes behind `at` and adds the tag.
void Seal(std::string& out, size_t at, FrameSeal& seal) {
  PatchU32(out, at, static_cast<uint32_t>(out.size() - at - kHeaderBytes));
  PatchU32(out, at + 4, Crc32c(0, std::string_view(out).substr(at, 4)));
  seal.Add(std::string_view(out).substr(at, kHeaderBytes));
  const FrameSeal::Tag tag = seal.Finish(std::span(out).subspan(at + kHeaderBytes));
  out.append(tag.data(), tag.size());
}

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
  size_t operator()(const raft::Message& message) const {
    const auto* append = std::get_if<raft::Append>(&message);
    if (append == nullptr || !copies_entries) return 0;
    return Sum(append->entries, [](const raft::Entry& entry) { return entry.payload.size(); });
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

  bool copies_entries;
};

bool IsFrameLength(size_t length, std::string* why) {
  if (length != 0 && length <= kMaxFrameBytes) return true;
  *why = "a frame of " + std::to_string(length) + " bytes";
  return false;
}

// Reads the header of the body that begins here.
FrameState ReadHeader(std::string_view stream, size_t* length, std::string* why) {
  if (stream.size() < kHeaderBytes) return FrameState::kNeedMore;
  Reader header(stream.substr(0, kHeaderBytes));
  *length = header.U32();
  if (header.U32() != Crc32c(0, stream.substr(0, 4))) {
    *why = "a frame whose length is corrupt";
    return FrameState::kBroken;
  }
  return IsFrameLength(*length, why) ? FrameState::kReady : FrameState::kBroken;
}

}  // namespace

size_t EncodePlainFrame(const PeerMessage& message, std::string& out,
                        std::vector<raft::LeftOut>& left_out) {
  out.reserve(out.size() + std::visit(ExpectedBytes{.copies_entries = false}, message));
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
  if (!IsFrameLength(length, why)) return FrameState::kBroken;
  *size = kLengthBytes + length;
  *body = stream.substr(kLengthBytes, length);
  return stream.size() < *size ? FrameState::kNeedMore : FrameState::kReady;
}

void EncodeFrame(const PeerMessage& message, FrameSeal& seal, std::string& out) {
  out.reserve(out.size() + std::visit(ExpectedBytes{.copies_entries = true}, message));
  const size_t at = out.size();
  out.append(kHeaderBytes, '\0');
  EncodeMessage(message, out);
  Seal(out, at, seal);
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

std::string SealedFrame(std::string_view body, FrameSeal& seal) {
  std::string frame(kHeaderBytes, '\0');
  frame += body;
  Seal(frame, 0, seal);
  return frame;
}

FrameState OpenFrame(std::span<char> stream, FrameSeal& seal, std::string_view* body, size_t* size,
                     std::string* why) {
  const std::string_view bytes(stream.data(), stream.size());
  size_t length = 0;
  const FrameState state = ReadHeader(bytes, &length, why);
  if (state != FrameState::kReady) return state;
  *size = kHeaderBytes + length + FrameSeal::kTagBytes;
  if (bytes.size() < *size) return FrameState::kNeedMore;
  if (!seal.Open(bytes.substr(0, kHeaderBytes), stream.subspan(kHeaderBytes, length),
                 bytes.substr(kHeaderBytes + length, FrameSeal::kTagBytes))) {
    *why = "a frame that fails authentication";
    return FrameState::kBroken;
  }
  *body = bytes.substr(kHeaderBytes, length);
  return FrameState::kReady;
}

}  // namespace kvorum::server
