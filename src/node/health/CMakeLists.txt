kvorum_library(health COLD
  SRCS
    cluster_health.cc
    cluster_settings.cc
    etcd_facts.cc
    etcd_quota.cc
    health_poller.cc
    latency.cc
    member_problems.cc
    notice_board.cc
    problems.cc
    report_format.cc
    risks.cc
    samples.cc
    setting_advice.cc
    slow_requests.cc
    summary.cc
    trends.cc verdicts.cc
    vitals.cc
  USES base identity settings
  LIBS kvorum_proto
  TESTS
    cluster_health_test.cc
    cluster_settings_test.cc
    etcd_quota_test.cc
    health_poller_test.cc
    problems_test.cc
    slow_requests_test.cc trends_test.cc)
