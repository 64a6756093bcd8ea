# The compiler's C++ runtime is newer than Debian's (docs/decisions/0055). So the programs load a copy of it
# from ../lib/kvorum, both in the build folder and where they are installed.
option(KVORUM_INSTALL_RUNTIME "Install the compiler's libstdc++ and libgcc_s with the programs" ON)

set(runtime libstdc++.so.6 libgcc_s.so.1)
if(KVORUM_SANITIZE MATCHES thread AND CMAKE_CXX_COMPILER_ID STREQUAL "GNU")
  list(APPEND runtime libtsan.so.2)
endif()
set(runtime_folder "${CMAKE_BINARY_DIR}/lib/kvorum")
file(MAKE_DIRECTORY "${runtime_folder}")
foreach(name IN LISTS runtime)
  string(REPLACE tsan.so.2 tsan.so linked ${name}) # With its number, the compiler may find Debian's.
  execute_process(COMMAND ${CMAKE_CXX_COMPILER} -print-file-name=${linked}
    OUTPUT_VARIABLE original OUTPUT_STRIP_TRAILING_WHITESPACE)
  set(copy "${CMAKE_BINARY_DIR}/CMakeFiles/${name}")
  execute_process(COMMAND ${CMAKE_STRIP} --strip-unneeded -o "${copy}" "${original}"
    COMMAND_ERROR_IS_FATAL ANY)
  # A library's own search path is relative to the compiler's folder. From the copy, it could lead to a
  # folder that others can write to.
  file(RPATH_REMOVE FILE "${copy}")
  file(RENAME "${copy}" "${runtime_folder}/${name}") # Running programs keep the old file.
endforeach()
if(KVORUM_INSTALL_RUNTIME)
  install(DIRECTORY "${runtime_folder}" DESTINATION lib COMPONENT programs)
endif()

# CMake would end a separate path for the build folder with a colon, which means the working directory.
set(CMAKE_BUILD_WITH_INSTALL_RPATH ON)
set(CMAKE_INSTALL_RPATH_USE_LINK_PATH ON)
list(PREPEND CMAKE_INSTALL_RPATH $ORIGIN/../lib/kvorum)
# Unlike RUNPATH, RPATH also applies to what Abseil and the other libraries load.
target_link_options(kvorum_options INTERFACE -Wl,--disable-new-dtags)
