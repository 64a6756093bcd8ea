// SPDX-License-Identifier: Apache-2.0
#include "server/node/session/login.h"

#include "base/coding.h"
#include "store/users/user.h"

namespace kvorum::server {

void Login::Confirm() { confirmed = serial != 0 || name == store::kDefaultUser; }

std::string Login::Encode() const {
  std::string bytes;
  if (confirmed && name == store::kDefaultUser) return bytes;
  PutString(bytes, name);
  PutVarint(bytes, serial);
  if (!confirmed) PutString(bytes, proof);
  return bytes;
}

Login Login::Decode(std::string_view bytes) {
  if (bytes.empty()) return {.name = std::string(store::kDefaultUser), .confirmed = true};
  Reader in(bytes);
  Login login{
      .name = std::string(in.String()), .serial = in.Varint(), .confirmed = in.remaining() == 0};
  if (!login.confirmed) login.proof = in.String();
  return in.Done() ? login : Login{.name = " "};  // no user has this name
}

}  // namespace kvorum::server
