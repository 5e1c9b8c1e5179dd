if(NOT KVORUM_HAS_UNSANITIZED_TESTS)
  return()
endif()

kvorum_cluster_tests(recovery comparison_test.py ETCD 3.7 NEEDS etcdutl_3.7 PART recovery TIMEOUT 600)
kvorum_cluster_tests(patroni patroni_test.py PART recovery TIMEOUT 600)
