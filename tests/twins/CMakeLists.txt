kvorum_program(kvorum-twins COLD
  SOURCES main.cc script_writer.cc twins.cc
  LINK kvorum_store PkgConfig::XXHASH)
kvorum_seeded_test(twins SEEDS 200 COMMAND kvorum-twins --first-seed FIRST --seeds COUNT)
