// SPDX-License-Identifier: Apache-2.0
#pragma once

// Used in builds with ASan. Without ASan it does nothing.
#if __has_include(<sanitizer/asan_interface.h>)
#include <sanitizer/asan_interface.h>
#else
#define ASAN_POISON_MEMORY_REGION(place, bytes) (static_cast<void>(place), static_cast<void>(bytes))
#define ASAN_UNPOISON_MEMORY_REGION(place, bytes) ASAN_POISON_MEMORY_REGION(place, bytes)
#endif
