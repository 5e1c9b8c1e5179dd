# The protections of GCC's -fhardened, as single flags: Clang lacks that option, and GCC refuses parts of it without
# optimisation and in a static link. tests/e2e/deployment/hardening_test.py checks the result.

set(type $<TARGET_PROPERTY:TYPE>)
add_compile_options(-fstack-protector-strong -fstack-clash-protection $<$<NOT:$<STREQUAL:${type},MODULE_LIBRARY>>:-fPIE>)
add_link_options(LINKER:-z,relro,-z,now,-z,noexecstack $<$<STREQUAL:${type},EXECUTABLE>:-pie>)
add_compile_definitions(_GLIBCXX_ASSERTIONS KVORUM_HARDENED)  # pch.h turns on Abseil's checks
if(CMAKE_SYSTEM_PROCESSOR STREQUAL "aarch64")
  add_compile_options(-mbranch-protection=standard)
else()
  add_compile_options(-fcf-protection=full)
endif()
if(NOT KVORUM_SANITIZE)  # these would hide errors from the sanitizers
  add_compile_options(-ftrivial-auto-var-init=zero -U_FORTIFY_SOURCE -D_FORTIFY_SOURCE=3)
endif()
