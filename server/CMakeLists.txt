kvorum_do_not_optimize_under_asan()

# The subfolders of the server, lowest first. Each may include those before it, but commands/ and
# net/ do not include each other. tests/tidy/tidy.py checks that.
add_subdirectory(tls)
add_subdirectory(config)
add_subdirectory(startup)
add_subdirectory(import)
add_subdirectory(archive)
add_subdirectory(node)
add_subdirectory(commands)
add_subdirectory(net)
add_subdirectory(tool)

kvorum_library(server COLD HEADERS kvorum_node_headers
  SOURCES archive_service.cc crash_loop_guard.cc crash_report.cc exporter.cc group_metrics.cc health_metrics.cc log_metrics.cc search_metrics.cc
    health.cc run.cc start.cc startup_log.cc status_page.cc tls_service.cc undo_service.cc
  LINK kvorum_archive kvorum_commands kvorum_net kvorum_metrics)

# The page is a part of the program.
set_property(DIRECTORY APPEND PROPERTY CMAKE_CONFIGURE_DEPENDS status_page.html)
file(READ status_page.html STATUS_PAGE_HTML)
file(CONFIGURE OUTPUT generated/server/status_page_html.h @ONLY CONTENT [[
#pragma once
#include <string_view>
inline constexpr std::string_view kStatusPageHtml = R"html(@STATUS_PAGE_HTML@)html";
]])
target_include_directories(kvorum_server PRIVATE ${CMAKE_CURRENT_BINARY_DIR}/generated)

kvorum_program(kvorum-server SOURCES main.cc LINK kvorum_server)
if(TARGET PkgConfig::JEMALLOC)
  target_link_libraries(kvorum-server PRIVATE PkgConfig::JEMALLOC)
endif()

kvorum_program(kvorum-tool SOURCES crash_report.cc health.cc tool_main.cc
  LINK kvorum_tool kvorum_metrics)
kvorum_replaceable(kvorum-server)
kvorum_replaceable(kvorum-tool)
