// SPDX-License-Identifier: Apache-2.0
//
// The Bloom filter commands that write.
#include <absl/container/inlined_vector.h>

#include <algorithm>
#include <bit>
#include <string>
#include <vector>

#include "resp/format.h"
#include "store/bloom/bloom_type.h"
#include "store/bloom/foreign_forms.h"
#include "store/bloom/probe_limit.h"
#include "store/command/opcode.h"
#include "store/command/options.h"

namespace kvorum::store::bloom {
namespace {

constexpr KeyEvent kReserveEvent{"bf.reserve", 'd'};
constexpr KeyEvent kAddEvent{"bf.add", 'd'};
constexpr KeyEvent kLoadEvent{"bf.loadchunk", 'd'};
constexpr std::string_view kErrTooLarge =
    "ERR a Bloom filter can have 512 MiB, 1024 layers and 1024 hashes in a layer";
constexpr std::string_view kErrFull = "ERR non scaling filter is full";

// The parameters of a filter that a command may create.
struct Creation {
  explicit Creation(const Call& call)
      : error_rate(std::bit_cast<double>(call.setting(Setting::kBfErrorRate))),
        capacity(call.setting(Setting::kBfInitialSize)) {
    SetExpansion(call.setting(Setting::kBfExpansionFactor));
  }

  void SetExpansion(int64_t expansion) {
    shape.scales &= expansion != 0;
    shape.expansion = static_cast<uint32_t>(expansion);
  }

  Shape shape;
  double error_rate;
  int64_t capacity;
  bool is_allowed = true;
  bool has_expansion = false;
  bool has_nonscaling = false;
};

void TakeErrorRate(Options& options, std::string_view text, Creation& creation) {
  const std::optional<double> rate = resp::ParseDouble(text);
  if (!rate) options.Fail("ERR bad error rate");
  creation.error_rate = rate.value_or(0);
  if (!(creation.error_rate > 0 && creation.error_rate < 1))
    options.Fail("ERR (0 < error rate range < 1) ");
}

void TakeCapacity(Options& options, std::string_view text, Creation& creation) {
  creation.capacity = options.ToInteger(text, "ERR bad capacity");
  if (creation.capacity < 1) options.Fail("ERR (capacity should be larger than 0)");
}

// False: the word is neither EXPANSION nor NONSCALING.
bool TakeScaling(Options& options, Creation& creation) {
  if (options.Is("nonscaling")) {
    creation.has_nonscaling = true;
  } else if (options.Is("expansion")) {
    if (!options.HasMore()) options.Fail("ERR no expansion");
    const int64_t expansion = options.Integer("ERR bad expansion");
    if (expansion < 0 || expansion > UINT32_MAX) options.Fail("ERR bad expansion");
    creation.shape.scales = true;
    creation.SetExpansion(expansion);
    creation.has_expansion = expansion != 0;
  } else {
    return false;
  }
  creation.shape.scales &= !creation.has_nonscaling;
  return true;
}

bool ParseReserve(Argv argv, Creation& creation, resp::Reply& error) {
  Options options(argv, 4);
  TakeErrorRate(options, argv[2], creation);
  TakeCapacity(options, argv[3], creation);
  while (options.Next()) {
    if (!TakeScaling(options, creation)) options.Syntax();
  }
  if (creation.has_expansion && creation.has_nonscaling)
    options.Fail("Nonscaling filters cannot expand");
  return options.Finish(error);
}

// TIGHTENING and SEED are how valkey-bloom creates a filter on its replicas. It may send no items.
bool ParseInsert(Argv argv, Creation& creation, Argv& items, resp::Reply& error) {
  Options options(argv, 2);
  Shape& shape = creation.shape;
  while (items.empty() && options.Next()) {
    if (options.Is("items")) {
      items = argv.subspan(options.position());
    } else if (options.Is("error")) {
      TakeErrorRate(options, options.Argument(), creation);
    } else if (options.Is("capacity")) {
      TakeCapacity(options, options.Argument(), creation);
    } else if (options.Is("nocreate")) {
      creation.is_allowed = false;
    } else if (options.Is("tightening")) {
      shape.origin = Origin::kValkey;
      shape.tightening = resp::ParseDouble(options.Argument()).value_or(0);
      if (!shape.IsValid()) options.Fail("ERR (0 < tightening ratio range < 1)");
    } else if (options.Is("seed")) {
      const std::string_view seed = options.Argument();
      shape.origin = Origin::kValkey;
      if (seed.size() != shape.seed.size()) options.Fail("ERR a seed has 32 bytes");
      seed.copy(shape.seed.data(), shape.seed.size());
    } else if (!TakeScaling(options, creation)) {
      options.Fail("Unknown argument received");
    }
  }
  if (items.empty() && shape.origin == Origin::kRedis)
    options.Fail("ERR wrong number of arguments for 'bf.insert' command");
  return options.Finish(error);
}

// Redis 8 lowers a higher error rate to this one.
double EffectiveRate(const Call& call, const Creation& creation) {
  constexpr double kHighestRate = 0.25;
  const bool keeps = creation.shape.origin == Origin::kValkey ||
                     (call.imports() && call.source_kind() == SourceKind::kRedis7);
  return keeps ? creation.error_rate : std::min(creation.error_rate, kHighestRate);
}

// With every parameter, because the replica's defaults may differ.
void ReplicateCreation(Call& call, const Creation& creation) {
  if (!call.replicates()) return;
  const Shape& shape = creation.shape;
  char digits[2][resp::kDoubleChars];
  const std::string_view rate = resp::FormatDouble(EffectiveRate(call, creation), digits[0]);
  const std::string capacity = std::to_string(creation.capacity);
  const std::string expansion = std::to_string(shape.expansion);
  std::vector<std::string_view> command{"BF.RESERVE", call.Arg(1), rate, capacity};
  if (shape.origin == Origin::kValkey) {
    command = {"BF.INSERT",  call.Arg(1),
               "CAPACITY",   capacity,
               "ERROR",      rate,
               "TIGHTENING", resp::FormatDouble(shape.tightening, digits[1]),
               "SEED",       {shape.seed.data(), shape.seed.size()}};
  }
  command.emplace_back(shape.scales ? "EXPANSION" : "NONSCALING");
  if (shape.scales) command.emplace_back(expansion);
  call.Replicate(command);
}

uint64_t WeightOf(std::span<const Layer> layers) {
  uint64_t bytes = 0;
  for (const Layer& layer : layers) bytes += layer.bytes + Filter::kLayerWeight;
  return bytes;
}

// The layers that a filter has after a command.
class LayerPlan {
 public:
  // `filter` is null for a new key.
  LayerPlan(const Call& call, const Filter* filter, const Creation& creation, Argv items)
      : shape_(filter != nullptr ? filter->shape() : creation.shape) {
    if (filter != nullptr) {
      const Layer& last = filter->layers().back();
      if (!shape_.scales || last.items + items.size() <= last.capacity) return;
      layers_.assign(filter->layers().begin(), filter->layers().end());
      existing_ = layers_.size();
    } else if (const auto first =
                   shape_.FirstLayer(creation.capacity, EffectiveRate(call, creation))) {
      layers_.push_back(*first);
    } else {
      fits_ = false;
    }
  }

