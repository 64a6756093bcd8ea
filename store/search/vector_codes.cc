// SPDX-License-Identifier: Apache-2.0
#include "store/search/vector_codes.h"

#include <algorithm>
#include <array>
#include <bit>
#include <cmath>
#include <cstring>

#include "base/prefetch.h"
#include "base/widest_vectors.h"
#include "store/search/vectors.h"

namespace kvorum::store::search {
namespace {

constexpr size_t kBlock = 64;
constexpr size_t kChunkBytes = size_t{128} << 10;
// Below this norm, squares may underflow, so the codes prove nothing.
constexpr double kLeastNorm = 1e-60;

size_t Padded(size_t dimensions) { return (dimensions + kBlock - 1) / kBlock * kBlock; }

// The factor makes the transform keep norms. Without the signs, it would concentrate a constant
// vector in one coordinate.
constexpr std::array<double, kBlock> kSignedFactors = [] {
  constexpr uint64_t kSigns = 0x9E3779B97F4A7C15;
  std::array<double, kBlock> factors{};
  for (size_t i = 0; i < kBlock; ++i) factors[i] = (kSigns >> i & 1) != 0 ? 0.125 : -0.125;
  return factors;
}();

// The Walsh-Hadamard transform, with the same access pattern in each of its steps.
void RotateBlock(double* block) {
  std::array<double, kBlock> other;
  const auto step = [](const double* from, double* to) {
    for (size_t i = 0; i < kBlock / 2; ++i) {
      to[2 * i] = from[i] + from[i + kBlock / 2];
      to[2 * i + 1] = from[i] - from[i + kBlock / 2];
    }
  };
  for (size_t i = 0; i < kBlock; ++i) block[i] *= kSignedFactors[i];
  for (size_t size = 1; size < kBlock; size *= 4) {
    step(block, other.data());
    step(other.data(), block);
  }
}

// The codes are at most `most_code` each, and about `most_sum` together.
template <class Code>
Rounding RoundVector(std::span<const double> exact, double most_code, double most_sum,
                     Code* codes) {
  Vector rotated(Padded(exact.size()));
  std::ranges::copy(exact, rotated.begin());
  for (size_t at = 0; at < rotated.size(); at += kBlock) RotateBlock(&rotated[at]);
  Rounding rounding{.norm = std::sqrt(DotProduct(rotated, rotated))};
  if (rounding.norm < kLeastNorm) {
    std::fill_n(codes, rotated.size(), 0);
    return rounding;
  }
  int64_t largest_bits = 0;  // positive doubles are ordered like their bits
  for (const double value : rotated)
    largest_bits = std::max(largest_bits, std::bit_cast<int64_t>(value) & INT64_MAX);
  const double sum_bound = rounding.norm * std::sqrt(static_cast<double>(rotated.size()));
  rounding.scale = std::max(std::bit_cast<double>(largest_bits) / most_code, sum_bound / most_sum);
  const double inverse = 1 / rounding.scale;
  for (size_t i = 0; i < rotated.size(); ++i) {
    const auto code = static_cast<int32_t>(rotated[i] * inverse + std::copysign(0.5, rotated[i]));
    codes[i] = static_cast<Code>(code);
    rotated[i] -= code * rounding.scale;
  }
  rounding.error = std::sqrt(DotProduct(rotated, rotated));
  return rounding;
}

int32_t DotOfCodes(const int8_t* vector, std::span<const int16_t> query) {
  int32_t sum = 0;
  // The mask tells the compiler that there is no remainder.
  for (size_t i = 0; i < (query.size() & ~(kBlock - 1)); ++i) sum += vector[i] * query[i];
  return sum;
}

}  // namespace

VectorProbe::VectorProbe(std::span<const double> query) : codes_(Padded(query.size())) {
  // A dot product must fit into 32 bits, also after each code was rounded up.
  constexpr double kMostSum = 2e9 / INT8_MAX;
  rounding_ = RoundVector(query, INT16_MAX, kMostSum, codes_.data());
}

VectorCodes::VectorCodes(const VectorType& type)
    : metric_(type.metric),
      stride_(sizeof(Rounding) + Padded(type.dimensions)),
      chunk_bits_(static_cast<unsigned>(std::bit_width(kChunkBytes / stride_)) - 1) {}

void VectorCodes::Add(RowId row, std::span<const double> vector) {
  const uint32_t place = places_.Take();
  if (row >= place_of_.size()) place_of_.resize(row + 1);
  place_of_[row] = place;
  rows_.Add(row);
  ++size_;
  chunks_.resize(std::max<size_t>(chunks_.size(), (place >> chunk_bits_) + 1));
  Chunk& chunk = chunks_[place >> chunk_bits_];
  ++chunk.used;
  // The first chunk grows with its vectors, because there may be thousands of small fields.
  const size_t bytes =
      &chunk == chunks_.data() ? OffsetOf(place) + stride_ : stride_ << chunk_bits_;
  if (chunk.bytes.size() < bytes) chunk.bytes.resize(bytes);
  char* const at = chunk.bytes.data() + OffsetOf(place);
  const Rounding rounding = WithWidestVectors([&] {
    return RoundVector(vector, INT8_MAX, HUGE_VAL,
                       reinterpret_cast<int8_t*>(at + sizeof(Rounding)));
  });
  std::memcpy(at, &rounding, sizeof(rounding));
}

bool VectorCodes::Remove(RowId row) {
  if (!rows_.Remove(row)) return false;
  --size_;
  places_.Release(place_of_[row]);
  Chunk& chunk = chunks_[place_of_[row] >> chunk_bits_];
  if (--chunk.used == 0) chunk.bytes = std::vector<char>();
  return true;
}

double VectorCodes::LeastDistance(const VectorProbe& probe, RowId row) const {
  return WithWidestVectors([&] { return LeastDistanceAt(probe, At(row)); });
}

void VectorCodes::LeastDistances(const VectorProbe& probe, std::span<const RowId> rows,
                                 std::span<double> least) const {
  WithWidestVectors([&] {
    for (size_t i = 0; i < rows.size(); ++i) {
      // The processor does not fetch ahead across pages.
      constexpr RowId kAhead = 6;
      Prefetch(rows[i] + kAhead);
      least[i] = Has(rows[i]) ? LeastDistanceAt(probe, At(rows[i])) : -HUGE_VAL;
    }
  });
}

double VectorCodes::LeastDistanceAt(const VectorProbe& probe, const char* at) const {
  constexpr double kMargin = 1e-9;  // far above the rounding errors of doubles
  Rounding x;
  std::memcpy(&x, at, sizeof(x));
  const Rounding& q = probe.rounding_;
  if (x.scale == 0 || q.scale == 0) return -HUGE_VAL;
  const int32_t dot = DotOfCodes(reinterpret_cast<const int8_t*>(at + sizeof(x)), probe.codes_);
  const double most_product = dot * x.scale * q.scale + q.norm * x.error +
                              q.error * (x.norm + x.error) + kMargin * q.norm * x.norm;
  switch (metric_) {
    case Metric::kL2:
      return (q.norm * q.norm + x.norm * x.norm) * (1 - kMargin) - 2 * most_product;
    case Metric::kInnerProduct:
      return 1 - most_product;
    case Metric::kCosine:
      break;
  }
  return 1 - most_product / (q.norm * x.norm);
}

void VectorCodes::Prefetch(RowId row) const {
  constexpr size_t kLineBytes = 64;
  constexpr size_t kMostBytes = 2048;
  if (!Has(row)) return;
  const char* const at = At(row);
  for (size_t i = 0; i < std::min(stride_, kMostBytes); i += kLineBytes) PrefetchLine(at + i);
}

bool VectorCodes::DestroySome() {
  if (chunks_.empty()) return false;
  chunks_.pop_back();
  return true;
}

}  // namespace kvorum::store::search
