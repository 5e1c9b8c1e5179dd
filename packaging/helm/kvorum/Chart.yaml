apiVersion: v2
name: kvorum
description: A key-value store that speaks etcd's protocols, and runs itself
version: 0.4.0-dev
appVersion: 0.4.0-dev
kubeVersion: ">=1.27.0-0"
keywords: [etcd, key-value, database]
