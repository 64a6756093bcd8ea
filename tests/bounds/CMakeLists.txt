# A program of its own, because it replaces the allocation functions.
kvorum_test(bounds_test
  SOURCES allocations.cc bounded_pair.cc calls.cc concurrent_test.cc events_test.cc
          followers_test.cc generated_test.cc measured_machine.cc removals_test.cc shapes_test.cc
  LINK kvorum_store_fixture)
target_link_options(bounds_test PRIVATE
  LINKER:--wrap=malloc,--wrap=calloc,--wrap=realloc,--wrap=aligned_alloc,--wrap=free)
