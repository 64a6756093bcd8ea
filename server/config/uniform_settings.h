// SPDX-License-Identifier: Apache-2.0
//
// The directives that are not replicated, but should be equal on all nodes. kvorum-tool compares
// them, and passes them on to new nodes. Addresses, secrets and a node's identity are none of them.
#pragma once

#include <string>

#include "server/config/directives.h"

namespace kvorum::server {

[[nodiscard]] bool IsUniform(const Directive& directive);
// Such a directive must be on or off everywhere, but its value may differ.
[[nodiscard]] bool NamesFileOrPort(const Directive& directive);
// A node may have computed this value from its machine or from other directives. CONFIG GET does
// not show whether it was given.
[[nodiscard]] bool MayBeDerived(const Directive& directive, const std::string& value);
// For a file or port, "on" or "off". Otherwise the value itself.
[[nodiscard]] std::string ComparableValue(const Directive& directive, const std::string& value);

// It covers only values other than the defaults, so a release's new directives do not change it.
[[nodiscard]] uint32_t DigestOfUniformSettings(const Config& config);

}  // namespace kvorum::server
