# Each target twice: fuzz_<name> for libFuzzer (clang, -DKVORUM_FUZZ=ON, see scripts/fuzz), and
# fuzz_<name>_corpus, a plain program that runs the committed corpus in every build.
function(kvorum_fuzz name)
  cmake_parse_arguments(ARG "" "" "SOURCES;LINK" ${ARGN})
  kvorum_program(fuzz_${name}_corpus COLD SOURCES ${ARG_SOURCES} corpus_main.cc LINK ${ARG_LINK})
  add_test(NAME fuzz_${name}_corpus
    COMMAND fuzz_${name}_corpus ${CMAKE_CURRENT_SOURCE_DIR}/corpus/${name})
  kvorum_cpu_bound(fuzz_${name}_corpus)
  if(KVORUM_FUZZ)
    kvorum_program(fuzz_${name} SOURCES ${ARG_SOURCES} LINK ${ARG_LINK})
    target_link_options(fuzz_${name} PRIVATE -fsanitize=fuzzer)
  endif()
endfunction()

if(KVORUM_FUZZ)
  # The keyspace goes through 16,384 slots. Reporting each comparison to libFuzzer would take all
  # time.
  target_compile_options(kvorum_store PRIVATE -fno-sanitize-coverage=trace-cmp)
endif()

kvorum_fuzz(resp SOURCES resp.cc LINK kvorum_resp)
kvorum_fuzz(wal SOURCES wal.cc LINK kvorum_memory_files kvorum_disk)
kvorum_fuzz(snapshot SOURCES snapshot.cc LINK kvorum_memory_files kvorum_replica)
# Messages from peers: the only input of server/ that needs no socket.
set(peer_sources peer_channel.cc peer_codec.cc peer_frame.cc peer_greeting.cc
  peer_inbox.cc peer_proofs.cc peer_queue.cc)
list(TRANSFORM peer_sources PREPEND ../../server/net/)
kvorum_library(peer_bytes COLD SOURCES ${peer_sources} LINK kvorum_raft kvorum_store kvorum_tls)
kvorum_fuzz(channel SOURCES channel.cc LINK kvorum_peer_bytes)
kvorum_fuzz(peer SOURCES peer_core.cc peer.cc LINK kvorum_peer_bytes)
kvorum_fuzz(tls SOURCES tls.cc LINK kvorum_tls)
kvorum_fuzz(proxy SOURCES proxy.cc ../../server/net/proxy_header.cc LINK kvorum_base)
kvorum_fuzz(import SOURCES import.cc LINK kvorum_import)
kvorum_fuzz(entry SOURCES entry.cc LINK kvorum_store)
kvorum_fuzz(modules SOURCES modules.cc LINK kvorum_store)
kvorum_fuzz(search SOURCES search.cc LINK kvorum_store)
kvorum_fuzz(commands SOURCES commands.cc LINK kvorum_side_by_side)
kvorum_fuzz(audit SOURCES audit.cc LINK kvorum_commands)

# Writes a new corpus: bin/fuzz_seeds tests/fuzz/corpus
kvorum_program(fuzz_seeds COLD SOURCES seeds.cc LINK kvorum_peer_bytes)
