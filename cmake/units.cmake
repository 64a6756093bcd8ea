# Compiles several sources of a folder as one unit. Most of a source's time goes into headers and
# templates that its neighbours need, too.
#
# Two sources that define the same name for themselves get different units, so nobody has to invent
# unique names. A source with properties of its own stays alone.
option(KVORUM_UNITS "Compile several sources as one unit" ON)
set(KVORUM_UNIT_SOURCES 48)
# scripts/build --edits sets this. These sources keep their places when sources are grouped, so that
# all other units stay the same for the compiler cache.
set(KVORUM_EDITED "" CACHE STRING "Sources to compile outside their units, relative to the project")

# Nearly every source of some folders has one of these names. Macros make each of them unique.
set(KVORUM_COMMON_NAMES kRows kScenarios)
# Several sources define overloads of these, which can share a unit.
set(KVORUM_OVERLOADED_NAMES LoadRdb)

# The functions, types and constants that a source defines. clang-format begins their lines in the
# first column.
function(kvorum_names_of source result)
  file(READ "${source}" text)
  string(REGEX REPLACE "[][;]" "" text "${text}")
  string(REGEX REPLACE " final| : " " {" text "${text}")
  string(REGEX MATCHALL "\n[a-zA-Z][^\n({=]*[ *&]k?[A-Z][A-Za-z0-9]* ?[({=]" names "${text}")
  list(TRANSFORM names REPLACE ".*[ *&]([A-Za-z0-9]+) ?.$" "\\1")
  list(REMOVE_ITEM names ${KVORUM_COMMON_NAMES} ${KVORUM_OVERLOADED_NAMES})
  set(${result} "${names}" PARENT_SCOPE)
endfunction()

# Writes a unit. It names its sources relative to the project, unlike those of CMake's UNITY_BUILD,
# so that the compiler cache and the lint stamps serve every clone.
function(kvorum_write_unit target unit)
  set(text "")
  get_target_property(sources ${target} SOURCES)
  foreach(source IN LISTS ARGN)
    file(RELATIVE_PATH path "${PROJECT_SOURCE_DIR}" "${CMAKE_CURRENT_SOURCE_DIR}/${source}")
    if(path IN_LIST KVORUM_EDITED)
      continue()
    endif()
    list(REMOVE_ITEM sources ${source})
    string(MAKE_C_IDENTIFIER "${source}" id)
    foreach(name IN LISTS KVORUM_COMMON_NAMES)
      string(APPEND text "#undef ${name}\n#define ${name} ${name}_${id}\n")
    endforeach()
    string(APPEND text "#include \"${path}\"\n")
  endforeach()
  set(file "${CMAKE_CURRENT_BINARY_DIR}/units/${target}_${unit}.cxx")
  file(CONFIGURE OUTPUT "${file}" CONTENT "${text}" @ONLY)
  set_property(TARGET ${target} PROPERTY SOURCES ${sources} "${file}")
  if(unit MATCHES cold)
    set_source_files_properties("${file}" PROPERTIES COMPILE_OPTIONS $<$<CONFIG:Release>:-O1>)
  endif()
endfunction()

function(kvorum_group_sources target)
  set(sources ${ARGN})
  list(SORT sources)
  # A folder may name sources that should share a unit, so that their calls can be inlined.
  if(KVORUM_HOT_SOURCES)
    set(hot ${sources})
    list(FILTER hot INCLUDE REGEX "${KVORUM_HOT_SOURCES}")
    list(PREPEND sources ${hot})
    list(REMOVE_DUPLICATES sources)
  endif()
  list(LENGTH sources count)
  set(units "")
  foreach(source IN LISTS sources)
    get_source_file_property(definitions ${source} COMPILE_DEFINITIONS)
    get_source_file_property(options ${source} COMPILE_OPTIONS)
    get_source_file_property(includes ${source} INCLUDE_DIRECTORIES)
    if(definitions OR options OR includes)
      continue()
    endif()
    kvorum_names_of(${source} names)
    # A folder may name sources that are on no request's path. Their units are optimized less.
    set(kind "")
    if(KVORUM_COLD_SOURCES AND NOT KVORUM_PROFILE AND source MATCHES "${KVORUM_COLD_SOURCES}")
      set(kind cold)
    endif()
    # It may also keep a large feature apart, so that an edit there compiles nothing else.
    if(KVORUM_APART_SOURCES AND source MATCHES "${KVORUM_APART_SOURCES}")
      set(kind apart)
    endif()
    # The first unit that has room, and none of these names.
    foreach(number RANGE ${count})
      set(unit ${kind}${number})
      set(new "${names}")
      list(REMOVE_ITEM new "" ${names_${unit}})
      list(LENGTH sources_${unit} size)
      if("${new}" STREQUAL "${names}" AND size LESS KVORUM_UNIT_SOURCES)
        list(APPEND names_${unit} ${names})
        list(APPEND sources_${unit} ${source})
        list(APPEND units ${unit})
        break()
      endif()
    endforeach()
  endforeach()
  list(REMOVE_DUPLICATES units)
  foreach(unit IN LISTS units)
    kvorum_write_unit(${target} ${unit} ${sources_${unit}})
  endforeach()
endfunction()

# The sources are grouped at the end of the folder's CMakeLists.txt, when their properties are set.
function(kvorum_units target)
  if(KVORUM_UNITS)
    cmake_language(EVAL CODE "cmake_language(DEFER CALL kvorum_group_sources ${target} ${ARGN})")
  endif()
endfunction()
