# Each of these builds Kvorum anew, in another system or with other libraries.
set(options PART machines BUSY . TIMEOUT 5400)
kvorum_cluster_tests(new_user new_user_test.py ${options})
kvorum_cluster_tests(newest_libraries newest_libraries_test.py ${options})
kvorum_cluster_tests(dockerfile dockerfile_test.py ${options})
