kvorum_library(metrics COLD
  SOURCES catalog.cc http_endpoint.cc process.cc
  LINK kvorum_base prometheus-cpp::core)
