# Three reference nodes, from which checker init drafts a system file: see docs/system-file.md.
services:
  store1:
    build: .
    image: capsize-example:latest
    command: >-
      --name=store1 --data=/data --listen-client=:7080 --listen-peer=:7070
      --peers=store1=store1:7070,store2=store2:7070,store3=store3:7070
    ports: ["127.0.0.1:7081:7080"]
    volumes: [data1:/data]
  store2:
    build: .
    image: capsize-example:latest
    command: >-
      --name=store2 --data=/data --listen-client=:7080 --listen-peer=:7070
      --peers=store1=store1:7070,store2=store2:7070,store3=store3:7070
    ports: ["127.0.0.1:7082:7080"]
    volumes: [data2:/data]
  store3:
    build: .
    image: capsize-example:latest
    command: >-
      --name=store3 --data=/data --listen-client=:7080 --listen-peer=:7070
      --peers=store1=store1:7070,store2=store2:7070,store3=store3:7070
    ports: ["127.0.0.1:7083:7080"]
    volumes: [data3:/data]
  prometheus:
    image: prom/prometheus
volumes:
  data1:
  data2:
  data3:
