// SPDX-License-Identifier: Apache-2.0
//
// Vectors as numbers, and their exact distances. All nodes compute the same bits.
#pragma once

#include <cfloat>
#include <cmath>
#include <cstddef>
#include <optional>
#include <span>
#include <string_view>
#include <vector>

#include "store/search/schema.h"

namespace kvorum::store::search {

using Vector = std::vector<double>;

[[nodiscard]] size_t BytesOf(const VectorType& type);
// False: the size is wrong, or an element is not finite or beyond the range of FLOAT32, where its
// square could overflow.
[[nodiscard]] bool DecodeVector(const VectorType& type, std::string_view bytes, Vector& vector);
// The nearest value that the element can have. Nothing: the number is beyond its range, or has a
// fraction that an integer cannot have.
[[nodiscard]] std::optional<double> RoundTo(Element element, double number);

[[nodiscard]] double DotProduct(std::span<const double> a, std::span<const double> b);
// L2 is the square of the Euclidean distance. A zero vector has the cosine distance 1.
[[nodiscard]] double DistanceOf(Metric metric, std::span<const double> a,
                                std::span<const double> b);
// As in Redis, only the distances of FLOAT64 have more digits than a FLOAT32. It keeps the order.
[[nodiscard]] inline double RoundDistance(Element element, double distance) {
  const bool rounds = element != Element::kFloat64 && std::abs(distance) <= FLT_MAX;
  return rounds ? static_cast<float>(distance) : distance;
}

}  // namespace kvorum::store::search
