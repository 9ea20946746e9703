# yaml-language-server: $schema=./schemas/inventory.schema.json
---
# A cluster of one server and two agents. Copy this file to inventory.yml, enter your machines, then:
#   fleet plan     shows what would change
#   fleet up       applies it; run it again whenever the file changes
# All settings: docs/reference/variables.md, or `fleet explain`.
k3s_cluster:
  children:
    # Servers hold the API and the datastore. One, three or five: more than half must be up.
    server:
      hosts:
        server1:
          # The address of the machine; without it, fleet uses the name above.
          ansible_host: 192.168.1.11

    # Agents only run workloads. A range (agent[1:9]) saves lines.
    agent:
      hosts:
        agent1:
          ansible_host: 192.168.1.21
        agent2:
          ansible_host: 192.168.1.22

  vars:
    # --- How to log in -------------------------------------------------------------------------
    # The user that ssh logs in as.
    ansible_user: debian
    # The port of sshd.
    ansible_port: 22
    # Become root in `fleet run` and your own playbooks too.
    ansible_become: true
    # The private key, unless ssh-agent or ~/.ssh/config provides it.
    # ansible_ssh_private_key_file: ~/.ssh/id_ed25519
    # Options of ssh, such as a jump host.
    # ansible_ssh_common_args: -J admin@jump.example.org
    # Unknown host keys: yes refuses them, accept-new adds them.
    # host_key_checking: accept-new

    # --- The cluster ---------------------------------------------------------------------------
    # What to run: a release, the newest of a minor (v1.36), or a channel (stable, latest).
    k3s_version: v1.36.4+k3s1
    # The secret that nodes join with. Without it, the first server generates one. Keep it out of this file:
    # token: "{{ lookup('env', 'K3S_TOKEN') }}"
    # The address of the API for new nodes and kubectl: a load balancer, a virtual IP, or, as here, the first server.
    api_endpoint: "{{ hostvars[groups['server'][0]]['ansible_host'] | default(groups['server'][0]) }}"
    # The port of api_endpoint.
    # api_port: 6443
    # The name of this cluster in your kubeconfig.
    # cluster_context: home
    # Merge into this file instead of ~/.kube/config.
    # kubeconfig: ./kubeconfig.yaml
    # Whether the login user may run kubectl on servers.
    # user_kubectl: true

    # --- k3s itself ----------------------------------------------------------------------------
    # Flags for `k3s server` and `k3s agent`.
    # extra_server_args: --disable traefik
    # extra_agent_args: --node-label disk=ssd
    # /etc/rancher/k3s/config.yaml of servers; indent it deeper than its name.
    # server_config_yaml: |
    #   write-kubeconfig-mode: "0600"
    # /etc/rancher/k3s/config.yaml of agents.
    # agent_config_yaml: |
    #   node-label:
    #     - disk=ssd
    # /etc/rancher/k3s/registries.yaml: mirrors and passwords of registries.
    # registries_config_yaml: |
    #   mirrors:
    #     docker.io:
    #       endpoint: [https://mirror.example.org]
    # Environment of the install script, and of the service.
    # extra_install_envs: { INSTALL_K3S_SKIP_SELINUX_RPM: 'true' }
    # extra_service_envs: [HTTPS_PROXY=http://proxy.example.org:3128]
    # An address for kubectl that moves to a running server.
    # api_vip: 192.168.1.10
    # Helm charts, in this order. fleet knows some, as docs/services.md says.
    # charts: [{name: metallb, addresses: 192.168.1.80-192.168.1.99}, {name: cert-manager, issuer: ca}]
    # Manifests that the cluster applies.
    # extra_manifests: [manifests/ingress.yaml]
    # More names for the certificate of the API.
    # opt_tls_san: [k3s.example.org]
    # Networks of pods and services.
    # cluster_cidr: 10.42.0.0/16
    # service_cidr: 10.43.0.0/16
    # The data directory of k3s, and where units go.
    # k3s_server_location: /var/lib/rancher/k3s
    # systemd_dir: /etc/systemd/system

    # --- Where k3s comes from ------------------------------------------------------------------
    # A bundle with everything, for nodes without internet: docs/airgap.md.
    # airgap_dir: ./airgap
    # A mirror of the release page.
    # artifact_url: https://mirror.example.org/k3s
    # Let each node download k3s itself instead of this machine.
    # binary_source: node

    # --- Rarely needed -------------------------------------------------------------------------
    # The servers share an external database; then their number may be even.
    # use_external_database: true
    # If unset, fleet opens a firewalld, ufw or nftables that would block a new node. See docs/firewalls.md.
    # manage_firewall: true
    # Who may reach the API besides the nodes. Default: the control node; with manage_firewall: true, everybody.
    # firewall_api_clients: [10.0.0.0/8]
    # Leave swap as it is instead of switching it off.
    # swap: keep
    # Allow reboots that k3s needs, such as for its SELinux policy on MicroOS.
    # allow_reboot: true
    # Other names for the two groups above.
    # server_group: server
    # agent_group: agent
    # Seconds to wait for a node to be Ready.
    # node_ready_timeout: 300
