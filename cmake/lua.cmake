# Lua's internals are replicated behaviour, so its version, patches and flags are pinned
# (docs/decisions/0049). It is built as C++, so that its errors are exceptions.
set(KVORUM_LUA_ARCHIVE "" CACHE FILEPATH "A copy of lua-5.1.5.tar.gz, for a build without a network")
set(lua_url https://www.lua.org/ftp/lua-5.1.5.tar.gz)
set(lua_sha256 2640fc56a795f29d28ef15e13c34a47e223960b0240e8cb0a82d9b0738695333)
set(lua_folder "${CMAKE_BINARY_DIR}/lua-5.1.5/src")

# Sets lua_archive to this file if it is the pinned one.
function(kvorum_accept_lua file)
  if(EXISTS "${file}")
    file(SHA256 "${file}" sha256)
    if(sha256 STREQUAL lua_sha256)
      set(lua_archive "${file}" PARENT_SCOPE)
    endif()
  endif()
endfunction()

function(kvorum_fetch_lua)
  set(cached "$ENV{HOME}/.cache/kvorum/lua-5.1.5.tar.gz")
  if(NOT "$ENV{XDG_CACHE_HOME}" STREQUAL "")
    set(cached "$ENV{XDG_CACHE_HOME}/kvorum/lua-5.1.5.tar.gz")
  endif()
  set(fetched "${CMAKE_BINARY_DIR}/lua-5.1.5.tar.gz")
  kvorum_accept_lua("${fetched}")
  kvorum_accept_lua("${cached}")
  # Without a network, only the first configuration waits for it.
  if(NOT lua_archive AND NOT DEBIAN_LUA)
    message(STATUS "Fetching Lua 5.1.5")
    execute_process(COMMAND "${PROJECT_SOURCE_DIR}/scripts/lua-source" "${fetched}" TIMEOUT 120
      OUTPUT_QUIET ERROR_QUIET)
    kvorum_accept_lua("${fetched}")
    if(NOT lua_archive)
      file(DOWNLOAD ${lua_url} "${fetched}" TIMEOUT 30 STATUS ignored)
      kvorum_accept_lua("${fetched}")
    endif()
    if(lua_archive)
      execute_process(COMMAND ${CMAKE_COMMAND} -E copy "${fetched}" "${cached}" ERROR_QUIET)
    endif()
  endif()
  set(lua_archive "${lua_archive}" PARENT_SCOPE)
endfunction()

function(kvorum_patch_lua file old new)
  file(READ "${unpacked}/${file}" text)
  string(REPLACE "${old}" "${new}" text "${text}")
  file(WRITE "${unpacked}/${file}" "${text}")
endfunction()

function(kvorum_compile_lua)
  file(ARCHIVE_EXTRACT INPUT "${lua_archive}" DESTINATION "${CMAKE_BINARY_DIR}/lua-unpacked")
  set(unpacked "${CMAKE_BINARY_DIR}/lua-unpacked/lua-5.1.5/src")
  # Debian makes the first two changes too. The first fixes a stack overflow (CVE-2014-5461).
  kvorum_patch_lua(ldo.c "(L, p->maxstacksize)" "(L, p->maxstacksize + p->numparams)")
  kvorum_patch_lua(luaconf.h "LUA_API\t\textern" "LUA_API extern \"C\"")
  # Compilers differ in the function that they call for sprintf.
  file(WRITE "${unpacked}/sprintf.h" [[
#include <stdio.h>
extern "C" int LuaSprintf(char*, int, size_t, const char*, ...);
#undef sprintf
#define sprintf(out, ...) LuaSprintf(out, 1, __builtin_object_size(out, 1), __VA_ARGS__)
]])
  # An unchanged file keeps its time.
  file(MAKE_DIRECTORY "${lua_folder}")
  file(GLOB files RELATIVE "${unpacked}" "${unpacked}/*.[ch]")
  list(REMOVE_ITEM files lua.c luac.c print.c)
  foreach(file IN LISTS files)
    file(COPY_FILE "${unpacked}/${file}" "${lua_folder}/${file}" ONLY_IF_DIFFERENT)
  endforeach()
  list(FILTER files INCLUDE REGEX "[.]c$")
  list(TRANSFORM files PREPEND "${lua_folder}/")
  set_source_files_properties(${files} PROPERTIES LANGUAGE CXX)
  add_library(lua_compiled STATIC ${files})
  set_target_properties(lua_compiled PROPERTIES EXPORT_COMPILE_COMMANDS OFF
    INTERPROCEDURAL_OPTIMIZATION OFF UNITY_BUILD OFF)
  # These follow CXXFLAGS, and so override them. A fused multiply-add would round a % b differently.
  target_compile_options(lua_compiled PRIVATE -O2 -w -fPIE -fno-lto -fno-fast-math -ffp-contract=off
    -fsigned-char -fstack-protector-strong -U_FORTIFY_SOURCE -D_FORTIFY_SOURCE=2 -DLUA_USE_POSIX
    -include "${lua_folder}/sprintf.h")
endfunction()

if(KVORUM_LUA_ARCHIVE)
  kvorum_accept_lua("${KVORUM_LUA_ARCHIVE}")
  if(NOT lua_archive)
    message(FATAL_ERROR "KVORUM_LUA_ARCHIVE must be a copy of ${lua_url}, with the SHA-256 ${lua_sha256}.")
  endif()
else()
  kvorum_fetch_lua()
endif()

if(lua_archive)
  kvorum_compile_lua()
  set(lua_library $<TARGET_FILE:lua_compiled>)
else()
  # On x86-64, Debian's binary package behaves like the pinned source.
  if(CMAKE_SYSTEM_PROCESSOR MATCHES "x86_64")
    find_library(DEBIAN_LUA liblua5.1-c++.a)
    find_path(DEBIAN_LUA_HEADERS lua5.1/lua.h)
  endif()
  if(NOT DEBIAN_LUA OR NOT DEBIAN_LUA_HEADERS)
    message(FATAL_ERROR "Cannot download ${lua_url}. Copy it here, and pass -DKVORUM_LUA_ARCHIVE=FILE.")
  endif()
  message(STATUS "Lua's source is not available; using ${DEBIAN_LUA}")
  set(lua_library "${DEBIAN_LUA}")
  set(lua_folder "${DEBIAN_LUA_HEADERS}/lua5.1")
endif()

add_custom_command(OUTPUT liblua.a DEPENDS ${lua_library} cmake/lua_hooks.cmake VERBATIM
  COMMAND ${CMAKE_COMMAND} -DFROM=${lua_library} -DTO=${CMAKE_BINARY_DIR}/liblua.a -DAR=${CMAKE_AR}
    -DNM=${CMAKE_NM} -DOBJCOPY=${CMAKE_OBJCOPY} -P ${PROJECT_SOURCE_DIR}/cmake/lua_hooks.cmake)
add_custom_target(lua_hooked DEPENDS liblua.a)
add_library(kvorum_lua INTERFACE)
add_dependencies(kvorum_lua lua_hooked)
target_include_directories(kvorum_lua SYSTEM INTERFACE "${lua_folder}")
target_link_libraries(kvorum_lua INTERFACE ${CMAKE_BINARY_DIR}/liblua.a m)
