# Compiles several sources of a folder as one unit. Most of a source's time goes into headers and
# templates that its neighbours need, too.
#
# Two sources that define the same name for themselves get different units, so nobody has to invent
# unique names. A source with properties of its own stays alone.
#
# Two fifths of a unit's time are still parsing. -O1 for code that is rarely run saves nothing, and
# a larger heap for g++ (ggc-min-heapsize) saves a tenth for a sixth more memory.
option(KVORUM_UNITS "Compile several sources as one unit" ON)
set(KVORUM_UNIT_SOURCES 20)

# Nearly every source of some folders has one of these names. Macros make each of them unique.
set(KVORUM_COMMON_NAMES kRows kScenarios)

# The functions, types and constants that a source defines. clang-format begins their lines in the
# first column.
function(kvorum_names_of source result)
  file(READ "${source}" text)
  string(REGEX REPLACE "[][;]" "" text "${text}")
  string(REGEX REPLACE " final| : " " {" text "${text}")
  string(REGEX MATCHALL "\n[a-zA-Z][^\n({=]*[ *&]k?[A-Z][A-Za-z0-9]* ?[({=]" names "${text}")
  list(TRANSFORM names REPLACE ".*[ *&]([A-Za-z0-9]+) ?.$" "\\1")
  list(REMOVE_ITEM names ${KVORUM_COMMON_NAMES})
  set(${result} "${names}" PARENT_SCOPE)
endfunction()

function(kvorum_units target)
  if(NOT KVORUM_UNITS)
    return()
  endif()
  set(prelude "#define KVORUM_JOINED(a, b) a##b\n#define KVORUM_JOIN(a, b) KVORUM_JOINED(a, b)")
  foreach(name IN LISTS KVORUM_COMMON_NAMES)
    string(APPEND prelude "\n#define ${name} KVORUM_JOIN(${name}, KVORUM_SOURCE_ID)")
  endforeach()
  set_target_properties(${target} PROPERTIES UNITY_BUILD ON UNITY_BUILD_MODE GROUP
    UNITY_BUILD_UNIQUE_ID KVORUM_SOURCE_ID UNITY_BUILD_CODE_BEFORE_INCLUDE "${prelude}")
  set(sources ${ARGN})
  list(SORT sources)
  list(LENGTH sources count)
  foreach(source IN LISTS sources)
    kvorum_names_of(${source} names)
    # The first unit that has room, and none of these names.
    foreach(unit RANGE ${count})
      set(new "${names}")
      list(REMOVE_ITEM new "" ${names_${unit}})
      list(LENGTH sources_${unit} size)
      if("${new}" STREQUAL "${names}" AND size LESS KVORUM_UNIT_SOURCES)
        list(APPEND names_${unit} ${names})
        list(APPEND sources_${unit} ${source})
        set_source_files_properties(${source} PROPERTIES UNITY_GROUP unit${unit})
        break()
      endif()
    endforeach()
  endforeach()
endfunction()
