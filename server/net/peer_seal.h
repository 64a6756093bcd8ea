// SPDX-License-Identifier: Apache-2.0
//
// The seal of a frame: AES-256-GCM, with the frame's number on the link as the nonce. If a frame
// was changed, left out, repeated or added on the way, the tag is wrong, whether a bad cable or an
// attacker did it. The key belongs to one link in one direction, and comes from its handshake
// (server/net/peer_handshake.h).
//
// On a link to a release that cannot encrypt, all bytes stay readable and only the tag is computed
// (GMAC). Links with TLS do not use this class.
#pragma once

#include <openssl/types.h>

#include <array>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <span>
#include <string_view>

namespace kvorum::server {

struct LinkKey {
  std::array<unsigned char, 32> bytes{};
  bool encrypts = false;

  friend bool operator==(const LinkKey&, const LinkKey&) = default;
};

// One end of a link. One thread at a time.
class FrameSeal {
 public:
  static constexpr size_t kTagBytes = 16;
  // GCM's margin of safety shrinks with the bytes under one key, and a link may live for years.
  static constexpr uint64_t kBytesPerKey = uint64_t{64} << 30;
  using Tag = std::array<char, kTagBytes>;

  explicit FrameSeal(const LinkKey& key, uint64_t bytes_per_key = kBytesPerKey);

  [[nodiscard]] bool encrypts() const { return key_.encrypts; }

  // The sender adds the bytes of the next frame that stay readable, in any number of pieces.
  void Add(std::string_view piece);
  // Then the rest, which is encrypted where it lies if the link encrypts. Returns the frame's tag.
  Tag Finish(std::span<char> rest);

  // The receiver's side. Decrypts `body` where it lies. False: the frame must not be used.
  [[nodiscard]] bool Open(std::string_view header, std::span<char> body, std::string_view tag);

 private:
  struct Free {
    void operator()(EVP_CIPHER_CTX* context) const;
  };

  void Begin(bool sending);
  void Transform(std::span<char> bytes);

  std::unique_ptr<EVP_CIPHER_CTX, Free> context_;
  LinkKey key_;
  uint64_t bytes_per_key_;
  uint64_t encrypted_ = 0;  // bytes, with the present key
  uint64_t frame_ = 0;      // the frame's number on this link
  bool begun_ = false;
};

}  // namespace kvorum::server
