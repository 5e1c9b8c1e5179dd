# Protobuf 22 and later need their own package file, which names the Abseil libraries. Debian's older one has none.
find_package(Protobuf CONFIG QUIET)
if(NOT Protobuf_FOUND)
  find_package(Protobuf REQUIRED)
endif()
