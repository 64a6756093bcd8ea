// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <expected>
#include <string>

namespace kvorum::store {

// The result of parsing a client's text, or the message for that client.
template <typename T = void>
using Parsed = std::expected<T, std::string>;

}  // namespace kvorum::store
