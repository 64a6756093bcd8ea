kvorum_program(kvorum-twins COLD
  SOURCES main.cc script_writer.cc twins.cc
  LINK kvorum_store PkgConfig::XXHASH)
add_test(NAME twins COMMAND kvorum-twins)
kvorum_cpu_bound(twins)
