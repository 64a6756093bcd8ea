kvorum_library(base SOURCES check.cc crc32c.cc crc64.cc thread.cc time_text.cc
  LINK PkgConfig::ISAL Threads::Threads stdc++exp)
