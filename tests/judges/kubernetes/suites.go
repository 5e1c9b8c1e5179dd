// Package suites imports the packages whose tests kubernetes_test.py runs, so that go.mod and go.sum cover these tests.
package suites

import (
	_ "k8s.io/apiserver/pkg/storage/cacher"
	_ "k8s.io/apiserver/pkg/storage/etcd3"
)
