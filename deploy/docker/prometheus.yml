global:
  scrape_interval: 5s
  evaluation_interval: 5s
rule_files: [/etc/prometheus/alerts.yml]
scrape_configs:
  - job_name: gossip # the alerts select this name
    static_configs:
      - targets: ["watch:9464"]
