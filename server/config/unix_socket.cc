// SPDX-License-Identifier: Apache-2.0
#include "server/config/unix_socket.h"

#include <grp.h>
#include <sys/un.h>

#include <array>
#include <charconv>
#include <vector>

namespace kvorum::server {

std::string SetUnixSocket(Config& config, Words words) {
  if (words[0].size() >= sizeof(sockaddr_un::sun_path)) return "argument is too long for a socket";
  config.unixsocket = words[0];
  return {};
}

std::string SetUnixSocketRights(Config& config, Words words) {
  constexpr uint32_t kAllRights = 0777;
  const char* end = words[0].data() + words[0].size();
  uint32_t rights = 0;
  const auto [stop, error] = std::from_chars(words[0].data(), end, rights, 8);
  if (words[0].empty() || error != std::errc() || stop != end || rights > kAllRights) {
    return "argument must be an octal number between 0 and 777";
  }
  config.unixsocketperm = rights;
  return {};
}
std::string GetUnixSocketRights(const Config& config) {
  std::array<char, 8> text{};
  const auto written = std::to_chars(text.begin(), text.end(), config.unixsocketperm, 8);
  return {text.begin(), written.ptr};
}

std::string SetUnixSocketGroup(Config& config, Words words) {
  config.unixsocketgroup = words[0];
  if (words[0].empty()) return {};
  std::vector<char> room(size_t{1} << 20);  // for the names of its members
  group entry{};
  group* found = nullptr;
  (void)::getgrnam_r(config.unixsocketgroup.c_str(), &entry, room.data(), room.size(), &found);
  if (found == nullptr) return "this machine has no such group";
  config.unixsocket_gid = found->gr_gid;
  return {};
}

}  // namespace kvorum::server
