# They look at build/arm64, from the build for this machine.
kvorum_cluster_tests(arm64 arm64_test.py PART arm64 BUSY . TIMEOUT 3600)
