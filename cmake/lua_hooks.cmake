# A script for `cmake -P`. It copies Lua's archive FROM to TO, and renames what each object file takes from
# outside. So a call passes a hook (store/lua/lua_hooks.h) unless it stays within one source of Lua.
cmake_minimum_required(VERSION 3.22)

set(hooked _Z12luaS_newlstrP9lua_StatePKcm _Z10luaO_str2dPKcPd _Z10luaD_throwP9lua_Statei
  _Z12luaD_precallP9lua_StateP10lua_TValuei _Z13luaV_tostringP9lua_StateP10lua_TValue
  _Z9luaC_stepP9lua_State strcoll lua_newthread luaL_checkstack luaL_optinteger
  luaL_addlstring luaL_prepbuffer luaL_pushresult lua_rawgeti lua_rawseti lua_next
  lua_tonumber lua_tointeger luaL_register)
# The strtoul of glibc 2.38 would let tonumber() take the prefix 0b.
set(replaced pow=LuaPow __sprintf_chk=LuaSprintf __isoc23_strtoul=strtoul)

set(folder "${TO}.objects")
macro(run)
  execute_process(COMMAND ${ARGN} WORKING_DIRECTORY "${folder}" OUTPUT_VARIABLE output
    COMMAND_ERROR_IS_FATAL ANY)
endmacro()

file(REMOVE_RECURSE "${folder}" "${TO}")
file(MAKE_DIRECTORY "${folder}")
run("${AR}" x "${FROM}")
file(GLOB objects RELATIVE "${folder}" "${folder}/*.o")
foreach(object IN LISTS objects)
  run("${NM}" --undefined-only ${object})
  set(renames ${replaced})
  foreach(symbol IN LISTS hooked)
    if(output MATCHES " ${symbol}\n")
      list(APPEND renames ${symbol}=hooked_${symbol})
    endif()
  endforeach()
  list(TRANSFORM renames PREPEND --redefine-sym=)
  run("${OBJCOPY}" ${renames} ${object})
endforeach()
run("${AR}" rcs "${TO}" ${objects})
