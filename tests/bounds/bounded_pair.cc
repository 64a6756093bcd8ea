// SPDX-License-Identifier: Apache-2.0
#include "tests/bounds/bounded_pair.h"

#include "base/check.h"
#include "store/command/families.h"
#include "store/entry/exec.h"
#include "store/keyspace/index_definitions.h"
#include "store/keyspace/slot.h"
#include "store/lua/lua_meter.h"
#include "tests/bounds/allocations.h"

namespace kvorum::store {
namespace {

// The originals lie in a database of their own, under the name of their kind.
constexpr uint8_t kOriginals = 9;
constexpr size_t kLargeBytes = 64 << 10;
constexpr size_t kStringBytes = 3 << 20;

constexpr ValueKind kKinds[] = {{"number", 0},
                                {"text", 0},
                                {"string", kStringBytes},
                                {"hyperloglog", 0},
                                {"short-list", 0},
                                {"list", 0},
                                {"wide-list", kLargeBytes},
                                {"short-set", 0},
                                {"set", 0},
                                {"wide-set", kLargeBytes},
                                {"short-zset", 0},
                                {"zset", 0},
                                {"wide-zset", kLargeBytes},
                                {"short-hash", 0},
                                {"hash", 0},
                                {"wide-hash", kStringBytes},
                                {"short-stream", 0},
                                {"stream", 0},
                                {"wide-stream", kLargeBytes},
                                {"short-json", 0},
                                {"json", 0},
                                {"wide-json", kLargeBytes},
                                {"short-filter", 0},
                                {"filter", 0}};
constexpr size_t kModuleKinds = 5;
constexpr ValueKind kIndexedKinds[] = {
    {"short-hash", 0, true}, {"hash", 0, true}, {"wide-hash", kStringBytes, true}};

// "short" fits the limits, "wide" has few large elements, and the others many small ones. The first
// element is "1". Half of a stream's entries are pending. All members of sorted sets are positions.
constexpr std::string_view kFill = R"(
local call, large = redis.call, string.rep('x', 65536)
call('SET', 'number', 7)
call('SET', 'text', string.rep('ab', 500))
call('SETRANGE', 'string', 3 * 2^20 - 1, 'x')
for i = 1, 300 do call('PFADD', 'hyperloglog', i) end
for _, size in ipairs({{'short-', 300, ''}, {'', 60000, ''}, {'wide-', 48, large}}) do
  local prefix, count = size[1], size[2]
  for i = 1, count do
    local element = i == 1 and '1' or i .. size[3]
    call('RPUSH', prefix .. 'list', element)
    call('SADD', prefix .. 'set', element)
    call('GEOADD', prefix .. 'zset', 1 + i % 251 / 1e5, 1 + i / count / 1e3, element)
    call('HSET', prefix .. 'hash', i, element)
    call('XADD', prefix .. 'stream', i .. '-1', 'field', element)
  end
  local values = {}
  for i = 1, count do values[i] = i % 2 == 0 and i .. size[3] or i end
  call('JSON.SET', prefix .. 'json', '$', cjson.encode({a = values, t = true}))
  call('HEXPIRE', prefix .. 'hash', 1000, 'FIELDS', 1, 2)
  call('XGROUP', 'CREATE', prefix .. 'stream', 'name', 0)
  call('XREADGROUP', 'GROUP', 'name', 'name', 'COUNT', count / 2, 'STREAMS', prefix .. 'stream', '>')
end
call('HSET', 'wide-hash', 1, call('GET', 'string'))
call('BF.ADD', 'short-filter', 0)
call('BF.INSERT', 'filter', 'CAPACITY', 2e6, 'ITEMS', 0)
call('SELECT', 0)
for i = 1, 3000 do call('SET', 'key:' .. i, i) end
)";

constexpr std::string_view kLibrary =
    "#!lua name=name\nredis.register_function{function_name = 'name', "
    "callback = function() return 1 end, flags = {'no-writes'}}";

// Keeps the last reply, and reads the meters at each call of a script.
class Listener final : public ReplySink {
 public:
  explicit Listener(bool wants_reply) : wants_reply_(wants_reply) {}

  // As a node that is short of memory does.
  void Limit(resp::Protocol protocol, size_t bytes) {
    reply_.SetProtocol(protocol);
    reply_.Limit(bytes);
    reply_.LimitValues(bytes, 0);
  }

  resp::Reply* Begin(uint32_t /*command*/, const Origin* /*origin*/) override {
    std::string().swap(outcome.reply);
    return wants_reply_ ? &reply_ : nullptr;
  }
  void End(uint32_t /*command*/) override {}
  int64_t BeforeInner(const Inner& inner) override {
    if (!inner.by_script) return 0;
    outcome.work = LuaMeter::worked();
    outcome.instructions = LuaMeter::spent();
    return 0;
  }

  BoundedPair::Outcome outcome;

 private:
  bool wants_reply_;
  resp::Reply reply_{&outcome.reply};
};

std::unique_ptr<Machine> NewMachine(uint64_t hash_seed) {
  auto machine = std::make_unique<Machine>(
      MachineOptions{.hash_seed = hash_seed, .least_allowance = BoundedPair::kHeadroom});
  machine->SetLocalLimits({.headroom = BoundedPair::kHeadroom});
  return machine;
}

}  // namespace

std::span<const ValueKind> BoundedPair::Kinds(const CommandRow& row) {
  if (row.topic() == Topic::kSearch) return kIndexedKinds;
  if (!row.TakesKeys()) return std::span(kKinds).first(1);
  return row.IsOfModule() ? std::span(kKinds).last(kModuleKinds)
                          : std::span(kKinds).first(std::size(kKinds) - kModuleKinds);
}

