// SPDX-License-Identifier: Apache-2.0
//
// Speaking to a running node.
#pragma once

#include <chrono>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "server/net/blocking_client.h"
#include "server/tool/arguments.h"

namespace kvorum::server {

inline constexpr std::string_view kRemoteOptions = "--tls --cacert= --cert= --key= --sni= --user= ";

// Logs in with the password in REDISCLI_AUTH, if there is one.
Result<std::unique_ptr<BlockingClient>> Reach(
    const ToolArguments& arguments, const std::string& address,
    std::chrono::seconds patience = std::chrono::seconds(30));
// The values of the reply. An error reply is kInvalid.
Result<std::vector<std::string>> Demand(BlockingClient& client,
                                        const std::vector<std::string>& argv);
// The values of a whole reply in RESP2, without its arrays. Null is "".
std::vector<std::string> ValuesIn(std::string_view reply);

}  // namespace kvorum::server
