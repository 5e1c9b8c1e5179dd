kvorum_library(reads
  SRCS
    deletion_body.cc
    disk_reads.cc
    key_tree.cc
    range_body.cc
    range_chunks.cc
    range_read.cc
    range_reader.cc
    read_view.cc
    records.cc
    response_body.cc
    usage.cc
    watch_stream.cc
  USES base backend mvcc auth apply undo
  TESTS
    deletion_body_test.cc
    range_body_test.cc
    records_test.cc
  TEST_LIBS kvorum_proto)
