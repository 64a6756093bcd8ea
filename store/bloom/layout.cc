// SPDX-License-Identifier: Apache-2.0
#include "store/bloom/layout.h"

#include <algorithm>
#include <bit>
#include <cmath>
#include <cstring>

#include "store/command/murmur.h"
#include "store/command/same_math.h"

namespace kvorum::store::bloom {
namespace {

// With RedisBloom's digits, on which its sizes depend.
constexpr double kLn2 = 0.693147180559945;
constexpr double kLn2Squared = 0.480453013918201;

// SipHash-1-3 (Aumasson and Bernstein, 2012) of the item's length and the item. OpenSSL has it, but
// not in all configurations, and replicas must agree.
uint64_t SipHashOf(const char* key, std::string_view item) {
  uint64_t k[2];
  std::memcpy(k, key, sizeof(k));
  uint64_t v[] = {k[0] ^ 0x736f6d6570736575, k[1] ^ 0x646f72616e646f6d, k[0] ^ 0x6c7967656e657261,
                  k[1] ^ 0x7465646279746573};
  const auto mix = [&v](int to, int from, int bits) {
    v[to] += v[from];
    v[from] = std::rotl(v[from], bits) ^ v[to];
  };
  const auto absorb = [&](uint64_t word) {
    v[3] ^= word;
    mix(0, 1, 13);
    v[0] = std::rotl(v[0], 32);
    mix(2, 3, 16);
    mix(0, 3, 21);
    mix(2, 1, 17);
    v[2] = std::rotl(v[2], 32);
    v[0] ^= word;
  };
  const uint64_t length_byte = (item.size() + sizeof(uint64_t)) << 56;
  absorb(item.size());
  for (bool is_last = false; !is_last;) {
    uint64_t word = 0;
    const size_t bytes = item.copy(reinterpret_cast<char*>(&word), sizeof(word));
    item.remove_prefix(bytes);
    is_last = bytes < sizeof(word);
    absorb(is_last ? word | length_byte : word);
  }
  v[2] ^= 0xff;
  for (int round = 0; round < 3; ++round) absorb(0);
  return v[0] ^ v[1] ^ v[2] ^ v[3];
}

std::optional<Layer> LayerOf(Origin origin, uint64_t capacity, double error_rate) {
  Layer layer{.capacity = capacity, .error_rate = error_rate};
  const double per_item = -SameLog(error_rate) / kLn2Squared;
  const double bits = static_cast<double>(capacity) * per_item;
  if (!(bits <= 8 * kMaxFilterBytes)) return std::nullopt;
  if (origin == Origin::kRedis) {
    layer.bits_per_item = per_item;
    layer.bytes = (std::max<uint64_t>(static_cast<uint64_t>(bits), 1) + 63) / 64 * 8;
    layer.hashes = static_cast<uint32_t>(std::ceil(kLn2 * per_item));
  } else {
    layer.bytes = static_cast<uint64_t>(std::ceil(bits / 8));
    const double hashes =
        kLn2 * static_cast<double>(8 * layer.bytes) / static_cast<double>(capacity);
    layer.hashes = std::max<uint32_t>(static_cast<uint32_t>(std::round(hashes)), 1);
  }
  layer.bits = 8 * layer.bytes;
  return layer.IsValid() ? std::optional(layer) : std::nullopt;
}

}  // namespace

bool Layer::IsValid() const {
  return capacity > 0 && capacity <= INT64_MAX / kMaxLayers &&
         items <= INT64_MAX / kMaxLayers / 2 && bytes <= kMaxFilterBytes && bits > 0 &&
         bits <= 8 * bytes && hashes > 0 && hashes <= kMaxHashes && error_rate > 0 &&
         error_rate < 1 && std::isfinite(bits_per_item);
}

bool Shape::IsValid() const {
  return origin <= Origin::kValkey && (!scales || expansion > 0) && tightening > 0 &&
         tightening < 1;
}

// RedisBloom gives the first of several layers half the rate, so that their sum stays below it.
std::optional<Layer> Shape::FirstLayer(uint64_t capacity, double error_rate) const {
  return LayerOf(origin, capacity,
                 origin == Origin::kRedis && scales ? error_rate * tightening : error_rate);
}

std::optional<Layer> Shape::LayerAfter(const Layer& last) const {
  uint64_t capacity = 0;
  if (__builtin_mul_overflow(last.capacity, expansion, &capacity)) return std::nullopt;
  return LayerOf(origin, capacity, last.error_rate * tightening);
}

bool AreValid(std::span<const Layer> layers) {
  uint64_t bytes = 0;
  for (const Layer& layer : layers) {
    if (!layer.IsValid()) return false;
    bytes += layer.bytes;
  }
  return !layers.empty() && layers.size() <= kMaxLayers && bytes <= kMaxFilterBytes;
}

Probes::Probes(const Shape& shape, std::string_view item) : origin_(shape.origin) {
  constexpr uint64_t kRedisSeed = 0xc6a4a7935bd1e995;
  const bool is_redis = origin_ == Origin::kRedis;
  first_ = is_redis ? Murmur64(item, kRedisSeed) : SipHashOf(shape.seed.data(), item);
  second_ = is_redis ? Murmur64(item, first_)
                     : SipHashOf(shape.seed.data() + shape.seed.size() / 2, item);
}

}  // namespace kvorum::store::bloom
