services:
  api:
    image: example/api
    ports: ["8080:8080"]
    environment: {MICRO_REGISTRY: etcd, MICRO_REGISTRY_ADDRESS: "etcd1:2379,etcd2:2379,etcd3:2379"}
  etcd1: &member
    image: bitnami/etcd:3.5
    environment: {ETCD_INITIAL_CLUSTER: "etcd1=http://etcd1:2380,etcd2=http://etcd2:2380,etcd3=http://etcd3:2380"}
  etcd2: *member
  etcd3: *member
