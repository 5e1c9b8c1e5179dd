# This library needs only types from cluster/, so kvorumctl can link it without the database.
kvorum_library(health COLD
  SRCS
    cluster_health.cc
    health_poller.cc
    report_format.cc
    risks.cc
    summary.cc
    verdicts.cc
  USES base identity
  LIBS kvorum_proto
  TESTS
    cluster_health_test.cc
    health_poller_test.cc)
