// SPDX-License-Identifier: Apache-2.0
//
// Parses the header of the PROXY protocol. The first decision must hold for all longer inputs, and
// the client's address must consist of an address's characters.
#include "base/check.h"
#include "server/net/proxy_header.h"
#include "tests/fuzz/fuzz.h"

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  using kvorum::server::ParseProxyHeader;
  using State = kvorum::server::ProxyHeader::State;
  const std::string_view input = kvorum::fuzz::View(data, size);
  const auto header =
      ParseProxyHeader(std::string(input).append(kvorum::server::kMaxProxyHeaderBytes, 'x'));
  KV_CHECK(header.state != State::kIncomplete);
  KV_CHECK(header.bytes <= kvorum::server::kMaxProxyHeaderBytes);
  KV_CHECK(header.client.find_first_not_of("0123456789abcdef.:[]") == std::string::npos);
  for (size_t length = 0; length <= size; ++length) {
    const auto early = ParseProxyHeader(input.substr(0, length));
    KV_CHECK(early.state == State::kIncomplete || early == header);
    KV_CHECK(header.state != State::kComplete || (early == header) == (length >= header.bytes));
  }
  return 0;
}
