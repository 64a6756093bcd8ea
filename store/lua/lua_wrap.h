// SPDX-License-Identifier: Apache-2.0
//
// The linker sends calls between Lua's object files through our functions (--wrap in
// store/CMakeLists.txt). Replacing the library functions in Lua instead would move addresses that
// the scripts in existing logs see.
#pragma once

// Declares Lua's function as Real<Name>, and begins the definition of its wrapper.
#define KV_WRAP(Result, Name, symbol, parameters)         \
  Result Real##Name parameters __asm__("__real_" symbol); \
  Result Wrap##Name parameters __asm__("__wrap_" symbol); \
  Result Wrap##Name parameters
