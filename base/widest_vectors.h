// SPDX-License-Identifier: Apache-2.0
//
// A loop is written once. The compiler makes SSE2 of it on plain x86-64 and NEON on Arm. Inside
// WithWidestVectors it makes a second copy for AVX2.
//
// The attribute target_clones would choose the copy while the program is loaded, before a sanitizer
// is ready for code to run.
#pragma once

namespace kvorum {

#if defined(__x86_64__)
template <class Loop>
[[gnu::target("avx2,popcnt"), gnu::flatten]] auto WithAvx2(const Loop& loop) {
  return loop();
}
#endif

// Returns loop(), with the best instructions that this processor has.
template <class Loop>
auto WithWidestVectors(const Loop& loop) {
#if defined(__x86_64__)
  if (__builtin_cpu_supports("avx2")) return WithAvx2(loop);
#endif
  return loop();
}

}  // namespace kvorum
