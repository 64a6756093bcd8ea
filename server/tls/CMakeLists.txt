kvorum_library(tls
  SOURCES certificates.cc channel.cc context.cc files.cc issuer.cc session.cc verify_mode.cc
  LINK kvorum_base OpenSSL::SSL OpenSSL::Crypto)
