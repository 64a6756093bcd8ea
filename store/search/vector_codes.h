// SPDX-License-Identifier: Apache-2.0
//
// One byte for each dimension of a field's vectors. They give a lower bound of a distance, so that
// a query reads only few exact vectors from their keys, and still finds the exact result.
//
// A vector x is rotated, which spreads a few large coordinates over many, and is rounded to x' with
// the error r. A query q becomes q' alike, with 16 bits. By the Cauchy-Schwarz inequality,
//
//   q.x <= q'.x' + |q| |r| + |r_q| (|x| + |r|)
//
// Each of the three distances falls as q.x grows.
#pragma once

#include <cstddef>
#include <cstdint>
#include <deque>
#include <span>
#include <vector>

#include "store/search/schema.h"
#include "store/search/slots.h"

namespace kvorum::store::search {

// Of a rounded vector.
struct Rounding {
  double scale = 0;
  double norm = 0;   // of the exact vector
  double error = 0;  // the norm of the difference
};

class VectorProbe {
 public:
  explicit VectorProbe(std::span<const double> query);

 private:
  friend class VectorCodes;

  std::vector<int16_t> codes_;
  Rounding rounding_;
};

class VectorCodes {
 public:
  explicit VectorCodes(const VectorType& type);

  void Add(RowId row, std::span<const double> vector);
  // False: the row had no vector.
  bool Remove(RowId row);
  [[nodiscard]] bool Has(RowId row) const { return rows_.Has(row); }
  [[nodiscard]] size_t size() const { return size_; }
  [[nodiscard]] size_t bytes_per_vector() const { return stride_ + sizeof(uint32_t); }

  // The row must have a vector. The result is never above DistanceOf.
  [[nodiscard]] double LeastDistance(const VectorProbe& probe, RowId row) const;
  // The same for several rows. It is -inf for a row without a vector.
  void LeastDistances(const VectorProbe& probe, std::span<const RowId> rows,
                      std::span<double> least) const;
  void Prefetch(RowId row) const;

  // For the end of its life. False: nothing was left.
  bool DestroySome();

 private:
  // Vectors lie side by side, so that the processor fetches ahead in a scan.
  struct Chunk {
    std::vector<char> bytes;
    uint32_t used = 0;
  };
  struct Place {};

  [[nodiscard]] size_t OffsetOf(uint32_t place) const {
    return (place & ((1U << chunk_bits_) - 1)) * stride_;
  }
  [[nodiscard]] const char* At(RowId row) const {
    const uint32_t place = place_of_[row];
    return chunks_[place >> chunk_bits_].bytes.data() + OffsetOf(place);
  }

  [[nodiscard]] double LeastDistanceAt(const VectorProbe& probe, const char* at) const;

  Metric metric_;
  size_t stride_;  // a Rounding and the codes
  unsigned chunk_bits_;
  size_t size_ = 0;
  Bits rows_;
  std::deque<uint32_t> place_of_;  // by row
  Slots<Place> places_;
  std::vector<Chunk> chunks_;
};

}  // namespace kvorum::store::search
