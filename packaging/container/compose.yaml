# Three nodes without TLS, for development; see docs/operate/containers.md.
# No orchestrator has run this file. The tests start nodes with its settings.
name: virtuallog

x-node: &node
  image: localhost/virtuallog:0.1.10
  pull_policy: never
  read_only: true
  restart: unless-stopped
  stop_grace_period: 30s

x-settings: &settings
  VLOG_CLUSTER_ID: ${VLOG_CLUSTER_ID:?set it to 16 hexadecimal digits in the file .env}
  VLOG_TLS_MODE: "off"  # Anyone who reaches the containers has full access.
  VLOG_PEERS: 1=node1:7400,2=node2:7400,3=node3:7400
  VLOG_CLUSTER: node1:7400,node2:7400,node3:7400  # for vlog inside the containers

services:
  node1:
    <<: *node
    environment: {<<: *settings, VLOG_NODE_ID: "1"}
    volumes: ["data1:/var/lib/vlogd"]
  node2:
    <<: *node
    environment: {<<: *settings, VLOG_NODE_ID: "2"}
    volumes: ["data2:/var/lib/vlogd"]
  node3:
    <<: *node
    environment: {<<: *settings, VLOG_NODE_ID: "3"}
    volumes: ["data3:/var/lib/vlogd"]

volumes:
  data1:
  data2:
  data3:
