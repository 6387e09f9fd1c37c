# Prometheus configuration for three nodes with certificates. Each node's certificate has the name
# node-ID, and a job checks only one name, so each node has its own job. The label 'job' joins them
# again for the alert rules. Paths are relative to this file.
global:
  scrape_interval: 15s
  evaluation_interval: 15s

rule_files:
  - alerts.yml

scrape_configs:
  - job_name: vlogd-1
    scheme: https
    tls_config: {ca_file: ca.crt, cert_file: client-prometheus.crt, key_file: client-prometheus.key, server_name: node-1}
    static_configs:
      - {targets: ["node1.example.com:7480"], labels: {job: vlogd}}
  - job_name: vlogd-2
    scheme: https
    tls_config: {ca_file: ca.crt, cert_file: client-prometheus.crt, key_file: client-prometheus.key, server_name: node-2}
    static_configs:
      - {targets: ["node2.example.com:7480"], labels: {job: vlogd}}
  - job_name: vlogd-3
    scheme: https
    tls_config: {ca_file: ca.crt, cert_file: client-prometheus.crt, key_file: client-prometheus.key, server_name: node-3}
    static_configs:
      - {targets: ["node3.example.com:7480"], labels: {job: vlogd}}
