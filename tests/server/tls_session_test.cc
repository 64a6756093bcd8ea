// SPDX-License-Identifier: Apache-2.0
//
// The key updates of client connections.
#include <gtest/gtest.h>
#include <openssl/ssl.h>

#include "server/tls/issuer.h"
#include "server/tls/session.h"

namespace kvorum::server {
namespace {

// Sends 100 KB with a limit of 10 KB for each key. Returns the updates that the client has seen.
int KeyUpdatesWith(const std::string& protocol) {
  const PemPair pair = CreateSelfSigned("node").value();
  const TlsSettings settings{
      .cert_file = "node.crt", .auth_clients = ClientAuth::kNo, .protocols = protocol};
  const TlsContext context = TlsContext::ForServer(settings, {pair.certificate, pair.key}).value();
  TlsSession server(context, 10'000);
  TlsSession client(context);
  SSL_set_accept_state(server.ssl());
  SSL_set_connect_state(client.ssl());
  int updates = 0;
  SSL_set_msg_callback_arg(client.ssl(), &updates);
  SSL_set_msg_callback(
      client.ssl(), [](int, int, int type, const void* message, size_t, SSL*, void* count) {
        if (type == SSL3_RT_HANDSHAKE && *static_cast<const char*>(message) == SSL3_MT_KEY_UPDATE)
          ++*static_cast<int*>(count);
      });
  std::string to_client;
  std::string to_server;
  const auto shake = [](TlsSession& end, std::string& from, std::string& to) {
    std::string_view in = from;
    end.Handshake(in, to);
    from.erase(0, from.size() - in.size());
  };
  for (int flight = 0; flight < 3; ++flight) {
    shake(client, to_client, to_server);
    shake(server, to_server, to_client);
  }
  for (char letter = 0; letter < 100; ++letter) {
    const std::string sent(1000, letter);
    server.Encrypt(sent, to_client);
    std::string received(sent.size(), '?');
    std::string_view in = to_client;
    EXPECT_EQ(client.Decrypt(in, received, to_server), sent.size());
    EXPECT_EQ(received, sent);
    to_client.clear();
  }
  return updates;
}

TEST(TlsSessionKeys, AreUpdatedAtTheLimitIfTheProtocolCan) {
  EXPECT_EQ(KeyUpdatesWith("TLSv1.3"), 9);
  EXPECT_EQ(KeyUpdatesWith("TLSv1.2"), 0);
}

}  // namespace
}  // namespace kvorum::server
