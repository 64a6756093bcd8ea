// SPDX-License-Identifier: Apache-2.0
//
// Where tests find the repository and the built programs. Only paths.cc is compiled with these
// folders, so the compiler cache serves every other source in all clones.
#pragma once

#include <string>
#include <string_view>

namespace kvorum {

// A file or folder of the repository, such as "docs/configuration.md".
std::string SourcePath(std::string_view relative);
// A program or a preloaded library of this build, such as "kvorum-server".
std::string BuiltPath(std::string_view name);

}  // namespace kvorum
