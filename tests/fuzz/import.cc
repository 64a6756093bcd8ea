// SPDX-License-Identifier: Apache-2.0
//
// An RDB file, a stream of commands, or one behind the other, read into a state machine.
#include "server/import/command_stream.h"
#include "server/import/rdb_file.h"
#include "store/command/opcode.h"
#include "store/machine.h"
#include "tests/fuzz/fuzz.h"

namespace kvorum::fuzz {
namespace {

class IntoMachine final : public server::PieceSink {
 public:
  IntoMachine() {
    Apply(store::EncodeFeatureRaise(store::kFeatureLevel, kNow));
    const std::string_view argv[] = {"import-files", "1", "file"};
    writer_.Add(store::Opcode::kImportFiles, 0, nullptr, argv);
    Apply(writer_.Finish(kNow, 1));
  }

  [[nodiscard]] bool has_modules() const override { return true; }
  void Put(store::ImportPiece piece) override {
    piece.AddTo(writer_, machine_.import().run, machine_.import().pieces);
    Apply(writer_.Finish(kNow, 1));
  }

  // A state that no snapshot could bring back would keep the node from its next start.
  void Reload() {
    std::string stream;
    machine_.BeginSnapshot();
    while (machine_.SnapshotStep(kMostBytes, stream)) {
    }
    machine_.BeginLoad();
    KV_CHECK(machine_.LoadChunk(stream).ok() && machine_.FinishLoad(machine_.applied()).ok());
  }

 private:
  static constexpr UnixMs kNow = 1'700'000'000'000;
  static constexpr size_t kMostBytes = size_t{1} << 16;

  void Apply(std::string_view envelope) {
    KV_CHECK(store::EnvelopeReader::Validate(envelope).ok());
    machine_.Apply(machine_.applied() + 1, envelope, nullptr);
  }

  store::Machine machine_{{.max_string_bytes = kMostBytes}};
  store::EnvelopeWriter writer_;
};

}  // namespace

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  std::string_view rest = View(data, size);
  server::SourceBytes in([&](std::string& to) {
    const std::string_view some = rest.substr(0, 1 + size % 23);
    rest.remove_prefix(some.size());
    to.append(some);
    return !some.empty();
  });
  IntoMachine machine;
  server::PieceWriter out(machine);
  out.Begin(store::ImportPiece::Kind::kCopy);
  const uint8_t database = server::BeginsWithRdb(in) ? server::ReadRdb(in, out) : 0;
  server::ReadCommands(in, database, out);
  out.Say(store::ImportPiece::Kind::kEnd);
  machine.Reload();
  return 0;
}

}  // namespace kvorum::fuzz
