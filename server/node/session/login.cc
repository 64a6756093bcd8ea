// SPDX-License-Identifier: Apache-2.0
#include "server/node/session/login.h"

#include "base/coding.h"
#include "store/users/user.h"

namespace kvorum::server {

void Login::Confirm() {
  if (!far) confirmed = serial != 0 || name == store::kDefaultUser;
}

std::string Login::Encode() const {
  std::string bytes;
  const bool is_long = far || version != 0;
  if (!is_long && confirmed && name == store::kDefaultUser) return bytes;
  PutString(bytes, name);
  PutVarint(bytes, serial);
  if (is_long || !confirmed) PutString(bytes, proof);
  if (!is_long) return bytes;
  PutU8(bytes, confirmed ? 1 : 0);
  PutU8(bytes, far ? 1 : 0);
  for (const uint64_t number : {time, version, former_version}) PutVarint(bytes, number);
  return bytes;
}

Login Login::Decode(std::string_view bytes) {
  if (bytes.empty()) return {.name = std::string(store::kDefaultUser), .confirmed = true};
  Reader in(bytes);
  Login login{
      .name = std::string(in.String()), .serial = in.Varint(), .confirmed = in.remaining() == 0};
  if (!login.confirmed) login.proof = in.String();
  if (in.ok() && in.remaining() > 0) {
    login.confirmed = in.U8() != 0;
    login.far = in.U8() != 0;
    for (uint64_t* const number : {&login.time, &login.version, &login.former_version})
      *number = in.Varint();
  }
  return in.Done() ? login : Login{.name = " "};  // no user has this name
}

}  // namespace kvorum::server
