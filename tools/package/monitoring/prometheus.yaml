# Scrapes `wheelhouse up` on this machine. For other machines, change the targets and keep the job names: the rules and the dashboard use them.
global:
  scrape_interval: 15s
rule_files: [alerts.yaml]
scrape_configs:
  - job_name: wheelhouse-host
    static_configs:
      - targets: ["127.0.0.1:9444", "127.0.0.1:9454", "127.0.0.1:9464"]
  - job_name: wheelhouse-endpoint
    static_configs:
      - targets: ["127.0.0.1:9443"]
  - job_name: wheelhouse-api
    static_configs:
      - targets: ["127.0.0.1:9442"]
