kvorum_library(settings COLD
  SRCS settings.cc
  USES base
  TESTS settings_test.cc)
