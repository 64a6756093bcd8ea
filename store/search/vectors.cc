// SPDX-License-Identifier: Apache-2.0
#include "store/search/vectors.h"

#include <algorithm>
#include <array>
#include <bit>
#include <cfloat>
#include <cmath>
#include <cstring>
#include <functional>

#include "base/widest_vectors.h"
#include "store/json/narrow_float.h"

namespace kvorum::store::search {
namespace {

constexpr size_t kElementBytes[] = {2, 2, 4, 8, 1, 1};

template <class Stored, class Convert>
bool DecodeAs(std::string_view bytes, Vector& vector, const Convert& convert) {
  return WithWidestVectors([&, from = bytes.data(), to = std::span(vector)] {
    uint64_t are_all_valid = 1;
    for (size_t i = 0; i < to.size(); ++i) {
      Stored stored;
      std::memcpy(&stored, from + i * sizeof(stored), sizeof(stored));
      const double element = convert(stored);
      to[i] = element;
      are_all_valid &= std::abs(element) <= FLT_MAX ? 1U : 0U;
    }
    return are_all_valid != 0;
  });
}

double OfFloat16(uint16_t bits) {
  constexpr uint32_t kExponent = 0x7C00;
  if ((bits & kExponent) == kExponent) return HUGE_VAL;
  // The fields move to their places in a double, and the factor corrects the bias.
  const uint64_t moved = uint64_t{bits & 0x8000U} << 48 | uint64_t{bits & 0x7FFFU} << 42;
  return std::bit_cast<double>(moved) * 0x1p1008;
}

std::optional<double> RoundToFloat(json::FloatType type, double number) {
  const int bias = (1 << (type.exponent_bits - 1)) - 1;
  int exponent = 0;
  std::frexp(number, &exponent);
  const int last_bit = std::max(exponent, 2 - bias) - type.precision;
  const double rounded = std::ldexp(std::nearbyint(std::ldexp(number, -last_bit)), last_bit);
  return std::abs(rounded) < std::ldexp(1.0, bias + 1) ? std::optional(rounded) : std::nullopt;
}

// Several sums side by side, so that the compiler can use vectors without changing the order.
template <class Term>
double SumOf(std::span<const double> a, std::span<const double> b, const Term& term) {
  return WithWidestVectors([a, b, term] {
    constexpr size_t kLanes = 16;
    std::array<double, kLanes> sums{};
    size_t i = 0;
    for (; i + kLanes <= a.size(); i += kLanes) {
      // Unrolled, g++ would vectorize the outer loop instead, with shuffles.
#pragma GCC unroll 1
      for (size_t lane = 0; lane < kLanes; ++lane) sums[lane] += term(a[i + lane], b[i + lane]);
    }
    double sum = 0;
    for (; i < a.size(); ++i) sum += term(a[i], b[i]);
    for (const double part : sums) sum += part;
    return sum;
  });
}

}  // namespace

size_t BytesOf(const VectorType& type) {
  return type.dimensions * kElementBytes[static_cast<size_t>(type.element)];
}

bool DecodeVector(const VectorType& type, std::string_view bytes, Vector& vector) {
  if (bytes.size() != BytesOf(type)) return false;
  vector.resize(type.dimensions);
  const auto as_it_is = [](auto stored) { return static_cast<double>(stored); };
  switch (type.element) {
    case Element::kFloat16:
      return DecodeAs<uint16_t>(bytes, vector, OfFloat16);
    case Element::kBfloat16:
      return DecodeAs<uint16_t>(bytes, vector, [](uint16_t bits) {
        return static_cast<double>(std::bit_cast<float>(uint32_t{bits} << 16));
      });
    case Element::kFloat32:
      return DecodeAs<float>(bytes, vector, as_it_is);
    case Element::kFloat64:
      return DecodeAs<double>(bytes, vector, as_it_is);
    case Element::kInt8:
      return DecodeAs<int8_t>(bytes, vector, as_it_is);
    case Element::kUint8:
      return DecodeAs<uint8_t>(bytes, vector, as_it_is);
  }
  return false;
}

std::optional<double> RoundTo(Element element, double number) {
  if (!(std::abs(number) <= FLT_MAX)) return std::nullopt;
  const auto whole = [number](double least, double most) {
    const bool fits = number >= least && number <= most && number == std::floor(number);
    return fits ? std::optional(number) : std::nullopt;
  };
  switch (element) {
    case Element::kFloat16:
      return RoundToFloat(json::kFloat16, number);
    case Element::kBfloat16:
      return RoundToFloat(json::kBfloat16, number);
    case Element::kFloat32:
      return static_cast<float>(number);
    case Element::kInt8:
      return whole(INT8_MIN, INT8_MAX);
    case Element::kUint8:
      return whole(0, UINT8_MAX);
    case Element::kFloat64:
      break;
  }
  return number;
}

double DotProduct(std::span<const double> a, std::span<const double> b) {
  return SumOf(a, b, std::multiplies<>());
}

double DistanceOf(Metric metric, std::span<const double> a, std::span<const double> b) {
  if (metric == Metric::kL2)
    return SumOf(a, b, [](double x, double y) { return (x - y) * (x - y); });
  const double product = DotProduct(a, b);
  if (metric == Metric::kInnerProduct) return 1 - product;
  const double norms = std::sqrt(DotProduct(a, a) * DotProduct(b, b));
  return norms == 0 ? 1 : std::clamp(1 - product / norms, 0.0, 2.0);
}

}  // namespace kvorum::store::search
