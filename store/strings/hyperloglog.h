// SPDX-License-Identifier: Apache-2.0
//
// A HyperLogLog (Flajolet and others, 2007) estimates how many different elements there were, in at
// most 12 KiB and with an error of 0.81 %. The bytes are Redis's own, so such strings can go from
// one to the other with GET and SET.
//
//   "HYLL" | form 1 | zeroes 3 | estimate 8, its top bit: not valid | registers
//
//   dense    16384 registers of 6 bits
//   sparse   runs of equal registers:  00llllll           l + 1 zeroes
//                                      01llllll llllllll  l + 1 zeroes
//                                      1vvvvvll           l + 1 registers of value v + 1
//
// The hash of an element chooses a register. The register keeps the longest run of zeroes that was
// seen in the rest of such hashes. Redis joins runs only near the one that has changed, and so does
// this class. So the same elements in the same order give the same bytes.
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>

namespace kvorum::store {

class HyperLogLog {
 public:
  static constexpr size_t kRegisters = 16384;
  using Registers = std::array<uint8_t, kRegisters>;

  // An estimate of no elements.
  HyperLogLog();
  // `bytes` must pass LooksValid.
  explicit HyperLogLog(std::string_view bytes) : bytes_(bytes) {}

  // Checks what can be checked without reading the registers.
  static bool LooksValid(std::string_view bytes);
  static bool IsDense(std::string_view bytes);
  // Whether Add would leave these dense `bytes` as they are.
  static bool DenseCovers(std::string_view bytes, std::string_view element);
  // Raises each of `registers` to the one in `bytes`, which must pass LooksValid. False: malformed.
  static bool Merge(std::string_view bytes, Registers& registers);
  static uint64_t Estimate(const Registers& registers);
  // The estimate that is stored in `bytes`. False: there is none.
  static bool KeptEstimate(std::string_view bytes, uint64_t& estimate);

  [[nodiscard]] const std::string& bytes() const { return bytes_; }

  enum class Outcome : uint8_t { kSame, kChanged, kMalformed };
  Outcome Add(std::string_view element);
  // Raises one register to `value`.
  Outcome Raise(size_t index, uint8_t value);
  // Takes the dense form, with these registers.
  void AssignDense(const Registers& registers);
  // Raises each register of the value at `own` to the one in `other`. Both values are dense.
  static void RaiseDense(char* own, std::string_view other);
  void RaiseDense(std::string_view other) { RaiseDense(bytes_.data(), other); }
  static void ForgetEstimate(char* own);
  void ForgetEstimate() { ForgetEstimate(bytes_.data()); }

 private:
  // False: malformed.
  bool MakeDense();
  Outcome RaiseSparse(size_t index, uint8_t value);
  void JoinRuns(size_t at);

  std::string bytes_;
};

}  // namespace kvorum::store
