// SPDX-License-Identifier: Apache-2.0
#include "base/check.h"

#include <cstdio>
#include <cstdlib>
#include <stacktrace>

namespace kvorum {

void CheckFailed(const char* file, int line, const char* expression, std::string_view message) {
  std::fprintf(stderr, "kvorum: check failed at %s:%d: %s%s%.*s\n", file, line, expression,
               message.empty() ? "" : ": ", static_cast<int>(message.size()), message.data());
  // The line above comes first, because a stack trace needs memory.
  std::fflush(stderr);
  std::fputs(std::to_string(std::stacktrace::current(1)).c_str(), stderr);
  std::fflush(stderr);
  std::abort();
}

}  // namespace kvorum
