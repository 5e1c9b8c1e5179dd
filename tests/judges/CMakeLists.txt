kvorum_pytest_tests()
