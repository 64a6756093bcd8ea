// SPDX-License-Identifier: Apache-2.0
#include "store/strings/hyperloglog.h"

#include <algorithm>
#include <bit>
#include <cmath>
#include <cstring>
#include <limits>

#include <utility>
#include "base/truncate.h"
#include "store/command/murmur.h"
#include "store/strings/vectors.h"
#include "store/tree/shapes.h"

namespace kvorum::store {

namespace {

constexpr size_t kHeaderBytes = 16;
constexpr size_t kFormAt = 4;
constexpr size_t kEstimateAt = 8;
constexpr uint8_t kEstimateInvalid = 0x80;  // in the last byte of the header
constexpr char kDense = 0;
constexpr char kSparse = 1;

constexpr unsigned kIndexBits = 14;
constexpr unsigned kValueBits = 64 - kIndexBits;
constexpr unsigned kRegisterBits = 6;
constexpr unsigned kMostValue = 63;
constexpr size_t kDenseBytes = kHeaderBytes + HyperLogLog::kRegisters * kRegisterBits / 8;

constexpr uint8_t kMostSparseValue = 32;
constexpr size_t kMostValueRun = 4;
constexpr size_t kMostShortZeroRun = 64;

uint8_t ByteAt(std::string_view bytes, size_t at) { return static_cast<uint8_t>(bytes[at]); }

// With the seed of Redis.
uint64_t HashOf(std::string_view element) { return Murmur64(element, 0xadc83b19ULL); }

uint8_t DenseAt(std::string_view registers, size_t index) {
  const size_t byte = index * kRegisterBits / 8;
  const size_t shift = index * kRegisterBits % 8;
  unsigned value = ByteAt(registers, byte) >> shift;
  if (shift > 8 - kRegisterBits) value |= unsigned{ByteAt(registers, byte + 1)} << (8 - shift);
  return value & kMostValue;
}

void SetDense(char* registers, size_t index, uint8_t value) {
  const size_t byte = index * kRegisterBits / 8;
  const size_t shift = index * kRegisterBits % 8;
  const auto put = [&](size_t at, unsigned mask, unsigned bits) {
    registers[at] = static_cast<char>((static_cast<uint8_t>(registers[at]) & ~mask) | bits);
  };
  put(byte, (kMostValue << shift) & 0xFF, (unsigned{value} << shift) & 0xFF);
  if (shift > 8 - kRegisterBits) {
    put(byte + 1, kMostValue >> (8 - shift), unsigned{value} >> (8 - shift));
  }
}

// Raises `registers` to those of a dense string. Six bytes of it become eight registers.
[[gnu::always_inline]] inline void MergeDense(const char* bytes, uint8_t* __restrict registers) {
  // Each word begins two bytes early, so the last one ends with the string.
  const auto word_at = [bytes](size_t index) {
    uint64_t word = 0;
    std::memcpy(&word, bytes + kHeaderBytes - 2 + index / 8 * kRegisterBits, sizeof(word));
    return word;
  };
  for (size_t i = 0; i < HyperLogLog::kRegisters; i += kVectorBytes) {
    WordVector v = {word_at(i), word_at(i + 8), word_at(i + 16), word_at(i + 24)};
    v = (v >> 16 & 0x0000000000FFFFFFU) | (v >> 8 & 0x00FFFFFF00000000U);
    v = (v & 0x00000FFF00000FFFU) | (v << 4 & 0x0FFF00000FFF0000U);
    v = (v & 0x003F003F003F003FU) | (v << 2 & 0x3F003F003F003F00U);
    uint8_t own[kVectorBytes];
    std::memcpy(own, &v, kVectorBytes);
    for (size_t k = 0; k < kVectorBytes; ++k) registers[i + k] = std::max(registers[i + k], own[k]);
  }
}

// The opposite. Writes two bytes more than the registers need.
[[gnu::always_inline]] inline void PackDense(const uint8_t* registers, char* out) {
  for (size_t i = 0; i < HyperLogLog::kRegisters; i += kVectorBytes) {
    WordVector v;
    std::memcpy(&v, registers + i, kVectorBytes);
    v = (v & 0x003F003F003F003FU) | (v & 0x3F003F003F003F00U) >> 2;
    v = (v & 0x00000FFF00000FFFU) | (v & 0x0FFF00000FFF0000U) >> 4;
    v = (v & 0x0000000000FFFFFFU) | (v & 0x00FFFFFF00000000U) >> 8;
    for (size_t lane = 0; lane < 4; ++lane, out += kRegisterBits) {
      const uint64_t word = v[lane];
      std::memcpy(out, &word, sizeof(word));
    }
  }
}

// Registers and vectors begin together again after so many bytes.
constexpr size_t kBlockBytes = 3 * kVectorBytes;
// For each word of a block: the top bits of the registers that lie in that word alone.
constexpr auto kTopBits = [] {
  std::array<uint64_t, kBlockBytes / 8> words{};
  for (size_t bit = 0; bit < 8 * kBlockBytes; bit += kRegisterBits) {
    const size_t top = bit % 64 + kRegisterBits - 1;
    if (top < 64) words[bit / 64] |= uint64_t{1} << top;
  }
  return words;
}();

// Raises the packed registers of a block, except those that lie in two words.
[[gnu::always_inline]] inline void RaiseBlock(char* own, const char* other) {
  for (size_t at = 0; at < kBlockBytes; at += kVectorBytes) {
    WordVector a;
    WordVector b;
    WordVector tops;
    std::memcpy(&a, own + at, kVectorBytes);
    std::memcpy(&b, other + at, kVectorBytes);
    std::memcpy(&tops, &kTopBits[at / 8], kVectorBytes);
    const WordVector lows = tops - (tops >> (kRegisterBits - 1));
    // The average of b and the complement of a has its top bit set where b is greater.
    const WordVector only_b = ~a & b & (tops | lows);
    const WordVector greater = (only_b + (~((a ^ b) >> 1) & lows)) & tops;
    a ^= (a ^ b) & ((greater << 1) - (greater >> (kRegisterBits - 1)));
    std::memcpy(own + at, &a, kVectorBytes);
  }
}

// How many registers have each value. Few values occur, so one pass of vectors for each of them is
// faster than one increment for each register.
[[gnu::always_inline]] inline std::array<int, kMostValue + 1> CountValues(
    const HyperLogLog::Registers& registers) {
  constexpr size_t kLanes = 128;
  static_assert(HyperLogLog::kRegisters / kLanes <= UINT8_MAX);
  uint8_t value = kMostValue;
  for (const uint8_t one : registers) value = std::min(value, one);
  std::array<int, kMostValue + 1> with_value{};
  for (int left = HyperLogLog::kRegisters; left > 0; left -= with_value[value++]) {
    std::array<uint8_t, kLanes> counts{};
    for (size_t at = 0; at < registers.size(); at += kLanes) {
      for (size_t i = 0; i < kLanes; ++i)
        counts[i] = static_cast<uint8_t>(counts[i] + (registers[at + i] == value ? 1 : 0));
    }
    for (const uint8_t count : counts) with_value[value] += count;
  }
  return with_value;
}

// The register that an element chooses, and its value for that register.
std::pair<size_t, uint8_t> RegisterOf(std::string_view element) {
  const uint64_t hash = HashOf(element);
  const uint64_t rest = hash >> kIndexBits | uint64_t{1} << kValueBits;
  return {hash % HyperLogLog::kRegisters, static_cast<uint8_t>(std::countr_zero(rest) + 1)};
}

// Equal registers of the sparse form.
struct Run {
  uint8_t value = 0;
  size_t length = 0;  // 0: malformed
  size_t bytes = 1;
};

Run RunAt(std::string_view bytes, size_t at) {
  const uint8_t byte = ByteAt(bytes, at);
  if ((byte & 0x80) != 0) {
    return {static_cast<uint8_t>(((byte >> 2) & 0x1F) + 1), (byte & 3U) + 1U, 1};
  }
  if ((byte & 0x40) == 0) return {0, (byte & 0x3FU) + 1U, 1};
  if (at + 1 == bytes.size()) return {};
  return {0, ((byte & 0x3FU) << 8 | ByteAt(bytes, at + 1)) + 1U, 2};
}

void AppendRun(std::string& out, uint8_t value, size_t length) {
  if (length == 0) return;
  const size_t more = length - 1;
  if (value > 0) {
    out.push_back(static_cast<char>(0x80U | static_cast<unsigned>(value - 1) << 2 | more));
  } else if (length <= kMostShortZeroRun) {
    out.push_back(static_cast<char>(more));
  } else {
    out.push_back(static_cast<char>(0x40U | more >> 8));
    out.push_back(static_cast<char>(more & 0xFF));
  }
}

// The two series of Ertl's estimator ("New cardinality estimation algorithms for HyperLogLog
// sketches", 2017). They use only arithmetic and square roots, which are the same on all
// processors.
double Sigma(double x) {
  if (x == 1) return std::numeric_limits<double>::infinity();
  double weight = 1;
  double sum = x;
  for (double before = -1; sum != before; weight += weight) {
    x *= x;
    before = sum;
    sum += x * weight;
  }
  return sum;
}
double Tau(double x) {
  if (x == 0 || x == 1) return 0;
  double weight = 1;
  double sum = 1 - x;
  for (double before = -1; sum != before;) {
    x = std::sqrt(x);
    before = sum;
    weight *= 0.5;
    sum -= (1 - x) * (1 - x) * weight;
  }
  return sum / 3;
}

}  // namespace

HyperLogLog::HyperLogLog() : bytes_("HYLL") {
  bytes_.resize(kHeaderBytes);
  bytes_[kFormAt] = kSparse;
  AppendRun(bytes_, 0, kRegisters);
}

bool HyperLogLog::LooksValid(std::string_view bytes) {
  if (bytes.size() < kHeaderBytes || !bytes.starts_with("HYLL")) return false;
  return bytes[kFormAt] == kSparse || (bytes[kFormAt] == kDense && bytes.size() == kDenseBytes);
}

bool HyperLogLog::IsDense(std::string_view bytes) { return bytes[kFormAt] == kDense; }

bool HyperLogLog::Merge(std::string_view bytes, Registers& registers) {
  if (IsDense(bytes)) {
    WithWidestVectors([&] { MergeDense(bytes.data(), registers.data()); });
    return true;
  }
  size_t index = 0;
  for (size_t at = kHeaderBytes; at < bytes.size();) {
    const Run run = RunAt(bytes, at);
    if (run.length == 0 || run.length > kRegisters - index) return false;
    for (size_t i = index; run.value > 0 && i < index + run.length; ++i) {
      registers[i] = std::max(registers[i], run.value);
    }
    index += run.length;
    at += run.bytes;
  }
  return index == kRegisters;
}

uint64_t HyperLogLog::Estimate(const Registers& registers) {
  constexpr double kAlpha = 0.721347520444481703680;  // 1 / (2 ln 2)
  constexpr double kAll = kRegisters;
  const auto with_value = WithWidestVectors([&] { return CountValues(registers); });
  double sum = kAll * Tau((kAll - with_value[kValueBits + 1]) / kAll);
  for (size_t value = kValueBits; value >= 1; --value) sum = (sum + with_value[value]) * 0.5;
  sum += kAll * Sigma(with_value[0] / kAll);
  return static_cast<uint64_t>(TruncateTo<int64_t>(std::round(kAlpha * kAll * kAll / sum)));
}

bool HyperLogLog::KeptEstimate(std::string_view bytes, uint64_t& estimate) {
  if ((ByteAt(bytes, kHeaderBytes - 1) & kEstimateInvalid) != 0) return false;
  std::memcpy(&estimate, bytes.data() + kEstimateAt, sizeof(estimate));
  return true;
}

void HyperLogLog::ForgetEstimate(char* own) {
  own[kHeaderBytes - 1] =
      static_cast<char>(static_cast<uint8_t>(own[kHeaderBytes - 1]) | kEstimateInvalid);
}

bool HyperLogLog::DenseCovers(std::string_view bytes, std::string_view element) {
  const auto [index, value] = RegisterOf(element);
  return DenseAt(bytes.substr(kHeaderBytes), index) >= value;
}

HyperLogLog::Outcome HyperLogLog::Add(std::string_view element) {
  const auto [index, value] = RegisterOf(element);
  return Raise(index, value);
}

HyperLogLog::Outcome HyperLogLog::Raise(size_t index, uint8_t value) {
  if (!IsDense(bytes_)) return RaiseSparse(index, value);
  if (DenseAt(std::string_view(bytes_).substr(kHeaderBytes), index) >= value) return Outcome::kSame;
  SetDense(bytes_.data() + kHeaderBytes, index, value);
  return Outcome::kChanged;
}

HyperLogLog::Outcome HyperLogLog::RaiseSparse(size_t index, uint8_t value) {
  size_t before = kHeaderBytes;  // the start of the run before
  size_t at = kHeaderBytes;
  size_t first = 0;  // the first register of the run
  Run run;
  for (;; at += run.bytes, first += run.length) {
    if (at >= bytes_.size()) return Outcome::kMalformed;
    run = RunAt(bytes_, at);
    if (run.length == 0) return Outcome::kMalformed;
    if (index < first + run.length) break;
    before = at;
  }
  if (run.value >= value) return Outcome::kSame;
  std::string split;
  if (value <= kMostSparseValue) {
    AppendRun(split, run.value, index - first);
    AppendRun(split, value, 1);
    AppendRun(split, run.value, first + run.length - index - 1);
  }
  const bool grows = split.size() > run.bytes;
  if (split.empty() || (grows && bytes_.size() + split.size() - run.bytes > kHllSparseMaxBytes)) {
    return MakeDense() ? Raise(index, value) : Outcome::kMalformed;
  }
  bytes_.replace(at, run.bytes, split);
  JoinRuns(before);
  return Outcome::kChanged;
}

// Redis looks at five runs, including those that it has just joined.
void HyperLogLog::JoinRuns(size_t at) {
  for (int looks = 5; looks > 0 && at < bytes_.size(); --looks) {
    const Run run = RunAt(bytes_, at);
    const size_t next = at + run.bytes;
    if (run.value > 0 && next < bytes_.size()) {
      const Run behind = RunAt(bytes_, next);
      if (behind.value == run.value && run.length + behind.length <= kMostValueRun) {
        std::string joined;
        AppendRun(joined, run.value, run.length + behind.length);
        bytes_.replace(at, 2, joined);
        continue;
      }
    }
    at = next;
  }
}

bool HyperLogLog::MakeDense() {
  if (IsDense(bytes_)) return true;
  Registers registers{};
  if (!Merge(bytes_, registers)) return false;
  AssignDense(registers);
  return true;
}

void HyperLogLog::RaiseDense(char* own, std::string_view other) {
  WithWidestVectors([&] {
    char* const to = own;
    const char* const from = other.data();
    for (size_t at = kHeaderBytes; at < kDenseBytes; at += kBlockBytes)
      RaiseBlock(to + at, from + at);
    // The second pass is moved by four registers, so its words contain the remaining ones.
    constexpr size_t kMovedBytes = 3;
    for (size_t at = kHeaderBytes; at < kDenseBytes; at += kBlockBytes) {
      const size_t moved = at == kHeaderBytes ? at + kMovedBytes : at - kMovedBytes;
      RaiseBlock(to + moved, from + moved);
    }
  });
}

void HyperLogLog::AssignDense(const Registers& registers) {
  bytes_[kFormAt] = kDense;
  bytes_.resize(kDenseBytes + 2);
  WithWidestVectors([&] { PackDense(registers.data(), bytes_.data() + kHeaderBytes); });
  bytes_.resize(kDenseBytes);
}

}  // namespace kvorum::store
