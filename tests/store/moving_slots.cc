// SPDX-License-Identifier: Apache-2.0
#include "tests/store/moving_slots.h"

#include "store/command/opcode.h"
#include "store/migration/commands.h"

namespace kvorum::store {
namespace {

template <class State>
std::string SavedBytes(const State& state) {
  std::string bytes;
  state.Save(bytes);
  return bytes;
}

void LogWritten(Store& store, EnvelopeWriter& writer) {
  EnvelopeReader reader(writer.Finish(0, 0));
  for (EnvelopeCommand command; reader.Next(command);)
    store.Log(command.opcode, {command.args.begin(), command.args.end()});
}

}  // namespace

std::map<std::string, std::string> ContentIn(const Machine& machine, SlotRange range) {
  std::map<std::string, std::string> content;
  machine.ForEachRecord([&](uint8_t database, const Record& record) {
    if (!range.Has(SlotOf(record.key()))) return;
    std::string& bytes = content[std::to_string(database) + " " + std::string(record.key())];
    AppendSnapshotRecord(bytes, database, record);
    for (uint64_t from = 0; !record.is_string() && from != Collection::kSaved;)
      from = AppendSnapshotPart(bytes, *record.collection(), from, kMaxSnapshotRecordBytes);
  });
  return content;
}

MovingSlots::MovingSlots(SlotRange range, SlotRange of_target)
    : job_{.target = Branch(9), .slots = SlotSet::Of(range)},
      from_{Branch(), 1, Index(1), SlotSet().Without(of_target), NodeId(), {{NodeId(1), "a"}}},
      to_{Branch(9), 1, Index(1), SlotSet::Of(of_target), NodeId(), {{NodeId(2), "b"}}} {
  source.ApplyGroup(from_);
  target.ApplyGroup(to_);
  source.Log(Opcode::kNoteGroup, {"", SavedBytes(to_)});
  target.Log(Opcode::kNoteGroup, {"", SavedBytes(from_)});
}

std::string MovingSlots::Header(uint64_t target_epoch) const {
  return SavedBytes(RunHeader{job_, from_.branch, target_epoch});
}

void MovingSlots::Begin(size_t most_backlog_bytes) {
  source.Log(Opcode::kMigrateSlots, {"", "migrateslots", SavedBytes(job_)});
  EnvelopeWriter writer;
  AddJobNote(writer, source.machine().migration().Current()->id, MigrationJob::State::kCopying, "");
  LogWritten(source, writer);
  Deliver({kRun, 0, Kind::kBegin, Header()});
  source.machine().BeginExport(job_.range(), most_backlog_bytes);
}

void MovingSlots::Deliver(const MigrationPiece& piece) {
  EnvelopeWriter writer;
  AddPiece(writer, piece);
  LogWritten(target, writer);
}

void MovingSlots::Send() {
  if (keys().next() != SlotExport::Next::kNothing)
    Deliver({kRun, pieces_++, Kind::kSteps, keys().Take().bytes});
}

void MovingSlots::Cut() {
  from_.version = source.machine().applied() + 1;
  source.ApplyGroup(from_, GroupRecord{to_.branch, 2, from_.version, job_.slots, NodeId(), {}});
}

void MovingSlots::Close() {
  while (!keys().IsDrained()) {
    keys().Walk(SlotExport::kPieceWeight);
    keys().QueueStaleKeys();
    Send();
  }
  Cut();
  Deliver({kRun, pieces_++, Kind::kLast, keys().Last()});
  source.machine().EndExport();
}

void MovingSlots::Keep() {
  from_.version = source.machine().applied() + 1;
  source.ApplyGroup(from_);
}

void MovingSlots::Give() {
  from_.epoch = 2;
  from_.slots = from_.slots.Minus(job_.slots);
  Keep();
}

void MovingSlots::Adopt() {
  to_.epoch = 2;
  to_.version = target.machine().applied() + 1;
  to_.slots = to_.slots.With(job_.range());
  target.ApplyGroup(to_);
  source.Log(Opcode::kNoteGroup, {"", SavedBytes(to_)});
}

}  // namespace kvorum::store