BoundedPair::BoundedPair() : first_(NewMachine(1)) {
  first_->Apply(Index(1), EncodeFeatureRaise(kFeatureLevel, now_), nullptr);
  Write({"EVAL", std::string(kFill), "0"}, kOriginals);
  KV_CHECK(first_->KeyCount(kOriginals) == std::size(kKinds));
  filled_ = TakeSnapshot(*first_, 1 << 20);
  second_ = NewMachine(2);
  KV_CHECK(Load(*second_, filled_, first_->applied(), 1 << 20).ok());
}

// After FLUSHALL and similar commands.
void BoundedPair::Fill() {
  for (Machine* const machine : {first_.get(), second_.get()}) {
    KV_CHECK(Load(*machine, filled_, machine->applied(), 1 << 20).ok());
    while (machine->Housekeep(SIZE_MAX)) {
    }
  }
}

void BoundedPair::Write(const Words& words, uint8_t database) {
  const std::vector<std::string_view> argv(words.begin(), words.end());
  ApplyToBoth(StoreIndex().FindFor(argv)->opcode, database, argv);
}

void BoundedPair::Configure(std::string_view setting, std::string_view value) {
  const std::string_view argv[] = {"config|set", "set", setting, value};
  ApplyToBoth(Opcode::kConfigSet, 0, argv);
}

void BoundedPair::ApplyToBoth(Opcode opcode, uint8_t database, Argv argv) {
  EnvelopeWriter writer;
  writer.Add(opcode, database, nullptr, argv);
  const std::string& envelope = writer.Finish(now_, 1);
  for (Machine* const machine : {first_.get(), second_.get()}) {
    if (machine != nullptr) machine->Apply(machine->applied() + 1, envelope, nullptr);
  }
}

void BoundedPair::Reset(const ValueKind& kind) {
  if (first_->KeyCount(kOriginals) != std::size(kKinds) || first_->KeyCount(0) < 3000) Fill();
  if (first_->scripts().functions != 1) {
    Write({"FUNCTION", "FLUSH"});
    Write({"FUNCTION", "LOAD", std::string(kLibrary)});
  }
  Write({"SCRIPT", "LOAD", "return 1"});
  while (first_->indexes().exists())
    Write({"FT.DROPINDEX", first_->indexes().all().begin()->first});
  if (kind.is_indexed) {
    Write({"FT.CREATE",
           "name",
           "PREFIX",
           "1",
           "{t}",
           "SCHEMA",
           "1",
           "TEXT",
           "2",
           "TAG",
           "v",
           "VECTOR",
           "FLAT",
           "6",
           "TYPE",
           "INT8",
           "DIM",
           "1",
           "DISTANCE_METRIC",
           "L2"});
    Write({"FT.ALIASADD", "1", "name"});
  }
  for (const std::string_view key : {kFirstKey, kSecondKey}) {
    Write({"COPY", std::string(kind.name), std::string(key), "DB", "0", "REPLACE"}, kOriginals);
  }
  Write({"DEL", std::string(kMissingKey)});
  Write({"DEL", std::string(kFirstKey), std::string(kSecondKey)}, 1);
  // Garbage that a call frees would hide what it allocates.
  while (first_->Housekeep(SIZE_MAX) || second_->Housekeep(SIZE_MAX)) {
  }
}

BoundedPair::Outcome BoundedPair::Run(const Words& words, int times, uint64_t work_limit) {
  const std::vector<std::string_view> argv(words.begin(), words.end());
  const CommandRow& row = *StoreIndex().FindFor(argv);
  if (row.route == Route::kWrite) return Apply(row, words, times, work_limit);
  Outcome outcome;
  resp::Reply reply(&outcome.reply);
  const AllocationPeak peak;
  first_->Read(row, argv, 0, now_, reply);
  outcome.peak_bytes = peak.bytes();
  return outcome;
}

BoundedPair::Outcome BoundedPair::RunInExec(const std::vector<Words>& steps) {
  Words exec{"exec", "", EncodeWatches(first_->applied(), {})};
  for (const Words& words : steps)
    exec.push_back(EncodeStep(0, std::vector<std::string_view>(words.begin(), words.end())));
  return Apply(ExecRow(), exec, 1, kNoLimit);
}

BoundedPair::Outcome BoundedPair::Apply(const CommandRow& row, const Words& words, int times,
                                        uint64_t work_limit) {
  const std::vector<std::string_view> argv(words.begin(), words.end());
  EnvelopeWriter writer;
  for (int i = 0; i < times; ++i) writer.Add(row.opcode, 0, nullptr, argv);
  const uint64_t before = first_->DataBytes();
  EntryLimits limits{.hard = before + kHeadroom, .work = work_limit};
  Listener first(/*wants_reply=*/true);
  if (owed_in_) {
    limits.lua_bytes = kLeastLuaBytes;
    limits.reply = kHeadroom;
    first.Limit(*owed_in_, kHeadroom / 16);
  }
  const std::string& envelope = writer.Finish(now_, 1, limits);
  const AllocationPeak peak;
  first_->Apply(first_->applied() + 1, envelope, &first);
  Outcome& outcome = first.outcome;
  outcome.peak_bytes = peak.bytes();
  outcome.growth = static_cast<int64_t>(first_->DataBytes() - before);
  // The first replica has compiled a new script, and the second finds it compiled.
  Listener second(/*wants_reply=*/false);
  second_->Apply(first_->applied(), envelope, &second);
  outcome.replicas_agree = first_->DataBytes() == second_->DataBytes() &&
                           outcome.work == second.outcome.work &&
                           outcome.instructions == second.outcome.instructions;
  return std::move(outcome);
}

uint64_t BoundedPair::DigestOfKeys() const { return first_->DigestOfSlots(SlotOf(kFirstKey), 1); }

}  // namespace kvorum::store
