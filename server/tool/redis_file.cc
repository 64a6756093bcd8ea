// SPDX-License-Identifier: Apache-2.0
#include "server/tool/redis_file.h"

#include <fstream>
#include <iostream>

#include "server/import/import_files.h"
#include "server/net/clocks.h"
#include "store/command/opcode.h"

namespace kvorum::server {
namespace {

class MachineSink : public PieceSink {
 public:
  MachineSink(store::Machine& machine, const KeyFilter& filter)
      : machine_(machine), filter_(filter) {
    Apply(store::EncodeFeatureRaise(store::kFeatureLevel, now_));
    const std::string_view begin[] = {"import-files", "1", ""};
    writer_.Add(store::Opcode::kImportFiles, 0, nullptr, begin);
    Apply(writer_.Finish(now_, 0));
  }

  void Put(store::ImportPiece piece) override {
    if (piece.kind == store::ImportPiece::Kind::kEnd && !piece.text.empty())
      std::cerr << piece.text << '\n';
    piece.AddTo(writer_, machine_.import().run, machine_.import().pieces);
    Apply(writer_.Finish(now_, 0));
  }

  [[nodiscard]] bool wanted() const override { return machine_.import().trouble.empty(); }
  [[nodiscard]] bool has_modules() const override { return true; }
  [[nodiscard]] bool WantsKey(uint8_t database, std::string_view key) const override {
    return !filter_ || filter_(database, key);
  }

 private:
  void Apply(std::string_view envelope) {
    machine_.Apply(machine_.applied() + 1, envelope, nullptr);
  }

  store::Machine& machine_;
  const KeyFilter& filter_;
  store::EnvelopeWriter writer_;
  UnixMs now_ = ReadClocks().wall_ms;
};

}  // namespace

bool IsRdbFile(const std::string& path) {
  std::string magic(6, '\0');
  std::ifstream(path, std::ios::binary).read(magic.data(), std::ssize(magic));
  return magic.starts_with("REDIS") || magic == "VALKEY";
}

Result<std::unique_ptr<store::Machine>> LoadRdbFile(const std::string& path,
                                                    const KeyFilter& filter) {
  auto machine = std::make_unique<store::Machine>();
  MachineSink sink(*machine, filter);
  ImportFiles(path, sink);
  if (machine->import().active()) return Status(StatusCode::kCorrupt, machine->import().trouble);
  return machine;
}

}  // namespace kvorum::server
