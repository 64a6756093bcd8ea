// SPDX-License-Identifier: Apache-2.0
#include "server/node/migration/slot_receiver.h"

#include <algorithm>
#include <string>
#include <utility>

#include "server/node/capacity/room.h"
#include "server/node/migration/run_id.h"
#include "server/node/topology/shard_map_cache.h"
#include "store/migration/commands.h"
#include "store/migration/staging.h"

namespace kvorum::server {
namespace {

using PieceKind = store::MigrationPiece::Kind;

constexpr Micros kSourceSilenceUs = 10'000'000;
constexpr Micros kFlushOfAllShardsUs = 5'000'000;

}  // namespace

bool SlotReceiver::FollowState() {
  const replica::Member& member = around_.member();
  if (std::exchange(term_, member.core().term()) != member.core().term() ||
      (intake_ && (!arrival() || arrival()->run != intake_->run)))
    intake_.reset();
  if (!member.Serves() || !member.KnowsFeatureLevel() ||
      member.core().configuration().group.Waits())
    return false;
  if (arrival() && !intake_)
    intake_ = Intake{arrival()->run, arrival()->pieces, around_.now().boot_us};
  return true;
}

void SlotReceiver::OnPiece(NodeId from, SlotPiece message) {
  if (!FollowState()) return;
  store::MigrationPiece& piece = message.piece;
  if (piece.kind == PieceKind::kAbort) {
    aborted_ = piece.run;
    return;
  }
  const store::MigrationState& state = around_.machine().migration();
  if (piece.run == state.failed_run)
    return Answer(from, {piece.run, SlotAck::State::kFailed, state.failure});
  if (!intake_ || intake_->run != piece.run) {
    if (piece.kind == PieceKind::kBegin) return OnBegin(from, std::move(piece));
    return Answer(from, {piece.run, SlotAck::State::kAbsent});
  }
  sender_ = from;
  intake_->heard_at = around_.now().boot_us;
  if (piece.number > intake_->next) intake_->broken_round = message.round;
  const bool has_data = piece.kind == PieceKind::kSteps || piece.kind == PieceKind::kLast;
  if (has_data && piece.number == intake_->next) {
    ++intake_->next;
    intake_->inbox.push_back(std::move(piece));
  } else {
    intake_->is_asked = true;
  }
}

// The source repeats this piece until the run has begun.
void SlotReceiver::OnBegin(NodeId from, store::MigrationPiece piece) {
  const store::Machine& machine = around_.machine();
  Reader in(piece.body);
  const store::RunHeader header = store::RunHeader::Load(in);
  if (!in.Done()) return;
  if (arrival() && !arrival()->IsReady() && arrival()->header.source == header.source &&
      TermOfRun(piece.run) >= TermOfRun(arrival()->run))
    End(PieceKind::kAbort);
  if (WasJustFlushed())
    return Answer(from, {piece.run, SlotAck::State::kQueued, "was just flushed"});
  const bool expires = !machine.import().active() && !machine.holds_expiry();
  std::string why(store::ArrivalObstacle(machine.group(), machine.migration(), expires, header));
  if (!why.empty()) {
    const bool passes = arrival() || machine.group().sweeps();
    return Answer(from, {piece.run, passes ? SlotAck::State::kQueued : SlotAck::State::kBusy, why});
  }
  if (why = room_.ArrivalRefusal(header.bytes); !why.empty()) {
    why += ": the slots need about " + std::to_string((header.bytes >> 20) + 1) + " MiB";
    return Answer(
        from, {piece.run, machine.frees() ? SlotAck::State::kBusy : SlotAck::State::kFailed, why});
  }
  piece.number = 0;
  if (ProposeAlone(piece)) sender_ = from;
}

// A cluster client flushes one shard after the other. Keys that moved between the target's flush
// and the source's would survive both.
void SlotReceiver::NoticeFlush() {
  const Index flush = around_.machine().stats().flushes_at;
  if (std::exchange(flushed_at_, flush) != flush && arrival())
    flush_lasts_until_ = around_.now().boot_us + kFlushOfAllShardsUs;
}

void SlotReceiver::Propose() {
  NoticeFlush();
  if (intake_) intake_->may_go_on = false;
  if (!arrival() || !FollowState()) return;
  apply_us_ = around_.member().stats().apply_us.SumUs();
  if (arrival()->IsReady()) return AwaitDecision();
  if (intake_->run == aborted_ || around_.now().boot_us - intake_->heard_at >= kSourceSilenceUs)
    return End(PieceKind::kAbort);
  ProposeInbox();
}

// The source cannot know the time of a piece. An element of a large sorted set, for example, takes
// many times as long as one of a list.
bool SlotReceiver::LogTakesPiece() const {
  const uint64_t proposed = intake_->next - intake_->inbox.size();
  const auto in_log = static_cast<Micros>(proposed - std::min(proposed, arrival()->pieces));
  return in_log < 2 || in_log * intake_->piece_us < kMostQueuedUs;
}

void SlotReceiver::ProposeInbox() {
  for (auto& inbox = intake_->inbox; !inbox.empty() && LogTakesPiece(); inbox.pop_front()) {
    if (inbox.front().kind == PieceKind::kLast && WasJustFlushed()) return End(PieceKind::kAbort);
    const std::string_view why = room_.ArrivalRefusal(inbox.front().body.size() +
                                                      around_.member().core().uncommitted_bytes());
    if (!why.empty() && !around_.machine().frees()) return End(PieceKind::kAbort, why);
    if (!why.empty() || room_.IsCrowded() || !Append(inbox.front())) return;
  }
}

void SlotReceiver::AwaitDecision() {
  replica::Member& member = around_.member();
  if (member.applied() < member.core().configuration_index()) return;
  for (const auto& [branch, record] : map_.records()) {
    if (!arrival()->IsDecidedBy(record)) continue;
    if (branch != map_.branch()) return End(PieceKind::kDrop);
    raft::Configuration next = member.core().configuration();
    next.group.epoch = record.epoch;
    next.group.slots = next.group.slots.With(arrival()->range());
    return (void)member.ProposeRevision(next);
  }
}

void SlotReceiver::Acknowledge() {
  if ((!arrival() && !intake_) || !FollowState() || !intake_) return;
  const uint64_t before = std::exchange(intake_->acknowledged, arrival()->pieces);
  const bool is_news = before != arrival()->pieces;
  if (before != 0 && before < arrival()->pieces) {
    const uint64_t took_us = around_.member().stats().apply_us.SumUs() - apply_us_;
    intake_->piece_us = std::max(static_cast<Micros>(took_us / (arrival()->pieces - before)),
                                 intake_->piece_us * 3 / 4);
    intake_->may_go_on = !intake_->inbox.empty();
  }
  if (!std::exchange(intake_->is_asked, false) && !is_news) return;
  Answer(sender_,
         {.run = intake_->run,
          .state = arrival()->IsReady() ? SlotAck::State::kReady : SlotAck::State::kCopying,
          .pieces = arrival()->pieces,
          .broken_round = intake_->broken_round});
}

void SlotReceiver::End(PieceKind how, std::string_view failure) {
  ProposeAlone({.run = intake_->run, .kind = how, .body = std::string(failure)});
}

bool SlotReceiver::ProposeAlone(const store::MigrationPiece& piece) {
  if (entries_.IsUnderWay(alone_)) return false;
  alone_ = Append(piece).value_or(0);
  return alone_ != 0;
}

std::optional<replica::ProposalId> SlotReceiver::Append(const store::MigrationPiece& piece) {
  store::EnvelopeWriter writer;
  store::AddPiece(writer, piece);
  return entries_.ProposeOwn(writer);
}

void SlotReceiver::Answer(NodeId to, SlotAck ack) {
  ack.term = term_;
  ack.log_time = around_.member().log_time();
  if (around_.wire().IsConnected(to)) around_.wire().SendToPeer(to, std::move(ack));
}

}  // namespace kvorum::server
