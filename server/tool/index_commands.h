// SPDX-License-Identifier: Apache-2.0
//
// Definitions of search indexes do not travel with keys. The tool prints them as commands instead.
#pragma once

#include <ostream>
#include <string_view>
#include <vector>

#include "resp/reply_reader.h"
#include "server/tool/routed_client.h"

namespace kvorum::server {

// One line for each command, quoted for the input of redis-cli. Nothing if there are none.
void PrintIndexCommands(std::ostream& out, std::string_view heading,
                        const std::vector<Command>& commands);

// The FT.CREATE that a reply of FT.INFO in RESP2 describes.
[[nodiscard]] Command CommandOfInfo(const std::string& name, resp::ReplyView info);
// The same for all indexes. None if the server has no search, or refuses.
[[nodiscard]] std::vector<Command> IndexCommandsOf(RoutedClient& server);

}  // namespace kvorum::server
