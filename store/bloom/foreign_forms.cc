// SPDX-License-Identifier: Apache-2.0
#include "store/bloom/foreign_forms.h"

#include <algorithm>
#include <array>
#include <bit>
#include <utility>

namespace kvorum::store::bloom {
namespace {

// RedisBloom's options. Sizes that are powers of two, and hashes of 32 bits, are older than
// its 2.2.
constexpr uint64_t kScalingOptions = 5;
constexpr uint64_t kFixedOptions = 13;
// valkey-bloom's bits follow a version, their size, the number of hashes and the seed.
constexpr uint8_t kBitmapVersion = 1;
constexpr size_t kBitmapHeaderBytes = 45;
// valkey-bloom refuses a filter with any other seed, unless it is marked as random.
constexpr std::array<uint8_t, 32> kFixedSeed{89,  15,  245, 34,  234, 120, 17,  218, 167, 20, 216,
                                             9,   59,  62,  123, 217, 29,  137, 138, 115, 62, 152,
                                             136, 135, 48,  127, 151, 205, 40,  7,   51,  131};

uint64_t OptionsOf(const Shape& shape) { return shape.scales ? kScalingOptions : kFixedOptions; }

bool MakeRedisShape(uint64_t options, uint64_t expansion, Shape& shape) {
  shape = {.scales = options == kScalingOptions, .expansion = static_cast<uint32_t>(expansion)};
  return options == OptionsOf(shape) && expansion == shape.expansion && shape.IsValid();
}

// The bits go into the filter one layer at a time, so that only one is ever decompressed.
bool AddLoadedLayer(const Shape& shape, const Layer& layer, std::string_view bits, RdbReader& in,
                    Filter& filter) {
  if (!in.ok() || !shape.IsValid() || !layer.IsValid() || filter.size() == kMaxLayers ||
      filter.bytes() + layer.bytes > kMaxFilterBytes)
    return false;
  filter.empty() ? filter.Begin(shape, {&layer, 1}) : filter.AddLayer(layer);
  filter.WriteBits(filter.size() - 1, 0, bits);
  return true;
}

bool LoadOfRedis(RdbReader& in, Filter& filter) {
  TakeModuleUnsigned(in);  // the sum of the layers' items
  const uint64_t layers = TakeModuleUnsigned(in);
  const uint64_t options = TakeModuleUnsigned(in);
  Shape shape;
  if (!MakeRedisShape(options, TakeModuleUnsigned(in), shape)) return false;
  std::string room;
  for (uint64_t i = 0; i < layers; ++i) {
    Layer layer{.capacity = TakeModuleUnsigned(in), .error_rate = TakeModuleDouble(in)};
    layer.hashes = static_cast<uint32_t>(std::min<uint64_t>(TakeModuleUnsigned(in), UINT32_MAX));
    layer.bits_per_item = TakeModuleDouble(in);
    layer.bits = TakeModuleUnsigned(in);
    const bool is_power_of_two = TakeModuleUnsigned(in) != 0;
    const std::string_view bits = TakeModuleString(in, room);
    layer.bytes = bits.size();
    layer.items = TakeModuleUnsigned(in);
    if (is_power_of_two || !AddLoadedLayer(shape, layer, bits, in, filter)) return false;
  }
  return true;
}

bool LoadOfValkey(RdbReader& in, Filter& filter) {
  const uint64_t layers = TakeModuleUnsigned(in);
  const uint64_t expansion = TakeModuleUnsigned(in);
  double error_rate = TakeModuleDouble(in);
  Shape shape{Origin::kValkey, expansion != 0, static_cast<uint32_t>(expansion),
              TakeModuleDouble(in), TakeModuleUnsigned(in) != 0};
  std::string room;
  for (uint64_t i = 0; i < layers; ++i, error_rate *= shape.tightening) {
    Layer layer{.error_rate = error_rate};
    const auto take_counts = [&] {
      layer.capacity = TakeModuleUnsigned(in);
      layer.items = i + 1 == layers ? TakeModuleUnsigned(in) : layer.capacity;
    };
    // Dumps from before kValkeyBloomLevel have the counts behind the bits.
    const bool counts_lead = in.level() >= kValkeyBloomLevel &&
                             RdbReader(in).Length() == std::to_underlying(ModuleField::kUnsigned);
    if (counts_lead) take_counts();
    Reader bitmap(TakeModuleString(in, room));
    const uint8_t version = bitmap.U8();
    layer.bytes = bitmap.U64();
    layer.hashes = bitmap.U32();
    bitmap.Take(shape.seed.size()).copy(shape.seed.data(), shape.seed.size());
    const std::string_view bits = bitmap.Take(layer.bytes);
    layer.bits = 8 * layer.bytes;
    if (!counts_lead) take_counts();
    if (version != kBitmapVersion || !bitmap.Done() || expansion != shape.expansion ||
        (i > 0 && shape.seed != filter.shape().seed) ||
        !AddLoadedLayer(shape, layer, bits, in, filter))
      return false;
  }
  return true;
}

class FilterWriter final : public RdbValueWriter {
 public:
  FilterWriter(const Filter& filter, FeatureLevel level)
      : filter_(filter),
        is_redis_(filter.shape().origin == Origin::kRedis),
        is_like_valkey_(!is_redis_ && level >= kValkeyBloomLevel) {}

