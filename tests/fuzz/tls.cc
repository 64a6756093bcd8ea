// SPDX-License-Identifier: Apache-2.0
//
// Two TLS channels with a network between them that cuts the stream anywhere, lets sockets fill,
// and may change or add bytes, from the first one of the handshake on. A channel gives out only
// what the other one has sent. Without damage everything arrives.
#include <openssl/pem.h>
#include <openssl/x509v3.h>
#include <sys/socket.h>
#include <unistd.h>

#include <array>
#include <cerrno>
#include <string>

#include "base/check.h"
#include "server/tls/channel.h"
#include "server/tls/openssl.h"
#include "tests/fuzz/fuzz.h"
#include "tests/model/choices.h"

namespace kvorum::fuzz {
namespace {

using server::Owned;
using server::TlsChannel;
using server::TlsContext;

constexpr size_t kMostBytes = size_t{600} << 10;

// A key, and a certificate that it has signed itself.
std::string NewPem() {
  const Owned<EVP_PKEY, EVP_PKEY_free> key(EVP_PKEY_Q_keygen(nullptr, nullptr, "ED25519"));
  const Owned<X509, X509_free> owner(X509_new());
  X509* const made = owner.get();
  X509_set_version(made, X509_VERSION_3);
  X509_gmtime_adj(X509_getm_notBefore(made), -86'400);
  X509_gmtime_adj(X509_getm_notAfter(made), 365 * 86'400);
  const Owned<X509_NAME, X509_NAME_free> name(X509_NAME_new());
  X509_NAME_add_entry_by_txt(name.get(), "CN", MBSTRING_ASC,
                             reinterpret_cast<const uint8_t*>("name"), -1, -1, 0);
  X509_set_subject_name(made, name.get());
  X509_set_issuer_name(made, name.get());
  const Owned<X509_EXTENSION, X509_EXTENSION_free> others(
      X509V3_EXT_conf_nid(nullptr, nullptr, NID_subject_alt_name, "DNS:host,URI:urn:user"));
  X509_add_ext(made, others.get(), -1);
  X509_set_pubkey(made, key.get());
  X509_sign(made, key.get(), nullptr);
  const Owned<BIO, BIO_free> text(BIO_new(BIO_s_mem()));
  PEM_write_bio_X509(text.get(), made);
  PEM_write_bio_PrivateKey(text.get(), key.get(), nullptr, nullptr, 0, nullptr, nullptr);
  char* bytes = nullptr;
  const long size = BIO_get_mem_data(text.get(), &bytes);
  return {bytes, static_cast<size_t>(size)};
}

TlsContext NewContext(const std::string& protocol) {
  const std::string pem = NewPem();
  return TlsContext::ForServer({.cert_file = "pem", .protocols = protocol},
                               {pem, pem, {{"pem", pem}}})
      .value();
}

struct End {
  End() {
    KV_CHECK(::socketpair(AF_UNIX, SOCK_STREAM | SOCK_NONBLOCK, 0, sockets.data()) == 0);
    const int small = 8192;
    ::setsockopt(sockets[0], SOL_SOCKET, SO_SNDBUF, &small, sizeof(small));
  }
  ~End() {
    for (const int socket : sockets) ::close(socket);
  }

  void Send() {
    if (!channel->established() || sent == said.size()) return;
    sent += std::max<ssize_t>(channel->Send(std::string_view(said).substr(sent)), 0);
    KV_CHECK(sent <= said.size());
  }
  void Receive(size_t most) {
    const ssize_t got = channel->Receive(most, heard);
    KV_CHECK((got == -EPROTO) == !channel->fault().empty());
    KV_CHECK(ERR_peek_error() == 0);
  }
  // The network takes what this end has sent, and delivers some of it. False: nothing has moved.
  bool Pass(End& to, size_t most) {
    std::array<char, 1 << 16> bytes;
    const ssize_t got = ::read(sockets[1], bytes.data(), bytes.size());
    on_the_way.append(bytes.data(), std::max<ssize_t>(got, 0));
    const ssize_t put =
        ::write(to.sockets[1], on_the_way.data(), std::min(most, on_the_way.size()));
    on_the_way.erase(0, std::max<ssize_t>(put, 0));
    return got > 0 || put > 0;
  }

  std::array<int, 2> sockets{};  // the channel's, and the network's
  std::unique_ptr<TlsChannel> channel;
  std::string said;
  size_t sent = 0;
  std::string on_the_way;
  std::string heard;
};

// Lets everything arrive that can.
void Settle(std::array<End, 2>& ends) {
  for (int quiet = 0, side = 0; quiet < 6; side ^= 1) {
    ends[side].Receive(kMostBytes);
    ends[side].Send();
    quiet = ends[side].Pass(ends[side ^ 1], kMostBytes) ? 0 : quiet + 1;
  }
}

void Step(model::ByteChoices& in, std::array<End, 2>& ends, bool hostile) {
  const size_t side = in.Below(2);
  End& end = ends[side];
  const size_t size = size_t{1} << in.Below(19);
  switch (in.Below(hostile ? 7 : 5)) {
    case 0:
      if (end.said.size() < kMostBytes) end.said.append(size, static_cast<char>(in.Byte()));
      return end.Send();
    case 1:
      return end.Send();
    case 2:
      return end.Receive(size);
    case 3:
      end.Pass(ends[side ^ 1], size);
      return;
    case 4:
      return Settle(ends);
    case 5:
      end.on_the_way += in.Take(in.Byte());
      return;
    default:
      if (!end.on_the_way.empty()) end.on_the_way[in.Below(end.on_the_way.size())] ^= 1;
  }
}

}  // namespace

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  static const std::array contexts = {NewContext("TLSv1.2"), NewContext("TLSv1.3")};
  model::ByteChoices in(View(data, size));
  const TlsContext& context = contexts[in.Below(2)];
  const bool hostile = in.Below(2) == 1;
  std::array<End, 2> ends;
  auto& [client, listener] = ends;
  client.channel = TlsChannel::ToServer(context, client.sockets[0], "host");
  listener.channel = TlsChannel::FromClient(context, listener.sockets[0]);
  while (!in.empty()) Step(in, ends, hostile);
  Settle(ends);
  KV_CHECK(client.said.starts_with(listener.heard) && listener.said.starts_with(client.heard));
  if (hostile) return 0;
  KV_CHECK(client.said == listener.heard && listener.said == client.heard);
  const server::CertificateNames names = listener.channel->PeerNames().value();
  KV_CHECK(names.common_name == "name" && names.uris == std::vector<std::string>{"urn:user"});
  return 0;
}

}  // namespace kvorum::fuzz
