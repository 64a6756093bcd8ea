// SPDX-License-Identifier: Apache-2.0
//
// The Lua interpreter that scripts and functions run in. Each run starts from an image of the whole
// interpreter with its code in it (store/lua/lua_region.h). So no run sees anything of an earlier
// one. A library's variables keep the values that its code set when it was loaded.
#pragma once

#include <array>
#include <cstddef>
#include <string>
#include <string_view>
#include <vector>

#include "absl/container/flat_hash_map.h"
#include "absl/functional/function_ref.h"
#include "resp/reply.h"
#include "store/keyspace/function_libraries.h"
#include "store/lua/lua_libraries.h"

namespace kvorum::store {

class LuaInterpreter {
 public:
  static LuaInterpreter& Get();
  LuaInterpreter(const LuaInterpreter&) = delete;
  LuaInterpreter& operator=(const LuaInterpreter&) = delete;

  // Leaves the error handler and the compiled script on the stack. `name` is ScriptName of the
  // whole script; `code` is the part behind its first line. False: the error was written.
  bool LoadScript(const std::string& name, std::string_view code, resp::Reply& error);
  // Whether this script is known to compile.
  [[nodiscard]] bool HasImage(const std::string& name) { return images().by_name.contains(name); }

  // Runs the code of a library and notes what it registers. Returns an error, or an empty string.
  // It runs the code even if there is an image, because the meter must show the same on every
  // replica.
  std::string RunLibrary(FunctionLibrary& library);
  // Leaves the error handler and the table of functions, by name in lower case, on the stack.
  // False: the error was written.
  bool LoadLibrary(const FunctionLibrary& library, resp::Reply& error);

  // Runs `work`, which calls Lua outside lua_pcall. Nearly every such call can raise an error: it
  // may allocate, or run a metamethod. False: one did, and the next use must load an image.
  bool Protect(absl::FunctionRef<void()> work);

  [[nodiscard]] lua_State* lua() const { return lua_; }

 private:
  struct Images {
    std::string base;
    absl::flat_hash_map<std::string, std::string> by_name;  // of the script or library
  };

  LuaInterpreter();
  // The images for the feature level in force.
  Images& images();
  std::string MakeBase();
  std::string Register(FunctionLibrary& library);
  void Keep(const std::string& name);

  LuaRegion& region_ = LuaRegion::Get();
  std::string empty_;  // the image of the region before Lua
  lua_State* lua_ = nullptr;
  std::array<Images, 2> images_;  // by HasNewerLibraries
  size_t image_bytes_ = 0;
};

}  // namespace kvorum::store
