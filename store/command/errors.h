// SPDX-License-Identifier: Apache-2.0
//
// Error texts that more than one family uses. They are Redis's, byte for byte: clients match them.
#pragma once

#include <string_view>

namespace kvorum::store {

inline constexpr std::string_view kErrSyntax = "ERR syntax error";
inline constexpr std::string_view kErrNotInteger = "ERR value is not an integer or out of range";
inline constexpr std::string_view kErrNotFloat = "ERR value is not a valid float";
inline constexpr std::string_view kErrWrongType =
    "WRONGTYPE Operation against a key holding the wrong kind of value";
inline constexpr std::string_view kErrNoSuchKey = "ERR no such key";
inline constexpr std::string_view kErrCursor = "ERR invalid cursor";
inline constexpr std::string_view kErrDatabaseRange = "ERR DB index is out of range";
inline constexpr std::string_view kErrStringTooLong =
    "ERR string exceeds maximum allowed size (proto-max-bulk-len)";
inline constexpr std::string_view kErrSameObject =
    "ERR source and destination objects are the same";
inline constexpr std::string_view kErrOverflow = "ERR increment or decrement would overflow";
inline constexpr std::string_view kErrModulesAreFinal =
    "ERR CONFIG SET failed (possibly related to argument 'builtin-modules') - it cannot be turned "
    "off again";
inline constexpr std::string_view kExecAborted = "EXECABORT Transaction discarded because of: ";

}  // namespace kvorum::store
