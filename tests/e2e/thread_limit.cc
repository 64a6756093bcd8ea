// SPDX-License-Identifier: Apache-2.0
//
// Preloaded into a node. The process can start as many threads as the file named by
// THREAD_LIMIT_FILE has bytes, and any number while there is no such file.
#include <dlfcn.h>
#include <sys/stat.h>
#include <sys/types.h>

#include <cerrno>
#include <cstdlib>

extern "C" int pthread_create(pthread_t* thread, const pthread_attr_t* attributes,
                              void* (*run)(void*), void* argument) {
  static off_t started = 0;
  const char* const path = secure_getenv("THREAD_LIMIT_FILE");
  struct stat limit = {};
  if (path != nullptr && stat(path, &limit) == 0 &&
      __atomic_fetch_add(&started, 1, __ATOMIC_RELAXED) >= limit.st_size)
    return EAGAIN;
  const auto create =
      reinterpret_cast<decltype(&pthread_create)>(dlsym(RTLD_NEXT, "pthread_create"));
  return create(thread, attributes, run, argument);
}
