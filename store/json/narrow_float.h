// SPDX-License-Identifier: Apache-2.0
//
// Floats of 16 and 32 bits, for JSON.SET ... FPHA and for Redis's typed arrays. Documents store
// doubles.
#pragma once

#include <cstdint>
#include <optional>

namespace kvorum::store::json {

struct FloatType {
  int precision;  // in bits, with the hidden one
  int exponent_bits;
};
inline constexpr FloatType kFloat16{11, 5};
inline constexpr FloatType kBfloat16{8, 8};
inline constexpr FloatType kFloat32{24, 8};
inline constexpr FloatType kFloat64{53, 11};

// The exact value of these bits. Nothing: it is not finite.
[[nodiscard]] std::optional<double> DecodeFloat(uint64_t bits, FloatType type);
// Rounds to the type, and returns the shortest decimal that identifies the result in that type.
// Nothing: the value is beyond its range.
[[nodiscard]] std::optional<double> ShortestIn(FloatType type, double value);

}  // namespace kvorum::store::json
