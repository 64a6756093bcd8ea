// SPDX-License-Identifier: Apache-2.0
#include "server/node/redis_sync/importer.h"

#include <utility>

#include "store/command/opcode.h"

namespace kvorum::server {
namespace {

using Stage = store::ImportState::Stage;
using Kind = store::ImportPiece::Kind;

constexpr uint64_t kPiecesUnderWay = 8;
constexpr Micros kConnectAgainUs = 500'000;
constexpr Micros kProgressEveryUs = 10'000'000;

}  // namespace

void Importer::Tend() {
  const store::ImportState& state = around_.machine().import();
  if (announces_) Announce();
  if (state.run == 0 || source_ == nullptr) return;
  tended_at_ = around_.machine().applied();
  const raft::Core& core = around_.member().core();
  const bool goes_on = state.active() && state.stage != Stage::kFailed && !announces_;
  const bool has_files = goes_on && state.node == core.id().value();
  const bool reads = core.IsLeader() && (has_files || (goes_on && state.from_server()));
  LeadForFiles(has_files);
  if (reading_ && (!reads || reading_->term != core.term() || reading_->run != state.run))
    StopReading();
  if (reads && !reading_) StartReading(state);
  if (reading_) ProposePieces(state);
  Report(state);
}

void Importer::Announce() {
  if (!around_.machine().meets_minimum() || !client_.IsReady()) return;
  const Config& config = around_.config();
  const std::string reply = client_.TakeReply();
  const store::ImportState& state = around_.machine().import();
  // Several nodes may have the line, and then only one of them imports.
  if (reply.starts_with("-ERR"))
    return Refused(reply.substr(5, reply.size() - 7), !state.active() || state.from_server());
  const bool is_alone = around_.member().core().configuration().Members().size() == 1;
  if (state.files_done && line_.is_new() && !line_.is_first() && (is_alone || line_.is_changed()))
    return Refused("this cluster has already imported files", /*stops=*/true);
  announces_ = !reply.starts_with('+') && !state.files_done;
  if (!announces_) return line_.Accept();
  client_.SendIfDue({"import-files", std::to_string(config.node_id.value()), config.import_path},
                    store::Opcode::kImportFiles);
}

// Clients must not take the node's data for the imported ones. But a line that has stood there
// since earlier starts must not keep a node down.
void Importer::Refused(const std::string& why, bool stops) {
  const std::string text = around_.config().import_path + " is not imported: " + why;
  if (stops && line_.is_new())
    return around_.Halt({StatusCode::kInvalid, text + ". To start without it, remove import"});
  around_.host().Log(Host::Level::kWarning, text);
  announces_ = false;
  line_.Accept();
}

// With its usual priority this node might hand the leadership on, and the copy would begin anew.
void Importer::LeadForFiles(bool has_files) {
  replica::Member& member = around_.member();
  if (std::exchange(leads_for_files_, has_files) || has_files) {
    member.SetPriority(has_files ? UINT8_MAX
                                 : static_cast<uint8_t>(around_.config().leader_priority));
  }
  if (!has_files || member.core().IsLeader() || room_.disk_full() || !client_.IsReady() ||
      around_.machine().applied() < member.core().commit())
    return;
  (void)client_.TakeReply();
  client_.SendIfDue({"RAFT", "TRANSFER", std::to_string(member.core().id().value())});
}

void Importer::StartReading(const store::ImportState& state) {
  const replica::Member& member = around_.member();
  const Term term = member.core().term();
  const bool under_way =
      last_piece_.term == term && last_piece_.index > around_.machine().applied();
  if (!member.Serves() || !member.KnowsFeatureLevel() || under_way ||
      around_.now().boot_us < start_at_)
    return;
  if (source_->Start(state, around_.machine().group().own.slots))
    reading_ = {.term = term, .run = state.run, .number = state.pieces, .first = state.pieces};
}

void Importer::StopReading() {
  source_->Stop();
  reading_.reset();
}

void Importer::ProposePieces(const store::ImportState& state) {
  Reading& reading = *reading_;
  // Before the first piece, the offset may be that of another stream.
  if (state.stage == Stage::kFollowing && state.pieces > reading.first)
    source_->Applied(state.offset);
  while (reading.number - state.pieces < kPiecesUnderWay && !room_.RefusesData()) {
    if (!reading.next) reading.next = source_->Take();
    if (!reading.next) return;
    store::ImportPiece& piece = *reading.next;
    if (room_.lacks_memory() && !piece.steps.empty())
      piece = {Kind::kFailure, "the data do not fit into the leader's memory"};
    if (room_.ExceedsDisks(piece.steps.size()) || room_.MustWaitForDisks(piece.steps.size()))
      return;
    const bool known = piece.kind == Kind::kLinkLost && piece.text == state.trouble &&
                       reading.number == state.pieces;
    if (!known) {
      store::EnvelopeWriter writer;
      piece.AddTo(writer, reading.run, reading.number);
      if (!entries_.ProposeOwn(writer)) return;
      last_piece_ = {reading.term, around_.member().core().log().last_index()};
    }
    if (!piece.warning.empty())
      around_.host().Log(Host::Level::kWarning, "import: " + piece.warning);
    if (piece.kind == Kind::kEnd && !piece.text.empty())
      around_.host().Log(Host::Level::kWarning, "import: " + piece.text);
    if (piece.kind == Kind::kEnd || piece.kind == Kind::kLinkLost || piece.kind == Kind::kFailure) {
      start_at_ = around_.now().boot_us + kConnectAgainUs;
      return StopReading();
    }
    ++reading.number;
    reading.offset = piece.offset;
    reading.next.reset();
  }
}

uint64_t Importer::LagBytes() const {
  const uint64_t applied = around_.machine().import().offset;
  return reading_ && reading_->offset > applied ? reading_->offset - applied : 0;
}

void Importer::Report(const store::ImportState& state) {
  const Micros now = around_.now().boot_us;
  const std::string news = std::string(state.StageName()) + state.trouble;
  if (std::exchange(reported_, news) != news) {
    replica::Event event{
        "import", around_.member().core().term(), {{"stage", std::string(state.StageName())}}};
    if (!state.trouble.empty()) event.details.emplace_back("why", state.trouble);
    around_.Happened(std::move(event));
  } else if (!reading_ || now < report_at_) {
    return;
  }
  report_at_ = now + kProgressEveryUs;
  size_t keys = 0;
  for (int database = 0; database < store::kDatabases; ++database)
    keys += around_.machine().KeyCount(database);
  std::string line = "import: " + std::string(state.active() ? state.StageName() : "ended") + ", " +
                     std::to_string(keys) + " keys";
  if (state.active())
    line += ", at byte " + std::to_string(state.offset) + ", " + std::to_string(LagBytes()) +
            " under way";
  if (!state.trouble.empty()) line += ": " + state.trouble;
  around_.host().Log(state.trouble.empty() ? Host::Level::kNotice : Host::Level::kWarning, line);
}

}  // namespace kvorum::server
