// SPDX-License-Identifier: Apache-2.0
#include "store/strings/string_type.h"

namespace kvorum::store {
namespace {

constexpr CommandTable kStringTables[] = {
    StringCommands,      StringPartCommands, CounterCommands,
    BitCommands,         BitfieldCommands,   LcsCommands,
    HyperLogLogCommands, ComparisonCommands, BoundedCounterCommands};

CommandWords ReadString(const std::string& key, int64_t /*size*/) {
  return {"GETRANGE", key, "0", "65535"};
}

// The bytes of a HyperLogLog depend on the server's settings.
bool StringsAgree(const ShownValue& a, const ShownValue& b) {
  const auto is_hyperloglog = [](const ShownValue& value) {
    return !value.content.empty() && value.content[0].starts_with("HYLL");
  };
  return a == b || (is_hyperloglog(a) && is_hyperloglog(b));
}

}  // namespace

constinit const TypeRow kStringType{
    .type = Type::kString,
    .name = "string",
    .commands = kStringTables,
    .comparison = {"STRLEN", ReadString, StringsAgree},
};

}  // namespace kvorum::store
