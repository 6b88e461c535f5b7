apiVersion: v2
name: etcd
description: An etcd that Quorate does not run. The values files beside this one make it behave like the charts that people use.
version: 1.0.0
