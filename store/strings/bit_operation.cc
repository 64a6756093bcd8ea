// SPDX-License-Identifier: Apache-2.0
#include "store/strings/bit_operation.h"

#include <algorithm>
#include <array>
#include <functional>

#include "store/strings/vectors.h"

namespace kvorum::store {

namespace {

// All sources pass one block of the result while it is in the processor's first cache.
constexpr size_t kBlockBytes = 8192;

constexpr auto kAndNot = [](char a, char b) { return a & ~b; };

// A shorter `with` counts as filled with zeroes.
template <class Combine>
void Fold(std::span<char> into, std::string_view with, Combine combine) {
  WithWidestVectors([&] {
    // Local copies: a write through a char pointer could change the originals, and that would
    // forbid vectors.
    const std::span<char> out = into;
    const std::string_view in = with;
    for (size_t i = 0; i < in.size(); ++i) out[i] = static_cast<char>(combine(out[i], in[i]));
    for (char& byte : out.subspan(in.size())) byte = static_cast<char>(combine(byte, '\0'));
  });
}

void Assign(std::span<char> out, std::string_view bytes) {
  std::fill(std::copy(bytes.begin(), bytes.end(), out.begin()), out.end(), '\0');
}

// Saves the copy of the first source. Both are as long as `into`.
template <class Combine>
void AssignPair(std::span<char> into, const char* first, const char* second, Combine combine) {
  WithWidestVectors([&] {
    std::transform(first, first + into.size(), second, into.data(),
                   [combine](char a, char b) { return static_cast<char>(combine(a, b)); });
  });
}

void CombineBlock(BitOperation operation, std::span<const std::string_view> sources, size_t offset,
                  std::span<char> out) {
  const auto block = [&](size_t i) {
    return sources[i].substr(std::min(offset, sources[i].size()), out.size());
  };
  const auto fold_from = [&](size_t first, auto combine) {
    size_t next = first + 1;
    if (next < sources.size() && std::min(block(first).size(), block(next).size()) == out.size()) {
      AssignPair(out, block(first).data(), block(next++).data(), combine);
    } else {
      Assign(out, block(first));
    }
    for (; next < sources.size(); ++next) Fold(out, block(next), combine);
  };
  switch (operation) {
    case BitOperation::kAnd:
      return fold_from(0, std::bit_and());
    case BitOperation::kOr:
      return fold_from(0, std::bit_or());
    case BitOperation::kXor:
      return fold_from(0, std::bit_xor());
    case BitOperation::kNot:
      Assign(out, block(0));
      return Fold(out, {}, [](char a, char) { return ~a; });
    case BitOperation::kDiff:
      return fold_from(0, kAndNot);
    case BitOperation::kDiff1:
      fold_from(1, std::bit_or());
      return Fold(out, block(0), kAndNot);
    case BitOperation::kAndor:
      fold_from(1, std::bit_or());
      return Fold(out, block(0), std::bit_and());
    case BitOperation::kOne:
      break;
  }
  std::array<char, kBlockBytes> seen{};
  Assign(out, {});
  for (size_t source = 0; source < sources.size(); ++source) {
    const std::string_view in = block(source);
    char* const once = out.data();
    for (size_t i = 0; i < in.size(); ++i) {
      const char bits = in[i];
      once[i] = static_cast<char>((once[i] & ~bits) | (bits & ~seen[i]));
      seen[i] = static_cast<char>(seen[i] | bits);
    }
  }
}

}  // namespace

void CombineBits(BitOperation operation, std::span<const std::string_view> sources,
                 std::span<char> out) {
  for (size_t at = 0; at < out.size(); at += kBlockBytes) {
    CombineBlock(operation, sources, at, out.subspan(at, std::min(kBlockBytes, out.size() - at)));
  }
}

}  // namespace kvorum::store
