kvorum_library(settings COLD
  SRCS descriptors.cc settings.cc syntax.cc
  USES base config
  TESTS descriptors_test.cc settings_test.cc)
