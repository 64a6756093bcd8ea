# Lua 5.1 built as C++, so that its errors are exceptions. Static, because all replicas must run the
# same Lua.
find_library(LUA_LIBRARY liblua5.1-c++.a)
kvorum_need(LUA_LIBRARY liblua5.1-0-dev)
set(lua_archive ${LUA_LIBRARY})

# On other CPUs, the distribution's library computes a % b with a fused multiply-add, which rounds
# differently. So its source package is compiled here.
if(NOT CMAKE_SYSTEM_PROCESSOR MATCHES "x86_64")
  set(KVORUM_LUA_SOURCE ${CMAKE_BINARY_DIR}/lua CACHE PATH "The distribution's lua5.1, with its patches")
  if(NOT EXISTS ${KVORUM_LUA_SOURCE}/src/lvm.c)
    execute_process(COMMAND ${PROJECT_SOURCE_DIR}/scripts/lua-source ${KVORUM_LUA_SOURCE}
      COMMAND_ERROR_IS_FATAL ANY)
  endif()
  file(GLOB lua_sources ${KVORUM_LUA_SOURCE}/src/l*.c)
  list(FILTER lua_sources EXCLUDE REGEX "/luac?[.]c$")
  set_source_files_properties(${lua_sources} PROPERTIES LANGUAGE CXX)
  add_library(lua_compiled STATIC ${lua_sources})
  target_compile_options(lua_compiled PRIVATE -O2 -w -fPIE -ffp-contract=off -fsigned-char
    -fstack-protector-strong -U_FORTIFY_SOURCE -D_FORTIFY_SOURCE=2 -DLUA_USE_POSIX)
  set(lua_archive $<TARGET_FILE:lua_compiled>)
endif()

# Lua prints numbers through store/lua/lua_numbers.cc. The linker's --wrap would also catch the calls
# of other libraries.
add_custom_command(OUTPUT liblua.a DEPENDS ${lua_archive}
  COMMAND ${CMAKE_OBJCOPY} --redefine-sym __sprintf_chk=LuaSprintf ${lua_archive} liblua.a)
add_custom_target(lua_renamed DEPENDS liblua.a)
add_library(kvorum_lua INTERFACE)
add_dependencies(kvorum_lua lua_renamed)
target_link_libraries(kvorum_lua INTERFACE ${CMAKE_BINARY_DIR}/liblua.a m)