  // False: the existing layers take all items in any case.
  [[nodiscard]] bool may_grow() const { return !layers_.empty(); }
  void MakeRoomFor(uint64_t items) {
    uint64_t room =
        layers_.back().capacity - std::min(layers_.back().capacity, layers_.back().items);
    while (shape_.scales && room < items && fits_) {
      const std::optional<Layer> next = shape_.LayerAfter(layers_.back());
      fits_ = next && layers_.size() < kMaxLayers;
      if (fits_) room += layers_.emplace_back(*next).capacity;
    }
    fits_ = fits_ && AreValid(layers_);
  }

  [[nodiscard]] bool fits() const { return fits_; }
  [[nodiscard]] std::span<const Layer> layers() const { return layers_; }
  [[nodiscard]] uint64_t growth() const { return WeightOf(layers().subspan(existing_)); }

 private:
  const Shape& shape_;
  std::vector<Layer> layers_;
  size_t existing_ = 0;
  bool fits_ = true;
};

// Checks all limits. Returns the first layer of a new filter in `first`. False: the error was
// written.
bool PrepareAdding(Call& call, const Filter* filter, const Creation& creation, Argv items,
                   Layer& first) {
  if (filter != nullptr && !ChargeProbes(call, items.size(), filter->layers())) return false;
  LayerPlan plan(call, filter, creation, items);
  if (plan.may_grow()) {
    const auto is_new = [filter](std::string_view item) {
      return filter == nullptr || !filter->Has(Probes(filter->shape(), item));
    };
    plan.MakeRoomFor(std::ranges::count_if(items, is_new));
    first = plan.layers().front();
  }
  if (!plan.fits()) return call.reply.Error(kErrTooLarge), false;
  if (!ChargeProbes(call, items.size(), plan.layers()) || !call.Reserve(plan.growth()))
    return false;
  call.Charge(price::Bytes(plan.growth()));
  return true;
}

// Adds items until a filter that does not scale is full. For each, `added` says whether it was new.
void AddItems(Filter& filter, Argv items, absl::InlinedVector<bool, 16>& added) {
  for (const std::string_view item : items) {
    const Probes probes(filter.shape(), item);
    const bool is_new = !filter.Has(probes);
    if (const Layer& last = filter.layers().back(); is_new && last.items >= last.capacity) {
      if (!filter.shape().scales) return;
      filter.AddLayer(*filter.shape().LayerAfter(last));
    }
    if (is_new) filter.Add(probes);
    added.push_back(is_new);
  }
}

// False: the error was written.
bool CreateAndAdd(Call& call, const Creation& creation, Argv items,
                  absl::InlinedVector<bool, 16>& added) {
  const std::string_view key = call.Arg(1);
  const Filter* old = nullptr;
  if (!call.WantFrom(call.FindForWrite(key), old)) return false;
  if (old == nullptr && !creation.is_allowed) return call.reply.Error(kErrNoFilter), false;
  Layer first;
  Edited<Filter> filter;
  if (!PrepareAdding(call, old, creation, items, first) || !call.EditOrCreate(key, filter))
    return false;
  if (old == nullptr) filter->Begin(creation.shape, {&first, 1});
  AddItems(*filter, items, added);
  filter.End();
  const bool has_added = std::ranges::count(added, true) > 0;
  if (old == nullptr) ReplicateCreation(call, creation);
  if (old == nullptr || has_added) call.Report(items.empty() ? kReserveEvent : kAddEvent, key);
  if (!has_added || !call.replicates()) return true;
  std::vector<std::string_view> command{"BF.MADD", key};
  for (size_t i = 0; i < added.size(); ++i) {
    if (added[i]) command.push_back(items[i]);
  }
  call.Replicate(command);
  return true;
}

void AddAndReply(Call& call, const Creation& creation, Argv items, bool as_array) {
  absl::InlinedVector<bool, 16> added;
  if (!CreateAndAdd(call, creation, items, added)) return;
  const bool is_full = added.size() < items.size();
  if (as_array) call.reply.Array(added.size() + (is_full ? 1 : 0));
  for (const bool is_new : added) call.reply.Boolean(is_new);
  // RedisBloom replicates an addition to a full filter too, so it must not end an import.
  if (is_full) call.imports() ? call.reply.Null() : call.reply.Error(kErrFull);
}

void BfAdd(Call& call) {
  AddAndReply(call, Creation(call), call.argv.subspan(2), /*as_array=*/false);
}
void BfMadd(Call& call) {
  AddAndReply(call, Creation(call), call.argv.subspan(2), /*as_array=*/true);
}

void BfInsert(Call& call) {
  Creation creation(call);
  Argv items;
  if (ParseInsert(call.argv, creation, items, call.reply))
    AddAndReply(call, creation, items, /*as_array=*/true);
}

void BfReserve(Call& call) {
  Creation creation(call);
  const Filter* old = nullptr;
  if (!ParseReserve(call.argv, creation, call.reply) ||
      !call.WantFrom(call.FindForWrite(call.Arg(1)), old))
    return;
  if (old != nullptr) return call.reply.Error("ERR item exists");
  absl::InlinedVector<bool, 16> none;
  if (CreateAndAdd(call, creation, {}, none)) call.reply.Ok();
}

// A short command may create a large filter, or its next layer.
size_t GrowthOfFilter(const Call& call) {
  Creation creation(call);
  resp::Reply ignored = resp::Reply::Discard();
  Argv items = call.argv.subspan(2);
  const Opcode opcode = call.row().opcode;
  if (opcode == Opcode::kBfReserve || opcode == Opcode::kBfInsert) items = {};
  if (opcode == Opcode::kBfReserve && !ParseReserve(call.argv, creation, ignored)) return 0;
  if (opcode == Opcode::kBfInsert && !ParseInsert(call.argv, creation, items, ignored)) return 0;
  LayerPlan plan(call, call.FindAs<Filter>(call.Arg(1)), creation, items);
  if (plan.may_grow()) plan.MakeRoomFor(items.size());
  return plan.fits() ? plan.growth() : 0;
}

// False: the error was written.
bool LoadHeader(Call& call) {
  Shape shape;
  std::vector<Layer> layers;
  if (!ReadChunkHeader(call.Arg(3), shape, layers))
    return call.reply.Error("ERR received bad data"), false;
  Edited<Filter> filter;
  if (!call.Reserve(WeightOf(layers)) || !call.EditOrCreate(call.Arg(1), filter)) return false;
  call.Charge(price::Bytes(WeightOf(layers)));
  filter->Begin(shape, layers);
  return true;
}

bool LoadBits(Call& call, const Filter& old, uint64_t cursor) {
  const std::string_view bits = call.Arg(3);
  if (cursor <= bits.size() || old.shape().origin != Origin::kRedis)
    return call.reply.Error("ERR received bad data"), false;
  uint64_t offset = cursor - 1 - bits.size();
  const size_t layer = old.LayerAt(offset);
  if (layer == old.size()) return call.reply.Error("ERR invalid offset - no link found"), false;
  if (bits.size() > old.layers()[layer].bytes - offset)
    return call.reply.Error("ERR invalid chunk - Too big for current filter"), false;
  Edited<Filter> filter;
  if (!call.Edit(call.Arg(1), filter)) return false;
  call.Charge(price::Walks(bits.size() / 2 + old.size()));
  filter->WriteBits(layer, offset, bits);
  return true;
}

void BfLoadchunk(Call& call) {
  const std::optional<uint64_t> cursor = resp::ParseUnsigned(call.Arg(2));
  if (!cursor) return call.reply.Error("ERR Second argument must be numeric");
  const Filter* old = nullptr;
  if (!call.WantFrom(call.FindForWrite(call.Arg(1)), old)) return;
  if (old == nullptr && *cursor != 1) return call.reply.Error(kErrNoFilter);
  if (old == nullptr ? !LoadHeader(call) : !LoadBits(call, *old, *cursor)) return;
  call.Report(kLoadEvent, call.Arg(1));
  call.ReplicateRequest();
  call.reply.Ok();
}

size_t GrowthOfChunk(const Call& call) {
  Shape shape;
  std::vector<Layer> layers;
  return call.Arg(2) == "1" && ReadChunkHeader(call.Arg(3), shape, layers) ? WeightOf(layers) : 0;
}

constexpr CommandRow kRows[] = {
    {.name = "bf.reserve",
     .opcode = Opcode::kBfReserve,
     .level = kModulesLevel,
     .arity = -4,
     .route = Route::kWrite,
     .effect = Effect::kOwn,
     .flags = kFlagWrite | kFlagDenyOom | kFlagFast,
     .keys = {1, 1, 1},
     .key_use = {kKeyRw | kKeyInsert},
     .docs = {"Creates an empty Bloom filter with an error rate and a capacity.", "8.0.0", "bf",
              "O(1)"},
     .syntax = "key error_rate:double capacity:integer [EXPANSION expansion:integer] [NONSCALING]",
     .handler = BfReserve,
     .growth = GrowthOfFilter},
    {.name = "bf.add",
     .opcode = Opcode::kBfAdd,
     .level = kModulesLevel,
     .arity = 3,
     .route = Route::kWrite,
     .effect = Effect::kOwn,
     .flags = kFlagWrite | kFlagDenyOom | kFlagFast,
     .keys = {1, 1, 1},
     .key_use = {kKeyRw | kKeyInsert},
     .docs = {"Adds an item to a Bloom filter, and tells whether it is new.", "8.0.0", "bf",
              "O(K), for K hashes in all layers."},
     .syntax = "key item",
     .handler = BfAdd,
     .growth = GrowthOfFilter},
    {.name = "bf.madd",
     .opcode = Opcode::kBfMadd,
     .level = kModulesLevel,
     .arity = -3,
     .route = Route::kWrite,
     .effect = Effect::kOwn,
     .flags = kFlagWrite | kFlagDenyOom,
     .keys = {1, 1, 1},
     .key_use = {kKeyRw | kKeyInsert},
     .docs = {"Adds items, and tells for each whether it is new.", "8.0.0", "bf",
              "O(N K), for N items and K hashes in all layers."},
     .syntax = "key item [item ...]",
     .handler = BfMadd,
     .growth = GrowthOfFilter},
    {.name = "bf.insert",
     .opcode = Opcode::kBfInsert,
     .level = kModulesLevel,
     .arity = -4,
     .route = Route::kWrite,
     .effect = Effect::kOwn,
     .flags = kFlagWrite | kFlagDenyOom,
     .keys = {1, 1, 1},
     .key_use = {kKeyRw | kKeyInsert},
     .docs = {"Adds items, with the parameters for a filter that does not exist yet.", "8.0.0",
              "bf", "O(N K), for N items and K hashes in all layers."},
     .syntax = "key [CAPACITY capacity:integer] [ERROR error:double] [EXPANSION expansion:integer] "
               "[NOCREATE] [NONSCALING] ITEMS item [item ...]",
     .handler = BfInsert,
     .growth = GrowthOfFilter},
    {.name = "bf.loadchunk",
     .opcode = Opcode::kBfLoadchunk,
     .level = kModulesLevel,
     .arity = 4,
     .route = Route::kWrite,
     .effect = Effect::kOwn,
     .flags = kFlagWrite | kFlagDenyOom,
     .keys = {1, 1, 1},
     .docs = {"Loads one chunk that BF.SCANDUMP has returned.", "8.0.0", "bf",
              "O(N), for a chunk of N bytes."},
     .syntax = "key iterator:integer data",
     .handler = BfLoadchunk,
     .growth = GrowthOfChunk},
};
static_assert(ValidRows(kRows));

}  // namespace

std::span<const CommandRow> BloomWriteCommands() { return kRows; }

}  // namespace kvorum::store::bloom