  [[nodiscard]] RdbType type() const override { return RdbType::kModule; }
  bool Next(size_t budget, std::string& out) override {
    const size_t begin = out.size();
    if (layer_ == 0 && offset_ == 0) BeginFilter(out);
    do {
      const Layer& layer = filter_.layers()[layer_];
      if (offset_ == 0) BeginLayer(layer, out);
      const uint64_t bytes = std::min<uint64_t>(layer.bytes - offset_, std::max<size_t>(budget, 1));
      filter_.ReadBits(layer_, std::exchange(offset_, offset_ + bytes), bytes, out);
      if (offset_ < layer.bytes) return true;
      offset_ = 0;
      if (!is_like_valkey_) PutCounts(layer, out);
      ++layer_;
    } while (layer_ < filter_.size() && out.size() - begin < budget);
    if (layer_ == filter_.size()) PutModuleField(out, ModuleField::kEnd);
    return layer_ < filter_.size();
  }

 private:
  void BeginFilter(std::string& out) const {
    const Shape& shape = filter_.shape();
    PutRdbLength(out, (is_redis_ ? kOfRedis : kOfValkey).bits());
    if (is_redis_) {
      for (const uint64_t number :
           {filter_.items(), uint64_t{filter_.size()}, OptionsOf(shape), uint64_t{shape.expansion}})
        PutModuleUnsigned(out, number);
      return;
    }
    PutModuleUnsigned(out, filter_.size());
    PutModuleUnsigned(out, shape.scales ? shape.expansion : 0);
    PutModuleDouble(out, filter_.layers()[0].error_rate);
    PutModuleDouble(out, shape.tightening);
    const bool is_fixed = std::bit_cast<std::array<uint8_t, 32>>(shape.seed) == kFixedSeed;
    PutModuleUnsigned(out, (is_like_valkey_ ? !is_fixed : shape.has_random_seed) ? 1 : 0);
  }

  void PutCounts(const Layer& layer, std::string& out) const {
    if (!is_redis_) PutModuleUnsigned(out, layer.capacity);
    if (is_redis_ || layer_ + 1 == filter_.size()) PutModuleUnsigned(out, layer.items);
  }

  void BeginLayer(const Layer& layer, std::string& out) const {
    if (is_redis_) {
      PutModuleUnsigned(out, layer.capacity);
      PutModuleDouble(out, layer.error_rate);
      PutModuleUnsigned(out, layer.hashes);
      PutModuleDouble(out, layer.bits_per_item);
      PutModuleUnsigned(out, layer.bits);
      PutModuleUnsigned(out, 0);
      return BeginModuleString(out, layer.bytes);
    }
    if (is_like_valkey_) PutCounts(layer, out);
    BeginModuleString(out, kBitmapHeaderBytes + layer.bytes);
    PutU8(out, kBitmapVersion);
    PutU64(out, layer.bytes);
    PutU32(out, layer.hashes);
    out.append(filter_.shape().seed.data(), filter_.shape().seed.size());
  }

  const Filter& filter_;
  bool is_redis_;
  bool is_like_valkey_;
  size_t layer_ = 0;
  uint64_t offset_ = 0;
};

}  // namespace

bool LoadFilter(RdbType /*type*/, RdbReader& in, Filter& filter) {
  const bool is_valid =
      ModuleId(in.Length()) == kOfRedis ? LoadOfRedis(in, filter) : LoadOfValkey(in, filter);
  return is_valid && TakeModuleField(in, ModuleField::kEnd);
}

std::unique_ptr<RdbValueWriter> WriteFilter(const Collection& filter, const RdbPurpose& purpose) {
  return std::make_unique<FilterWriter>(static_cast<const Filter&>(filter), purpose.level);
}

std::string ChunkHeader(const Filter& filter) {
  std::string out;
  PutU64(out, filter.items());
  PutU32(out, static_cast<uint32_t>(filter.size()));
  PutU32(out, static_cast<uint32_t>(OptionsOf(filter.shape())));
  PutU32(out, filter.shape().expansion);
  for (const Layer& layer : filter.layers()) {
    for (const uint64_t number : {layer.bytes, layer.bits, layer.items}) PutU64(out, number);
    PutFixed(out, layer.error_rate);
    PutFixed(out, layer.bits_per_item);
    PutU32(out, layer.hashes);
    PutU64(out, layer.capacity);
    PutU8(out, 0);
  }
  return out;
}

bool ReadChunkHeader(std::string_view header, Shape& shape, std::vector<Layer>& layers) {
  Reader in(header);
  in.U64();  // the sum of the layers' items
  layers.resize(std::min<size_t>(in.U32(), kMaxLayers + 1));
  const uint32_t options = in.U32();
  if (!MakeRedisShape(options, in.U32(), shape)) return false;
  for (Layer& layer : layers) {
    for (uint64_t* const number : {&layer.bytes, &layer.bits, &layer.items}) *number = in.U64();
    layer.error_rate = in.Fixed<double>();
    layer.bits_per_item = in.Fixed<double>();
    layer.hashes = in.U32();
    layer.capacity = in.U64();
    if (in.U8() != 0) return false;
  }
  return in.Done() && AreValid(layers);
}

uint64_t NextChunk(const Filter& filter, uint64_t cursor, uint64_t most_bytes, std::string& out) {
  uint64_t offset = cursor - 1;
  const size_t layer = filter.LayerAt(offset);
  if (layer == filter.size()) return 0;
  const uint64_t bytes = std::min(filter.layers()[layer].bytes - offset, most_bytes);
  filter.ReadBits(layer, offset, bytes, out);
  return cursor + bytes;
}

}  // namespace kvorum::store::bloom
