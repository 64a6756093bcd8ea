// SPDX-License-Identifier: Apache-2.0
#include "server/net/proxy_header.h"

#include <arpa/inet.h>

#include <algorithm>
#include <array>
#include <charconv>
#include <optional>

namespace kvorum::server {
namespace {

using namespace std::string_view_literals;
using HeaderState = ProxyHeader::State;

constexpr std::string_view kTextSignature = "PROXY ";
constexpr std::string_view kBinarySignature = "\r\n\r\n\0\r\nQUIT\n"sv;

// `ip` has 4 or 16 bytes. A balancer with one socket for both families maps IPv4 into IPv6.
std::string ClientText(std::string_view ip, uint16_t port) {
  constexpr std::string_view kMapped = "\0\0\0\0\0\0\0\0\0\0\xff\xff"sv;
  if (ip.starts_with(kMapped)) ip.remove_prefix(kMapped.size());
  const bool is_v4 = ip.size() == sizeof(in_addr);
  std::array<char, sizeof(in6_addr)> bytes{};
  std::ranges::copy(ip, bytes.begin());
  std::array<char, INET6_ADDRSTRLEN> text{};
  const std::string host =
      ::inet_ntop(is_v4 ? AF_INET : AF_INET6, bytes.data(), text.data(), text.size());
  return (is_v4 ? host : "[" + host + "]") + ":" + std::to_string(port);
}

std::optional<std::string> IpBytesIn(std::string_view text, bool is_v4) {
  std::string ip(is_v4 ? sizeof(in_addr) : sizeof(in6_addr), '\0');
  if (text.find('\0') != std::string_view::npos ||
      ::inet_pton(is_v4 ? AF_INET : AF_INET6, std::string(text).c_str(), ip.data()) != 1)
    return std::nullopt;
  return ip;
}

// Leading zeros are not allowed.
std::optional<uint16_t> PortNumberIn(std::string_view text) {
  uint16_t port = 0;
  std::from_chars(text.data(), text.data() + text.size(), port);
  return std::to_string(port) == text ? std::optional(port) : std::nullopt;
}

ProxyHeader ParseTextHeader(std::string_view input) {
  constexpr size_t kMaxLineBytes = 107;
  const size_t end = input.substr(0, kMaxLineBytes).find("\r\n");
  if (end == std::string_view::npos)
    return {input.size() < kMaxLineBytes ? HeaderState::kIncomplete : HeaderState::kInvalid};
  std::string_view rest = input.substr(0, end).substr(kTextSignature.size());
  const auto take = [&rest] {
    const std::string_view word = rest.substr(0, rest.find(' '));
    rest.remove_prefix(std::min(word.size() + 1, rest.size()));
    return word;
  };
  const std::string_view family = take();
  if (family == "UNKNOWN") return {HeaderState::kComplete, end + 2};
  const bool is_v4 = family == "TCP4";
  const std::optional<std::string> source = IpBytesIn(take(), is_v4);
  const std::optional<std::string> destination = IpBytesIn(take(), is_v4);
  const std::optional<uint16_t> port = PortNumberIn(take());
  if ((!is_v4 && family != "TCP6") || !source || !destination || !port || !PortNumberIn(rest))
    return {HeaderState::kInvalid};
  return {HeaderState::kComplete, end + 2, ClientText(*source, *port)};
}

ProxyHeader ParseBinaryHeader(std::string_view input) {
  constexpr size_t kFixedBytes = 16;
  constexpr uint8_t kLocalCommand = 0x20;
  constexpr uint8_t kProxyCommand = 0x21;
  constexpr uint8_t kTcpOverIpv4 = 0x11;
  constexpr uint8_t kTcpOverIpv6 = 0x21;
  constexpr uint8_t kLastFamily = 3;
  constexpr uint8_t kLastTransport = 2;
  if (input.size() < kFixedBytes) return {};
  const auto byte = [input](size_t at) { return static_cast<uint8_t>(input[at]); };
  const auto number = [&byte](size_t at) {
    return static_cast<uint16_t>(byte(at) << 8 | byte(at + 1));
  };
  const uint8_t command = byte(12);
  const uint8_t protocol = command == kLocalCommand ? 0 : byte(13);
  const size_t size = kFixedBytes + number(14);
  if ((command != kLocalCommand && command != kProxyCommand) || protocol >> 4 > kLastFamily ||
      (protocol & 0xF) > kLastTransport || size > kMaxProxyHeaderBytes)
    return {HeaderState::kInvalid};
  if (input.size() < size) return {};
  if (protocol != kTcpOverIpv4 && protocol != kTcpOverIpv6) return {HeaderState::kComplete, size};
  const size_t ip_bytes = protocol == kTcpOverIpv4 ? sizeof(in_addr) : sizeof(in6_addr);
  const size_t ports_at = kFixedBytes + 2 * ip_bytes;
  if (size < ports_at + 2 * sizeof(uint16_t)) return {HeaderState::kInvalid};
  return {HeaderState::kComplete, size,
          ClientText(input.substr(kFixedBytes, ip_bytes), number(ports_at))};
}

}  // namespace

ProxyHeader ParseProxyHeader(std::string_view input) {
  if (input.starts_with(kTextSignature)) return ParseTextHeader(input);
  if (input.starts_with(kBinarySignature)) return ParseBinaryHeader(input);
  const bool may_match = kTextSignature.starts_with(input) || kBinarySignature.starts_with(input);
  return {may_match ? HeaderState::kIncomplete : HeaderState::kInvalid};
}

}  // namespace kvorum::server
