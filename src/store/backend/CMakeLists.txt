kvorum_library(backend
  SRCS
    backend.cc
    backlog.cc
    cache_bypass.cc
    cold_values.cc
    committer.cc
    compressed_record.cc
    compressor.cc
    database_builder.cc
    database_file.cc
    dictionaries.cc
    dictionary_plan.cc
    file_check.cc
    file_compression.cc
    frame_pipeline.cc
    live_pages.cc
    lmdb_backend.cc
    lmdb_env.cc
    lmdb_version.cc
    lmdb_view.cc
    salvage_walker.cc
    memory_backend.cc
    offered_values.cc
    online_copy.cc
    page_parity.cc
    record_pack.cc
    record_stream.cc
    record_totals.cc
    records.cc
    rewriter.cc
    salvaged_file.cc
    summaries.cc
    tree_check.cc
    tree_pages.cc
    write_buffer.cc
  USES base compression
  LIBS lmdb
  TESTS
    backend_crash_test.cc
    backend_property_test.cc
    cold_values_test.cc
    compression_test.cc
    corruption_test.cc
    lmdb_backend_test.cc
    lmdb_env_test.cc
    lmdb_view_test.cc
    locate_scattered_test.cc
    memory_backend_test.cc
    record_stream_test.cc
    sizes_test.cc
    summaries_test.cc
    tree_pages_test.cc)

if(KVORUM_TESTS)
  # The process that backend_crash_test.cc kills.
  kvorum_program(backend_crash_child SRCS crash_child.cc LIBS kvorum_backend)
  add_dependencies(backend_test backend_crash_child)
endif()

kvorum_fuzzer(compressed_record_fuzzer SRCS compressed_record_fuzzer.cc LIBS kvorum_backend CORPUS compressed_record_corpus)
kvorum_fuzzer(tree_check_fuzzer SRCS tree_check_fuzzer.cc LIBS kvorum_backend CORPUS tree_check_corpus)
kvorum_fuzzer(salvaged_file_fuzzer SRCS salvaged_file_fuzzer.cc LIBS kvorum_backend CORPUS salvaged_file_corpus)
kvorum_fuzzer(record_stream_fuzzer SRCS record_stream_fuzzer.cc LIBS kvorum_backend CORPUS record_stream_corpus)

if(KVORUM_TESTS AND KVORUM_SANITIZE)
  target_compile_definitions(backend_test PRIVATE KVORUM_SANITIZED)
endif()
