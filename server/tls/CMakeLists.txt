kvorum_library(tls
  SOURCES certificates.cc channel.cc context.cc files.cc issuer.cc peer_session.cc session.cc
    verify_mode.cc
  LINK kvorum_base OpenSSL::SSL OpenSSL::Crypto)
if(KVORUM_SANITIZE)
  set_source_files_properties(peer_session.cc PROPERTIES COMPILE_DEFINITIONS KVORUM_SANITIZED)
endif()
