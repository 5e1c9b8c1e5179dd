kvorum_library(settings COLD
  SRCS descriptors.cc quota_rules.cc settings.cc syntax.cc
  USES base config
  TESTS descriptors_test.cc quota_rules_test.cc settings_test.cc)
