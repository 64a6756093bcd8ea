// SPDX-License-Identifier: Apache-2.0
//
// Each row has its command's arguments in the notation of Redis's manual. COMMAND DOCS parses it
// and gives clients the tree that it describes.
//
//   key [key ...]            one or more; [key ...] alone: any number
//   [NX | XX]                one of these or none; <LEFT | RIGHT> exactly one
//   [EX seconds | KEEPTTL]   capitals and signs are typed as they stand; a value behind such a word
//                            belongs to it
//   value:double             a type, if the name does not imply it: string, integer, double, key,
//                            pattern or unix-time
#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

namespace kvorum::store {

enum class ArgumentType : uint8_t {
  kString,
  kInteger,
  kDouble,
  kKey,
  kPattern,
  kUnixTime,
  kPureToken,  // a word alone
  kOneOf,
  kBlock,
};

struct Argument {
  std::string name;
  ArgumentType type = ArgumentType::kString;
  std::string token;                // the word before it: "EX"
  bool optional = false;            // the three flags of COMMAND DOCS
  bool multiple = false;            // may be repeated
  bool multiple_token = false;      // ... each time with its word
  std::vector<Argument> arguments;  // of kOneOf and kBlock

  bool operator==(const Argument& other) const = default;
};

// "pure-token", "unix-time": Redis's names.
[[nodiscard]] std::string_view ArgumentTypeName(ArgumentType type);

// The brackets of `syntax` must match. RowFault checks that.
[[nodiscard]] std::vector<Argument> ParseSyntax(std::string_view syntax);

// For people: "value:double" becomes "value".
[[nodiscard]] std::string WithoutTypes(std::string_view syntax);

}  // namespace kvorum::store
