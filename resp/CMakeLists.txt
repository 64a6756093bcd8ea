list(APPEND KVORUM_COMMON_NAMES IsBlank)
kvorum_library(resp SOURCES format.cc parser.cc peek.cc quoted.cc reply.cc reply_reader.cc LINK kvorum_base)
