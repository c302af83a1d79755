# Example Prometheus configuration that scrapes the nodes of one cluster and loads the alert rules.
# See docs/guides/notifications.md.
rule_files:
  - brigade.rules.yml

scrape_configs:
  - job_name: brigade
    scheme: https
    # Create a token with the viewer role:
    #   brigade ctl token add prometheus --role viewer --out /etc/prometheus/brigade.token
    authorization:
      credentials_file: /etc/prometheus/brigade.token
    # ca_file is the output of "brigade ctl ca". Every node's certificate is issued for the name
    # brigade-api, regardless of the node's address.
    tls_config:
      ca_file: /etc/prometheus/brigade.ca.pem
      server_name: brigade-api
    static_configs:
      - targets: ["10.0.0.1:7460", "10.0.0.2:7460", "10.0.0.3:7460"]
        labels:
          cluster: main
