kvorum_library(mvcc
  SRCS
    change_finder.cc compactor.cc count_cache.cc hash.cc held_range.cc indexed_changes.cc key_history.cc key_index.cc key_index_compact.cc
    key_index_sizes.cc keys_only.cc large_revisions.cc record_format.cc record_lookup.cc restore.cc revision_reader.cc selection.cc
    sizes.cc store.cc store_history.cc store_metrics.cc store_sizes.cc stored_revision.cc types.cc watch_catch_up.cc
    watch_history.cc watch_hub.cc watch_stream.cc watcher.cc watcher_table.cc write_txn.cc
  USES base backend
  TESTS count_cache_test.cc indexed_changes_test.cc key_index_test.cc large_revisions_test.cc store_test.cc store_property_test.cc store_reload_test.cc store_stress_test.cc watch_test.cc
    sizes_test.cc watch_property_test.cc watcher_table_test.cc)

if(KVORUM_TESTS)
  kvorum_test(mvcc_interop_test WAITS
    SRCS mvcc_interop_test.cc
    LIBS kvorum_mvcc)
endif()
