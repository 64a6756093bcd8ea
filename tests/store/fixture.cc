// SPDX-License-Identifier: Apache-2.0
#include "tests/store/fixture.h"

#include <algorithm>

#include "resp/parser.h"
#include "resp/quoted.h"
#include "store/command/families.h"
#include "store/command/opcode.h"
#include "store/merge_shared.h"
#include "tests/store/printable.h"

namespace kvorum::store {

namespace {
// A digest visits every slot. Comparing after each entry would take most of the tests' time.
constexpr uint64_t kEntriesPerComparison = 500;
}  // namespace

Store::Store(MachineOptions options, FeatureLevel level, Seeds seeds) : options_(options) {
  machine_ = std::make_unique<Machine>(options_);
  MachineOptions other = options_;
  if (seeds == Seeds::kDifferent) other.hash_seed += 12345;
  follower_ = std::make_unique<Machine>(other);
  if (level > kFirstFeatureLevel) RaiseFeatureLevel(level);
}

std::string Store::RunLine(std::string_view line) {
  std::string text;
  std::vector<size_t> ends;
  EXPECT_TRUE(resp::SplitQuoted(line, text, ends)) << line;
  Words words;
  size_t start = 0;
  for (const size_t end : ends) {
    words.push_back(text.substr(start, end - start));
    start = end;
  }
  return Run(words);
}

std::string Store::Run(const Words& words) { return Printable(Bytes(words)); }

std::string Store::Bytes(const Words& words) {
  const std::vector<std::string_view> argv(words.begin(), words.end());
  std::string out;
  resp::Reply reply(&out, protocol_);
  const CommandRow* const row = StoreIndex().Resolve(argv, reply);
  if (row == nullptr) return out;
  if (row->route == Route::kRead) {
    machine_->Read(*row, argv, database_, now_ + display_ahead_, reply);
    return out;
  }
  if (row->check != nullptr && !row->check(argv, machine_->feature_level(), reply)) {
    CompareNow();
    const uint64_t before = machine_->Digest();
    std::string refused;
    const UnixMs now = now_;
    now_ = machine_->log_time();
    Propose(*row, argv, refused);
    now_ = now;
    EXPECT_EQ(refused, out) << words[0];
    EXPECT_EQ(machine_->Digest(), before) << words[0];
    return out;
  }
  EXPECT_TRUE(out.empty());
  Propose(*row, argv, out);
  return out;
}

void Store::Propose(const CommandRow& row, Argv argv, std::string& out) {
  const Origin origin{NodeId(2), 7, machine_->applied().value()};
  writer_.Add(row.opcode, database_, machine_->applied().value() % 2 == 0 ? &origin : nullptr,
              argv);
  const std::string envelope = writer_.Finish(now_, 42);
  EXPECT_TRUE(EnvelopeReader::Validate(envelope).ok());
  Replies replies(protocol_);
  machine_->Apply(machine_->applied() + 1, envelope, &replies);
  follower_->Apply(machine_->applied(), envelope, nullptr);
  if (machine_->applied().value() % kEntriesPerComparison == 0) CompareNow();
  out = replies.bytes();
}

void Store::RaiseFeatureLevel(FeatureLevel level) {
  const std::string envelope = EncodeFeatureRaise(level, now_);
  EXPECT_TRUE(EnvelopeReader::Validate(envelope).ok());
  machine_->Apply(machine_->applied() + 1, envelope, nullptr);
  follower_->Apply(machine_->applied(), envelope, nullptr);
}

void Store::Configure(std::string_view setting, std::string_view value) {
  const std::vector<std::string_view> argv{"config|set", "set", setting, value};
  writer_.Add(Opcode::kConfigSet, 0, nullptr, argv);
  Pulse();
}

void Store::Log(Opcode opcode, const Words& words) {
  writer_.Add(opcode, 0, nullptr, std::vector<std::string_view>(words.begin(), words.end()));
  Pulse();
}

void Store::Log(const ImportPiece& piece) {
  EnvelopeWriter writer;
  piece.AddTo(writer, machine_->import().run, machine_->import().pieces);
  EnvelopeReader reader(writer.Finish(0, 0));
  for (EnvelopeCommand command; reader.Next(command);)
    Log(command.opcode, {command.args.begin(), command.args.end()});
}

void Store::ApplyGroup(const GroupRecord& own, const std::optional<GroupRecord>& child) {
  for (Machine* const one : {machine_.get(), follower_.get()})
    one->ApplyGroup(one->applied() + 1, own, child);
}

void Store::Pulse() {
  const std::string envelope = writer_.Finish(now_, 0);
  machine_->Apply(machine_->applied() + 1, envelope, nullptr);
  follower_->Apply(machine_->applied(), envelope, nullptr);
}

Store::~Store() { CompareNow(); }

void Store::CompareNow() const { EXPECT_EQ(machine_->Digest(), follower_->Digest()); }

void Store::Reload() {
  const std::string stream = TakeSnapshot(*machine_);
  auto loaded = std::make_unique<Machine>(options_);
  EXPECT_TRUE(Load(*loaded, stream, machine_->applied()).ok());
  EXPECT_EQ(loaded->Digest(), machine_->Digest());
  machine_ = std::move(loaded);
}

GroupRecord ShardWith(uint64_t branch, uint64_t epoch, SlotRange slots) {
  return {.branch = Branch(branch),
          .epoch = epoch,
          .slots = SlotSet::Of(slots),
          .members = {{NodeId(branch + 1), ""}}};
}

void PlaceAsOneOfTwo(Store& store, uint64_t branch) {
  store.ApplyGroup(ShardWith(branch, 1, branch == 0 ? kLowerHalf : kUpperHalf));
  store.Log(Opcode::kMergeShared, MergeCommand({}));
}

std::vector<Words> EffectsFrom(const Machine& machine, uint64_t offset) {
  const ReplicationStream& stream = machine.replication();
  std::string bytes;
  while (offset + bytes.size() < stream.offset()) bytes += stream.BytesAt(offset + bytes.size());
  std::vector<Words> commands;
  resp::Parser parser;
  resp::ParserLimits limits;
  limits.authenticated = true;
  parser.SetLimits(limits);
  for (std::string_view rest = bytes; !rest.empty();) {
    const resp::ParseResult next = parser.Next(rest);
    KV_CHECK(next.kind == resp::ParseResult::Kind::kCommand);
    commands.emplace_back(next.argv.begin(), next.argv.end());
    rest.remove_prefix(next.consumed);
  }
  return commands;
}

std::string TakeSnapshot(Machine& machine, size_t budget_bytes) {
  std::string stream;
  machine.BeginSnapshot();
  while (machine.SnapshotStep(budget_bytes, stream)) {
  }
  return stream;
}

Status Load(Machine& machine, std::string_view stream, Index index, size_t piece) {
  machine.BeginLoad();
  for (size_t at = 0; at < stream.size(); at += piece) {
    Status status = machine.LoadChunk(stream.substr(at, piece));
    if (!status.ok()) {
      machine.AbortLoad();
      return status;
    }
  }
  return machine.FinishLoad(index);
}

}  // namespace kvorum::store
