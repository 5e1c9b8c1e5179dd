# Compiler, linker and cache settings for every target.

if((CMAKE_CXX_COMPILER_ID STREQUAL "GNU" AND CMAKE_CXX_COMPILER_VERSION VERSION_LESS 16)
   OR (CMAKE_CXX_COMPILER_ID STREQUAL "Clang" AND CMAKE_CXX_COMPILER_VERSION VERSION_LESS 22))
  message(FATAL_ERROR "Kvorum needs GCC 16 or Clang 22, but ${CMAKE_CXX_COMPILER} has version ${CMAKE_CXX_COMPILER_VERSION}")
endif()

# NDEBUG turns off the assertions of libraries, which the builds with sanitizers keep. KVORUM_CHECK is always on.
set(CMAKE_CXX_FLAGS_RELWITHDEBINFO "-O2 -g1 -DNDEBUG")
if(PROJECT_IS_TOP_LEVEL)
  # Nothing here catches an exception, and the code to clean up after one takes a sixth of the build's time. Tests and
  # the client library turn them on again.
  add_compile_options(-fno-exceptions)
  include(Hardening)  # a project that embeds the client library chooses its own protections
endif()
# Warnings are errors only in CI (.ci/run), because other compilers warn of other things. Designated initialisers leave out
# what is to be default. Newer Abseil and c-ares deprecate calls whose replacements Debian 12's versions lack.
add_compile_options(-Wall -Wextra -Wno-missing-field-initializers -Wno-deprecated-declarations -fno-omit-frame-pointer)
add_compile_options(-Wno-cpp)  # Debian's Abseil includes <ciso646>, which has a #warning
if(CMAKE_SYSTEM_PROCESSOR STREQUAL "aarch64")
  # Characters and arithmetic as on x86-64, so that both compute the same.
  add_compile_options(-march=armv8-a+crc -fsigned-char -ffp-contract=off -Wno-psabi)
else()
  add_compile_options(-march=x86-64-v2)
endif()
if(CMAKE_CXX_COMPILER_ID STREQUAL "Clang")
  add_compile_options(-Werror=thread-safety)
else()
  add_compile_options(-Wno-interference-size)
  # It collects garbage when it has taken half a gigabyte, not an eighth: a tenth of its time.
  add_compile_options(--param=ggc-min-heapsize=524288)
  if(KVORUM_UNITY)
    add_compile_options(-Wno-subobject-linkage)  # takes a file that another one includes for a header
  endif()
endif()
add_compile_definitions(BOOST_ASIO_NO_DEPRECATED BOOST_ASIO_SEPARATE_COMPILATION
                        BOOST_BEAST_SEPARATE_COMPILATION)

# For COLD libraries. -O2 sets two target options on x86-64, and GCC ignores a precompiled header that differs in them.
set(KVORUM_COLD_OPTIONS -O1)
if(CMAKE_CXX_COMPILER_ID STREQUAL "GNU" AND NOT CMAKE_SYSTEM_PROCESSOR STREQUAL "aarch64" AND NOT KVORUM_SANITIZE)
  list(APPEND KVORUM_COLD_OPTIONS -munroll-only-small-loops -mvzeroupper)
endif()

if(KVORUM_SANITIZE)
  set(CMAKE_CXX_FLAGS_RELWITHDEBINFO "-O1 -g1")  # compiled in two thirds of the time, and as fast
  add_compile_options(-fsanitize=${KVORUM_SANITIZE} -fno-sanitize-recover=all)
  if(KVORUM_SANITIZE MATCHES "undefined")
    # Looks whether memory is readable by writing it to a pipe, and calls it damaged where descriptors have run out.
    add_compile_options(-fno-sanitize=vptr)
    # The address sanitizer sees them too, and they are a quarter of the code.
    add_compile_options(-fno-sanitize=null,object-size)
  endif()
  add_link_options(-fsanitize=${KVORUM_SANITIZE})
endif()

# Otherwise ninja notices that scripts/pgo has replaced the server, and links an ordinary one.
set(CMAKE_LINK_DEPENDS_USE_LINKER OFF)
if(KVORUM_PGO AND NOT CMAKE_CXX_COMPILER_ID STREQUAL "GNU")
  message(FATAL_ERROR "A profile-guided build needs GCC, not ${CMAKE_CXX_COMPILER_ID}")
elseif(KVORUM_PGO STREQUAL "generate")
  add_compile_options(-fprofile-generate -fprofile-update=atomic -Wno-error)
  add_link_options(-fprofile-generate -Wl,--undefined=__gcov_dump)
elseif(KVORUM_PGO STREQUAL "use")
  # What the training never runs is optimized as usual, not for size. Threads still run while the profile is written,
  # so its counts need correction. Warnings would differ from profile to profile: the usual build gives them.
  add_compile_options(-fprofile-use -fprofile-partial-training -fprofile-correction -flto=auto -w)
  add_link_options(-flto=auto -w)
  file(GLOB_RECURSE profiles ${PROJECT_BINARY_DIR}/*.gcda)
  if(NOT profiles)
    message(FATAL_ERROR "The training left no profile in ${PROJECT_BINARY_DIR}")
  endif()
elseif(KVORUM_PGO)
  message(FATAL_ERROR "KVORUM_PGO is generate or use, not ${KVORUM_PGO}")
endif()

# lld and ccache change the command lines. A build directory keeps the choice of its first configuration, so that installing
# one of them later rebuilds nothing.
if(NOT DEFINED KVORUM_LLD)
  find_program(KVORUM_LLD NAMES ld.lld)
  find_program(KVORUM_CCACHE ccache)
endif()

if(KVORUM_LLD AND NOT KVORUM_PGO AND NOT CMAKE_CROSSCOMPILING)  # it cannot run GCC's link-time optimizer
  add_link_options(-fuse-ld=lld)
endif()

if(KVORUM_CCACHE)
  set(CMAKE_CXX_COMPILER_LAUNCHER
      ${CMAKE_COMMAND} -E env
      CCACHE_DEPEND=1 CCACHE_SLOPPINESS=pch_defines,time_macros,include_file_mtime,include_file_ctime
      ${KVORUM_CCACHE})
  if(CMAKE_CXX_COMPILER_ID STREQUAL "GNU")
    add_compile_options($<$<COMPILE_LANGUAGE:CXX>:-fpch-preprocess>)
  else()
    set(CMAKE_PCH_INSTANTIATE_TEMPLATES ON)
    add_compile_options("SHELL:-Xclang -fno-pch-timestamp")  # or nothing is found again in a new checkout
  endif()
endif()
