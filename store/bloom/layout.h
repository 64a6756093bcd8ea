// SPDX-License-Identifier: Apache-2.0
//
// The parameters of a scalable Bloom filter (Almeida et al., 2007). Items cannot be hashed again,
// so an imported filter must keep the sizes and the hash function of its origin.
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <span>
#include <string_view>

namespace kvorum::store::bloom {

// These limits are replicated behaviour (docs/limits.md).
inline constexpr uint64_t kMaxFilterBytes = uint64_t{512} << 20;
inline constexpr size_t kMaxLayers = 1024;
inline constexpr uint32_t kMaxHashes = 1024;
inline constexpr uint64_t kMaxProbes = uint64_t{1} << 28;  // of one command

// Persisted in snapshots: append-only.
enum class Origin : uint8_t { kRedis, kValkey };

struct Layer {
  uint64_t capacity = 0;
  uint64_t items = 0;
  uint64_t bits = 0;
  uint64_t bytes = 0;
  double error_rate = 0;
  double bits_per_item = 0;  // only stored for RedisBloom
  uint32_t hashes = 0;

  [[nodiscard]] bool IsValid() const;
};

// The parameters of all layers of a filter.
struct Shape {
  Origin origin = Origin::kRedis;
  bool scales = true;
  uint32_t expansion = 2;
  double tightening = 0.5;  // each layer's error rate is this share of the last one's
  // Only for Origin::kValkey.
  bool has_random_seed = false;
  std::array<char, 32> seed{};

  [[nodiscard]] bool IsValid() const;
  // Nothing: the layer would exceed a limit.
  [[nodiscard]] std::optional<Layer> FirstLayer(uint64_t capacity, double error_rate) const;
  [[nodiscard]] std::optional<Layer> LayerAfter(const Layer& last) const;
};

// Whether a filter may have these layers.
[[nodiscard]] bool AreValid(std::span<const Layer> layers);

// The bits of one item.
class Probes {
 public:
  Probes(const Shape& shape, std::string_view item);

  [[nodiscard]] uint64_t Position(uint32_t number, const Layer& layer) const {
    constexpr uint64_t kLargestPrime = UINT64_MAX - 58;
    const uint64_t hash = first_ + number * second_;
    if (origin_ == Origin::kRedis) return hash % layer.bits;
    return (number == 0 ? first_ : number == 1 ? second_ : hash % kLargestPrime) % layer.bits;
  }

 private:
  Origin origin_;
  uint64_t first_;
  uint64_t second_;
};

}  // namespace kvorum::store::bloom
