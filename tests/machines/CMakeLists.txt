# Each of these builds Kvorum anew, in another system or with other libraries.
set(options BUSY . TIMEOUT 5400)
kvorum_cluster_tests(new_user new_user_test.py ${options} ONLY on_debian_12 PART machines-debian-12)
kvorum_cluster_tests(new_user new_user_test.py ${options} EXCEPT on_debian_12 PART machines-debian-13)
kvorum_cluster_tests(newest_libraries newest_libraries_test.py ${options} PART machines-libraries)
kvorum_cluster_tests(dockerfile dockerfile_test.py ${options} PART machines-docker)
