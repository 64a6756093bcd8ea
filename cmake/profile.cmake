# Profile-guided and link-time optimization. scripts/build-optimized runs both steps in one folder,
# where each object's profile lies beside it.
set(KVORUM_PROFILE "" CACHE STRING "generate: record a profile; use: optimize with it")
set(KVORUM_LINK_JOBS auto CACHE STRING "Compilers that a link-time optimization runs at once")

if(KVORUM_PROFILE AND NOT CMAKE_CXX_COMPILER_ID STREQUAL "GNU")
  message(FATAL_ERROR "The optimized build needs g++. With another compiler, use OPTIMIZED=no.")
elseif(KVORUM_PROFILE STREQUAL "generate")
  target_compile_options(kvorum_options INTERFACE -fprofile-generate)
  target_link_options(kvorum_options INTERFACE -fprofile-generate)
elseif(KVORUM_PROFILE STREQUAL "use")
  # Threads count without locks, so the counts need correction. Code that the training did not run
  # is optimized as usual, and not for size.
  set(profile_options -flto=${KVORUM_LINK_JOBS} -fprofile-use -fprofile-correction
    -fprofile-partial-training -Wno-missing-profile --param=hot-bb-count-ws-permille=999)
  target_compile_options(kvorum_options INTERFACE ${profile_options})
  target_link_options(kvorum_options INTERFACE ${profile_options} -ffp-contract=off
    -Wno-stringop-overflow -Wno-stringop-overread)
  set(CMAKE_AR ${CMAKE_CXX_COMPILER_AR})
  set(CMAKE_RANLIB ${CMAKE_CXX_COMPILER_RANLIB})
elseif(KVORUM_PROFILE)
  message(FATAL_ERROR "KVORUM_PROFILE must be generate, use or empty")
endif()

# Lets the tests and benchmarks of an ordinary build run the optimized programs.
set(KVORUM_PROGRAMS_FROM "" CACHE PATH "A folder whose programs replace those of this build")
function(kvorum_replaceable name)
  if(KVORUM_PROGRAMS_FROM)
    set_property(TARGET ${name} APPEND PROPERTY LINK_DEPENDS ${KVORUM_PROGRAMS_FROM}/${name})
    add_custom_command(TARGET ${name} POST_BUILD
      COMMAND ${CMAKE_COMMAND} -E copy ${KVORUM_PROGRAMS_FROM}/${name} $<TARGET_FILE:${name}>)
  endif()
endfunction()
