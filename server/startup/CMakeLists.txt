kvorum_library(startup COLD
  SOURCES
    address_files.cc auto_id.cc boot.cc fixed_bootstrap.cc fixed_join.cc founding.cc leader_lookup.cc
    node_replies.cc startup.cc users_query.cc
  LINK kvorum_config)
