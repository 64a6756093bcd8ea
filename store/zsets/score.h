// SPDX-License-Identifier: Apache-2.0
//
// The score of a sorted set's member, as it stands before the member, in one to nine bytes:
//
//   9..255            the integer that is less by 9
//   n = 1..8, bytes   the first n bytes of the double, the last of them first; the others are 0
//
// So integers take few bytes, and so do most numbers that people choose.
#pragma once

#include <bit>
#include <cstddef>
#include <cstdint>
#include <cstring>
#include <string>
#include <string_view>

namespace kvorum::store {

struct ScoredMember {
  std::string_view member;
  double score = 0;
};

inline constexpr unsigned kShortScore = 9;

// A number that orders scores: less for a lower score. 0 and -0 are equal, and -0 is never stored.
[[gnu::always_inline]] inline uint64_t OrderOf(double score) {
  constexpr uint64_t kSign = uint64_t{1} << 63;
  const auto bits = std::bit_cast<uint64_t>(score);
  if ((bits & kSign) == 0) return bits | kSign;
  return bits == kSign ? kSign : ~bits;
}

inline size_t ScoreBytes(std::string_view element) {
  const auto first = static_cast<uint8_t>(element[0]);
  return first < kShortScore ? 1U + first : 1U;
}

[[gnu::always_inline]] inline double ScoreOf(std::string_view element) {
  const auto first = static_cast<uint8_t>(element[0]);
  if (first >= kShortScore) return first - kShortScore;
  uint64_t bits = 0;
  if (element.size() > sizeof(bits)) {
    // The shift below drops the bytes of the member.
    std::memcpy(&bits, element.data() + 1, sizeof(bits));
  } else {
    for (size_t i = first; i > 0; --i) bits = (bits << 8) | static_cast<uint8_t>(element[i]);
  }
  return std::bit_cast<double>(bits << (64 - 8 * first));
}

inline void AppendScore(std::string& out, double score) {
  const auto bits = std::bit_cast<uint64_t>(score);
  constexpr double kMostShort = 255 - kShortScore;
  if (score >= 0 && score <= kMostShort && score == static_cast<uint8_t>(score)) {
    out.push_back(static_cast<char>(static_cast<uint8_t>(score) + kShortScore));
    return;
  }
  const unsigned size = 8 - static_cast<unsigned>(std::countr_zero(bits)) / 8;
  out.push_back(static_cast<char>(size));
  for (unsigned i = 0; i < size; ++i) {
    out.push_back(static_cast<char>(bits >> (64 - 8 * size + 8 * i)));
  }
}

// Whether the bytes begin with a score as AppendScore writes it, and not NaN.
inline bool BeginsWithScore(std::string_view element) {
  if (element.empty() || element[0] == 0 || element.size() < ScoreBytes(element)) return false;
  const double score = ScoreOf(element);
  std::string written;
  AppendScore(written, score);
  return score == score && element.starts_with(written);
}

}  // namespace kvorum::store
