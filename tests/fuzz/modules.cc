// SPDX-License-Identifier: Apache-2.0
//
// The readers of JSON and Bloom filters. The first byte chooses one: texts, paths, CBOR, dumps,
// BF.LOADCHUNK, or a snapshot's parts. A value that is accepted must be usable, and must survive a
// dump and a snapshot.
#include "base/check.h"
#include "resp/reply_reader.h"
#include "store/command/families.h"
#include "store/command/type_row.h"
#include "store/json/parser.h"
#include "store/json/printer.h"
#include "store/keyspace/record.h"
#include "store/machine.h"
#include "tests/fuzz/fuzz.h"

namespace kvorum::fuzz {
namespace {

class OneMachine final : private store::ReplySink {
 public:
  OneMachine() {
    machine_.Apply(Index(1), store::EncodeFeatureRaise(store::kFeatureLevel, 1), nullptr);
    machine_.SetLocalLimits({.headroom = kHeadroom});
  }

  std::string Run(std::initializer_list<std::string_view> argv) {
    const store::CommandRow& row = *store::StoreIndex().FindFor(argv);
    bytes_.clear();
    if (row.route == store::Route::kRead) {
      machine_.Read(row, argv, 0, 1, reply_);
    } else {
      store::EnvelopeWriter writer;
      writer.Add(row.opcode, 0, nullptr, argv);
      machine_.Apply(machine_.applied() + 1,
                     writer.Finish(1, 1, store::EntryLimits{.hard = kHeadroom}), this);
    }
    KV_CHECK(resp::ReplyLength(bytes_) == bytes_.size());
    return bytes_;
  }

  void Restore(std::string_view value) {
    std::string payload = static_cast<char>(store::RdbType::kModule) + std::string(value);
    store::PutRdbFooter(payload, store::kRdbVersion);
    Run({"RESTORE", "k", "0", payload, "REPLACE"});
  }

  void UseAndRemoveKey() {
    for (int pass = 0; pass < 2 && machine_.Find(0, "k") != nullptr; ++pass) {
      CheckCopies(*machine_.Find(0, "k"));
      Run({"BF.MADD", "k", "a", "b", "c"});
      Run({"JSON.ARRAPPEND", "k", "$..*", "{}"});
      Run({"JSON.MERGE", "k", "$", R"({"a":null,"b":{"c":1}})"});
    }
    Run({"DEL", "k", "copy"});
  }

 private:
  static constexpr uint64_t kHeadroom = 1 << 20;

  resp::Reply* Begin(uint32_t /*command*/, const store::Origin* /*origin*/) override {
    return &reply_;
  }
  void End(uint32_t /*command*/) override {}

  void CheckCopies(const store::Record& record) {
    store::RecordHeap heap;
    {
      const store::OwnedCollection copy(store::NewCollection(record.type(), heap));
      for (uint64_t from = 0; from != store::Collection::kSaved;) {
        std::string part;
        from = record.collection()->Save(from, 300, part);
        KV_CHECK(copy->Load(part));
      }
      KV_CHECK(copy->Fingerprint() == record.collection()->Fingerprint());
      KV_CHECK(copy->DataBytes() == record.collection()->DataBytes());
    }
    store::PackedTree::FreeSome(heap, SIZE_MAX);
    const std::string dump = Run({"DUMP", "k"});
    if (dump.starts_with("-OOM")) return;
    const std::string restored = Run({"RESTORE", "copy", "0", resp::ValuesIn(dump)[0], "REPLACE"});
    KV_CHECK(restored.starts_with("-OOM") || Run({"DUMP", "copy"}) == dump);
  }

  store::Machine machine_{{.least_allowance = kHeadroom}};
  std::string bytes_;
  resp::Reply reply_{&bytes_};
};

void ReadText(std::string_view text) {
  std::string value;
  store::json::Extent extent;
  if (!store::json::Parse(text, value, &extent)) return;
  const store::json::Node root(value.data());
  const std::string printed = store::json::TextOf(root);
  std::string again;
  KV_CHECK(store::json::IsValid(value, 128) && store::json::Parse(printed, again) &&
           again == value);
  const store::json::Extent walked = store::json::ExtentOf(root);
  KV_CHECK(walked.text_bytes == printed.size() && extent.text_bytes == printed.size());
  KV_CHECK(walked.values == extent.values && walked.depth == extent.depth);
}

void UsePath(OneMachine& machine, std::string_view path) {
  const std::string document =
      R"({"a":[1,2.5,"é",null,{"b":true,"a":[]}],"r":"(a|t)+.?","s":{"t":")" +
      std::string(470, 't') + "\"}}";
  machine.Run({"JSON.SET", "k", "$", document});
  const std::string before = machine.Run({"JSON.GET", "k"});
  machine.Run({"JSON.GET", "k", path});
  if (machine.Run({"JSON.ARRINSERT", "k", path, "2", "[]"}).starts_with('-'))
    KV_CHECK(machine.Run({"JSON.GET", "k"}) == before);
  machine.Run({"JSON.SET", "k", path, document});
  machine.Run({"JSON.DEL", "k", path});
}

void LoadParts(OneMachine& machine, store::Type type, std::string_view bytes) {
  store::RecordHeap heap;
  std::string value;
  {
    const store::OwnedCollection loaded(store::NewCollection(type, heap));
    if (loaded->Load(bytes) && loaded->FinishLoad() && loaded->DataBytes() < 1 << 20)
      store::FindType(type)->write_rdb(*loaded, {})->Next(SIZE_MAX, value);
  }
  store::PackedTree::FreeSome(heap, SIZE_MAX);
  machine.Restore(value);
}

}  // namespace

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  static OneMachine machine;
  if (size == 0) return 0;
  const std::string_view input = View(data, size).substr(1);
  std::string value;
  switch (data[0] % 8) {
    case 0:
      ReadText(input);
      machine.Run({"JSON.SET", "k", "$", input, "FPHA", "FP16"});
      break;
    case 1:
    case 2:
      UsePath(machine, input);
      break;
    case 3:
      store::PutRdbLength(value, store::ModuleId("ReJSON-RL", 4).bits());
      store::BeginModuleString(value, input.size());
      machine.Restore(value.append(input) + '\0');
      break;
    case 4:
      machine.Restore(input);
      break;
    case 5:
      machine.Run({"BF.LOADCHUNK", "k", "1", input});
      machine.Run({"BF.LOADCHUNK", "k", std::to_string(size), input.substr(size / 2)});
      break;
    default:
      LoadParts(machine, store::FindType(data[0] % 8 == 6 ? "ReJSON-RL" : "MBbloom--")->type,
                input);
  }
  machine.UseAndRemoveKey();
  return 0;
}

}  // namespace kvorum::fuzz
