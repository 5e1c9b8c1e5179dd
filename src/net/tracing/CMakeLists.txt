kvorum_library(tracing COLD
  SRCS exporter.cc trace.cc
  USES base http grpc
  TESTS trace_test.cc)

kvorum_fuzzer(trace_fuzzer SRCS trace_fuzzer.cc LIBS kvorum_tracing CORPUS corpus)
