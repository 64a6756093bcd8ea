# `cmake --install build/release --prefix /usr/local`, also with DESTDIR. `make install` and
# `make package` use it.
set(MANUAL_DIR "${CMAKE_BINARY_DIR}/manual")
set(MANUAL_PAGES ${MANUAL_DIR}/kvorum-server.1 ${MANUAL_DIR}/kvorum-tool.1 ${MANUAL_DIR}/kvorum.conf.5)
add_custom_command(OUTPUT ${MANUAL_PAGES}
  COMMAND ${PROJECT_SOURCE_DIR}/scripts/package-manual $<TARGET_FILE:kvorum-server>
    $<TARGET_FILE:kvorum-tool> ${PROJECT_SOURCE_DIR}/deploy/kvorum.conf ${MANUAL_DIR}
  DEPENDS kvorum-server kvorum-tool scripts/package-manual deploy/kvorum.conf
  COMMENT "Writing the manual pages" VERBATIM)
add_custom_target(manual ALL DEPENDS ${MANUAL_PAGES})

# `--component programs` installs only these and their C++ runtime (runtime.cmake).
install(TARGETS kvorum-server kvorum-tool RUNTIME DESTINATION bin COMPONENT programs)
install(FILES ${MANUAL_DIR}/kvorum-server.1 ${MANUAL_DIR}/kvorum-tool.1 DESTINATION share/man/man1)
install(FILES ${MANUAL_DIR}/kvorum.conf.5 DESTINATION share/man/man5)
install(FILES deploy/kvorum-tool.bash DESTINATION share/bash-completion/completions RENAME kvorum-tool)
# The folders as in the repository, so that the pages' links work.
install(FILES README.md CHANGELOG.md LICENSE NOTICE DESTINATION share/doc/kvorum)
install(PROGRAMS scripts/move-from-redis DESTINATION share/kvorum)
install(DIRECTORY docs DESTINATION share/doc/kvorum)
install(DIRECTORY deploy/grafana deploy/kubernetes deploy/prometheus DESTINATION share/doc/kvorum/deploy)
install(DIRECTORY deploy/helm DESTINATION share/doc/kvorum/deploy)
install(FILES deploy/README.md deploy/kvorum.conf DESTINATION share/doc/kvorum/deploy)
install(CODE "set(KVORUM_DEPLOY \"${PROJECT_SOURCE_DIR}/deploy\")
set(KVORUM_MADE \"${CMAKE_BINARY_DIR}/installed\")")
install(SCRIPT cmake/install_service.cmake)
