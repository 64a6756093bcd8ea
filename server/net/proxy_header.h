// SPDX-License-Identifier: Apache-2.0
//
// The header of HAProxy's PROXY protocol, in which a load balancer names its client.
//
//   version 1  "PROXY TCP4|TCP6 source destination port port\r\n", or "PROXY UNKNOWN...\r\n"
//   version 2  signature(12) version|command(1) family|transport(1) length(2) addresses TLVs
//
// TLVs are skipped.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>

namespace kvorum::server {

inline constexpr size_t kMaxProxyHeaderBytes = 4096;

struct ProxyHeader {
  enum class State : uint8_t { kIncomplete, kInvalid, kComplete };

  State state = State::kIncomplete;
  size_t bytes = 0;
  // "192.0.2.7:5000" or "[2001:db8::7]:5000". Empty for a health check, or a client without TCP.
  std::string client{};

  friend bool operator==(const ProxyHeader&, const ProxyHeader&) = default;
};

// `input` is the beginning of a connection. With kMaxProxyHeaderBytes, it is never incomplete.
[[nodiscard]] ProxyHeader ParseProxyHeader(std::string_view input);

}  // namespace kvorum::server
