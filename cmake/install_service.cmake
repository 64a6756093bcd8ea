# Installs the configuration, the systemd unit and the unit's user. Their places and contents depend
# on the prefix, which is final only when `cmake --install` runs this file.
set(prefix "${CMAKE_INSTALL_PREFIX}")
if(prefix)
  cmake_path(ABSOLUTE_PATH prefix)
endif()
set(etc "${prefix}/etc/kvorum")
set(data "${prefix}/var/lib/kvorum")
if(prefix MATCHES "^/usr(/local)?/?$")
  set(etc /etc/kvorum)
  set(data /var/lib/kvorum)
endif()

file(READ "${KVORUM_DEPLOY}/kvorum.conf" text)
# With a relative folder, the data would depend on where the server is started.
string(REGEX REPLACE "^.* .*$" "\"\\0\"" quoted "${data}")
string(REPLACE "\n# dir ./kvorum-data\n" "\ndir ${quoted}\n" text "${text}")
file(WRITE "${KVORUM_MADE}/kvorum.conf" "${text}")

file(READ "${KVORUM_DEPLOY}/kvorum.service" text)
if(prefix MATCHES " ")
  string(REGEX REPLACE "[^= \n]*/(usr/local|etc/kvorum)/[^ \n]*" "\"\\0\"" text "${text}")
endif()
string(REPLACE "/usr/local/" "${prefix}/" text "${text}")
string(REPLACE "/etc/kvorum/" "${etc}/" text "${text}")
# StateDirectory= covers only /var/lib.
if(NOT data STREQUAL /var/lib/kvorum)
  string(REPLACE "\nStateDirectory=" "
ExecStartPre=+install -d -o kvorum -g kvorum -m 0700 \"${data}\"
ReadWritePaths=\"-${data}\"
StateDirectory=" text "${text}")
endif()
file(WRITE "${KVORUM_MADE}/kvorum.service" "${text}")

if(EXISTS "$ENV{DESTDIR}${etc}/kvorum.conf")
  message(STATUS "Kept: $ENV{DESTDIR}${etc}/kvorum.conf")
else()
  file(INSTALL "${KVORUM_MADE}/kvorum.conf" DESTINATION "${etc}")
endif()
file(INSTALL "${KVORUM_MADE}/kvorum.service" DESTINATION "${prefix}/lib/systemd/system")
file(INSTALL "${KVORUM_DEPLOY}/kvorum.sysusers" DESTINATION "${prefix}/lib/sysusers.d" RENAME kvorum.conf)
file(REMOVE_RECURSE "${KVORUM_MADE}")
