kvorum_library(startup COLD
  SOURCES auto_id.cc boot.cc founding.cc
  LINK kvorum_config)
