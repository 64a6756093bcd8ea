// SPDX-License-Identifier: Apache-2.0
#include "replica/snapshot_streams.h"

#include <algorithm>
#include <limits>
#include <utility>
#include <vector>

#include "replica/limits.h"

namespace kvorum::replica {

SnapshotStreams::SnapshotStreams(disk::SnapshotStore& snapshots, Background& background,
                                 Transport& transport, const uint64_t& rate,
                                 std::function<void(NodeId, Index, bool)> ended,
                                 std::function<void(Index)> suspect)
    : snapshots_(snapshots),
      background_(background),
      transport_(transport),
      rate_(rate),
      ended_(std::move(ended)),
      suspect_(std::move(suspect)) {}

void SnapshotStreams::Start(NodeId peer, Term term, const raft::SnapshotMeta& meta, Micros now) {
  auto stream = std::make_shared<Stream>();
  stream->term = term;
  stream->meta = meta;
  stream->moved_at = now;
  now_ = now;
  if (const auto old = std::exchange(streams_[peer], stream)) Close(old);
  Pump(peer, stream);
}

bool SnapshotStreams::MaySend(const Stream& stream) const {
  const bool all_sent = stream.total != 0 && stream.next >= stream.total;
  const bool window_full =
      stream.next - stream.acked >=
      std::min<uint64_t>(stream.window.bytes(), kSnapshotPiecesQueued * kSnapshotPieceBytes);
  return !stream.reading && !all_sent && !window_full;
}

Micros SnapshotStreams::NextWakeup() const {
  for (const auto& [peer, stream] : streams_) {
    if (MaySend(*stream)) return next_at_;
  }
  return std::numeric_limits<Micros>::max();
}

Micros SnapshotStreams::PieceUs() const {
  return static_cast<Micros>(kSnapshotPieceBytes * 1'000'000 / rate_);
}

Status SnapshotStreams::ReadPiece(disk::SnapshotStore& snapshots, Stream& stream, Piece& piece) {
  if (stream.file == nullptr) {
    Result<std::unique_ptr<disk::File>> file = snapshots.OpenRaw(stream.meta);
    if (!file.ok()) return file.status();
    stream.file = std::move(file).value();
  }
  const Result<uint64_t> total = stream.file->Size();
  if (!total.ok()) return total.status();
  piece.total = total.value();
  const uint64_t rest = piece.total - std::min(piece.total, piece.offset);
  return disk::ReadExactly(*stream.file, piece.offset,
                           std::min<uint64_t>(rest, kSnapshotPieceBytes), piece.bytes);
}

void SnapshotStreams::Pump(NodeId peer, const std::shared_ptr<Stream>& stream) {
  if (!MaySend(*stream)) return;
  if (rate_ != 0) {
    if (now_ < next_at_) return;  // Tick tries again
    // A turn that is a little late does not lower the rate.
    next_at_ = (now_ - next_at_ < PieceUs() ? next_at_ : now_) + PieceUs();
  }
  stream->reading = true;
  auto piece = std::make_shared<Piece>();
  piece->offset = stream->next;
  background_.Run(
      [piece, stream, &snapshots = snapshots_] {
        piece->status = ReadPiece(snapshots, *stream, *piece);
      },
      [this, peer, stream, piece] {
        stream->reading = false;
        const auto it = streams_.find(peer);
        if (it == streams_.end() || it->second != stream) return;
        if (!piece->status.ok()) {
          suspect_(stream->meta.index);
          End(peer, false);
          return;
        }
        stream->total = piece->total;
        if (piece->offset == stream->next) {
          stream->next += piece->bytes.size();
          stream->window.Sent(stream->acked, stream->next, now_);
          bytes_sent_.Add(piece->bytes.size());
          transport_.Send(peer, raft::InstallSnapshot{stream->term, stream->meta, piece->offset,
                                                      piece->total, std::move(piece->bytes)});
        }
        Pump(peer, stream);
      });
}

void SnapshotStreams::OnReply(NodeId from, const raft::InstallSnapshotReply& reply, Micros now) {
  const auto it = streams_.find(from);
  if (it == streams_.end() || it->second->meta.index != reply.index ||
      it->second->term != reply.term) {
    return;
  }
  const std::shared_ptr<Stream> stream = it->second;
  if (reply.installed) {
    End(from, true);
    return;
  }
  stream->stalls = 0;
  if (reply.received > stream->acked) {
    stream->acked = reply.received;
    stream->window.Acked(stream->acked, now);
    stream->next = std::max(stream->next, stream->acked);
    stream->moved_at = now;
    stream->checks.erase(stream->checks.begin(), stream->checks.lower_bound(stream->acked));
  } else if (reply.received == 0 && stream->acked > 0) {
    stream->acked = stream->next = 0;  // the follower's copy did not verify: begin again
    stream->window = {};
    stream->checks.clear();
    if (++stream->refusals >= kSnapshotRefusals) suspect_(stream->meta.index);
  } else if (reply.received == stream->acked && !stream->checks.empty() &&
             stream->checks.extract(reply.received).empty()) {
    stream->next = stream->acked;  // a check has found a gap
    stream->window = {};
    stream->checks.clear();
  }
  Pump(from, stream);
}

void SnapshotStreams::Heard(NodeId from) {
  if (const auto it = streams_.find(from); it != streams_.end()) it->second->stalls = 0;
}

void SnapshotStreams::Tick(Micros now, Micros patience) {
  std::vector<NodeId> failed;
  now_ = now;
  // A stream that waits for the rate limit has not stalled.
  const Micros wait = rate_ == 0 ? 0 : PieceUs() * static_cast<Micros>(streams_.size());
  for (const auto& [peer, stream] : streams_) {
    Pump(peer, stream);
    // Checks take places in the follower's queue, so they become rarer while it is heard.
    const Micros backoff =
        stream->stalls > 0 ? 1
                           : std::clamp<Micros>(std::ssize(stream->checks), 1, kSnapshotStallLimit);
    if (now - stream->moved_at < backoff * patience + wait) continue;
    stream->moved_at = now;
    if (++stream->stalls > kSnapshotStallLimit) {
      failed.push_back(peer);
    } else if (stream->total != 0) {
      stream->checks.insert(stream->next);
      transport_.Send(
          peer, raft::InstallSnapshot{stream->term, stream->meta, stream->next, stream->total, {}});
    }
  }
  for (const NodeId peer : failed) End(peer, false);
}

// Closing a pruned file frees its blocks, which takes a while.
void SnapshotStreams::Close(const std::shared_ptr<Stream>& stream) {
  background_.Run([stream] { stream->file.reset(); }, [] {});
}

void SnapshotStreams::Clear() {
  for (const auto& [peer, stream] : streams_) Close(stream);
  streams_.clear();
}

void SnapshotStreams::EndOlderThan(Index base) {
  for (auto it = streams_.begin(); it != streams_.end();) {
    const auto& [peer, stream] = *it++;
    if (stream->meta.index < base) End(peer, false);
  }
}

bool SnapshotStreams::Sends(Index snapshot) const {
  return std::ranges::any_of(
      streams_, [snapshot](const auto& one) { return one.second->meta.index == snapshot; });
}

void SnapshotStreams::EndIfTooLarge(NodeId peer, uint64_t receivable) {
  const auto it = streams_.find(peer);
  if (it != streams_.end() && it->second->acked == 0 && it->second->total > receivable)
    End(peer, false);
}

void SnapshotStreams::End(NodeId peer, bool installed) {
  const auto it = streams_.find(peer);
  const Index index = it->second->meta.index;
  Close(it->second);
  streams_.erase(it);
  ended_(peer, index, installed);
}

}  // namespace kvorum::replica
