kvorum_library(proxy_tcp COLD
  SRCS
    balancer.cc
    gateway.cc
    link_set.cc
  USES base http
  TESTS
    balancer_test.cc
    gateway_test.cc

)
