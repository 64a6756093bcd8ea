// SPDX-License-Identifier: Apache-2.0
#include "server/net/peer_seal.h"

#include <openssl/evp.h>
#include <openssl/sha.h>

#include <cstring>

#include "base/check.h"

namespace kvorum::server {
namespace {

constexpr size_t kNumberBytes = 12;

}  // namespace

void FrameSeal::Free::operator()(EVP_CIPHER_CTX* context) const { EVP_CIPHER_CTX_free(context); }

FrameSeal::FrameSeal(const LinkKey& key, uint64_t bytes_per_key)
    : context_(EVP_CIPHER_CTX_new()), key_(key), bytes_per_key_(bytes_per_key) {
  KV_CHECK(context_ != nullptr);
  KV_CHECK(EVP_EncryptInit_ex(context_.get(), EVP_aes_256_gcm(), nullptr, key.bytes.data(),
                              nullptr) == 1);
}

void FrameSeal::Begin(bool sending) {
  const unsigned char* new_key = nullptr;
  if (encrypted_ >= bytes_per_key_) {
    const auto old = key_.bytes;
    new_key = SHA256(old.data(), old.size(), key_.bytes.data());
    KV_CHECK(new_key != nullptr);
    encrypted_ = 0;
  }
  // A number must never be used twice with one key, or GCM would let others forge tags.
  std::array<unsigned char, kNumberBytes> number{};
  std::memcpy(number.data(), &frame_, sizeof(frame_));
  ++frame_;
  KV_CHECK(EVP_CipherInit_ex(context_.get(), nullptr, nullptr, new_key, number.data(),
                             sending ? 1 : 0) == 1);
  begun_ = true;
}

void FrameSeal::Add(std::string_view piece) {
  if (!begun_) Begin(/*sending=*/true);
  int ignored = 0;
  KV_CHECK(EVP_CipherUpdate(context_.get(), nullptr, &ignored,
                            reinterpret_cast<const unsigned char*>(piece.data()),
                            static_cast<int>(piece.size())) == 1);
}

void FrameSeal::Transform(std::span<char> bytes) {
  if (!encrypts()) return Add({bytes.data(), bytes.size()});
  auto* const data = reinterpret_cast<unsigned char*>(bytes.data());
  int ignored = 0;
  KV_CHECK(EVP_CipherUpdate(context_.get(), data, &ignored, data, static_cast<int>(bytes.size())) ==
           1);
  encrypted_ += bytes.size();
}

FrameSeal::Tag FrameSeal::Finish(std::span<char> rest) {
  KV_CHECK(begun_);
  Transform(rest);
  begun_ = false;
  Tag tag{};
  int ignored = 0;
  std::array<unsigned char, kTagBytes> nothing{};
  KV_CHECK(EVP_CipherFinal_ex(context_.get(), nothing.data(), &ignored) == 1);
  KV_CHECK(EVP_CIPHER_CTX_ctrl(context_.get(), EVP_CTRL_AEAD_GET_TAG, kTagBytes, tag.data()) == 1);
  return tag;
}

bool FrameSeal::Open(std::string_view header, std::span<char> body, std::string_view tag) {
  Begin(/*sending=*/false);
  Add(header);
  Transform(body);
  begun_ = false;
  Tag theirs{};
  tag.copy(theirs.data(), kTagBytes);
  KV_CHECK(EVP_CIPHER_CTX_ctrl(context_.get(), EVP_CTRL_AEAD_SET_TAG, kTagBytes, theirs.data()) ==
           1);
  int ignored = 0;
  std::array<unsigned char, kTagBytes> nothing{};
  return EVP_CipherFinal_ex(context_.get(), nothing.data(), &ignored) == 1;
}

}  // namespace kvorum::server
