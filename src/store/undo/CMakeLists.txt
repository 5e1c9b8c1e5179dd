kvorum_library(undo
  SRCS change.cc deletion_finder.cc kubernetes_keys.cc kubernetes_object.cc undo_plan.cc
  USES base mvcc
  LIBS Boost::json absl::time
  TESTS deletion_finder_test.cc)

kvorum_fuzzer(kubernetes_object_fuzzer SRCS kubernetes_object_fuzzer.cc LIBS kvorum_undo CORPUS corpus)
