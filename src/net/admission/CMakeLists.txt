kvorum_library(admission
  SRCS admission.cc client.cc fair_queue.cc ledger.cc response_memory.cc turnstile.cc
  USES base
  TESTS client_test.cc fair_queue_test.cc ledger_test.cc response_memory_test.cc turnstile_test.cc)
