// SPDX-License-Identifier: Apache-2.0
#include "server/tls/verify_mode.h"

#include <openssl/ssl.h>

namespace kvorum::server {
namespace {

int AcceptAnyName(int valid, X509_STORE_CTX* store) {
  const int error = X509_STORE_CTX_get_error(store);
  const bool only_the_name =
      error == X509_V_ERR_HOSTNAME_MISMATCH || error == X509_V_ERR_IP_ADDRESS_MISMATCH;
  return only_the_name ? 1 : valid;
}

}  // namespace

bool SetVerifyMode(const TlsContext& context, std::string_view mode) {
  if (mode == "ca") SSL_CTX_set_verify(context.get(), SSL_VERIFY_PEER, AcceptAnyName);
  if (mode == "none") SSL_CTX_set_verify(context.get(), SSL_VERIFY_NONE, nullptr);
  return mode == "full" || mode == "ca" || mode == "none";
}

}  // namespace kvorum::server
